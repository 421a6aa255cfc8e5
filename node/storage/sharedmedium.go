package storage

import (
	"context"

	"ringo/node/storage/hostdisk"
	"ringo/node/storage/shares"
	"ringo/storage/block"
)

// OpenSharedMedium gives a VM an ISO image on a share. It does not contact the server yet. failed is called with the
// error of each failed read. The caller closes the medium.
func OpenSharedMedium(m *shares.Manager, vm, full string, iso shares.ISO, failed func(error)) (*block.Handle, error) {
	use, err := m.Open(shares.NameOf(full), hostdisk.VMUser(vm))
	if err != nil {
		return nil, err
	}
	k := newRemoteDisk(full, iso.Size, 512, func(context.Context) (remoteReader, error) {
		return reporting{m.ReadISO(full, iso), failed}, nil
	})
	return block.NewHandle(k, true, func() error {
		defer use.Close()
		return k.Close()
	}), nil
}

// reporting is a reader that passes its errors to failed too.
type reporting struct {
	remoteReader
	failed func(error)
}

func (r reporting) ReadAt(ctx context.Context, p []byte, at uint64) error {
	err := r.remoteReader.ReadAt(ctx, p, at)
	if err != nil && ctx.Err() == nil {
		r.failed(err)
	}
	return err
}

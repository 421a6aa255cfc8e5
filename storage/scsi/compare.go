package scsi

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// CompareAndWrite implements block.Shared.
func (d *Disk) CompareAndWrite(ctx context.Context, offset uint64, old, new []byte) error {
	d.mu.Lock()
	u, fenced := d.lun, d.fenced
	d.mu.Unlock()
	sector := uint64(u.info.Sector)
	switch {
	case !u.compareAndWrite:
		return fmt.Errorf("COMPARE AND WRITE: %w", block.ErrUnsupported)
	case uint64(len(old)) != sector || uint64(len(new)) != sector || offset%sector != 0 || offset >= u.info.Size:
		return block.ErrRange
	case fenced != nil:
		return fenced
	}
	c := CDB{0: scsiproto.OpCompareAndWrite, 13: 1}
	binary.BigEndian.PutUint64(c[2:], offset/sector)
	doubt := false // an earlier attempt may have succeeded, with its response lost
	return d.onBestPath(ctx, func(s *Session) error {
		// LIO in Linux 6.1 may write without comparing when it refuses this command for a unit
		// attention or an ALUA state. So another command meets those first.
		if _, err := s.Exec(CDB{0: scsiproto.OpTestUnitReady}, nil); err != nil {
			return err
		}
		_, err := s.Exec(c, nil, old, new)
		var f *senseError
		if !errors.As(err, &f) || f.Key != scsiproto.KeyMiscompare {
			doubt = doubt || err != nil
			return err
		}
		if doubt {
			now := make([]byte, sector)
			if _, err := s.Exec(blocks(scsiproto.OpRead16, offset/sector, 1), now); err != nil || slices.Equal(now, new) {
				return err
			}
		}
		return block.ErrMiscompare
	})
}

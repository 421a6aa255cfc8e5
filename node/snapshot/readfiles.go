package snapshot

import (
	"context"
	"time"

	v1 "ringo/api/v1"
	"ringo/node/errdefs"
	"ringo/node/vm"
)

// Made returns when a snapshot was taken, which tells it from a later one of its name. It fails for a snapshot that cannot
// be exported.
func (m *Manager) Made(vm, name string) (time.Time, error) {
	about, err := m.usable(vm, name)
	if err != nil {
		return time.Time{}, err
	}
	return about.Made, nil
}

// fileReader names a snapshot whose files a request reads.
type fileReader struct{ vm, snapshot string }

// ReadFiles exports a snapshot for a request that lists or downloads its files. The caller closes the result. What is
// refused until then says how to end the request.
func (ex *Exports) ReadFiles(ctx context.Context, vmName, name string) (*Export, error) {
	e, err := ex.export(ctx, vmName, v1.NewExport{Snapshot: name}, vm.ReadingFiles(vmName, ex.snapshots.shown(vmName, name)))
	if err != nil {
		return nil, err
	}
	reader := &fileReader{vmName, name}
	ex.snapshots.fileReaders.Store(reader, nil)
	forget := func() error {
		ex.snapshots.fileReaders.Delete(reader)
		return nil
	}
	e.closers = append([]func() error{forget}, e.closers...) // after the volumes are closed
	return e, nil
}

// CheckUnread fails if a request reads the files in a snapshot of a VM, or with the name "" in any of its snapshots.
func (m *Manager) CheckUnread(vmName, name string) error {
	for key := range m.fileReaders.Range {
		if r := key.(*fileReader); r.vm == vmName && (name == "" || r.snapshot == name) {
			return vm.ReadingFiles(r.vm, m.shown(r.vm, r.snapshot)).Refusal(vmName, errdefs.ErrInUse)
		}
	}
	return nil
}

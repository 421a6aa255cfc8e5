package volume

import (
	"cmp"
	"errors"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// OpenForWriting returns a volume whose content a client replaces. It is in use until the disk is closed. Like a
// deletion, that is refused if a replica, a template, a hibernated VM or a VM with delete-protection depends on the
// content.
func (m *Manager) OpenForWriting(full string) (block.Disk, error) {
	operation := "write to the volume " + full
	if m.checkNotLog(full) != nil {
		return nil, errcode.Conflict.New("the volume "+full+" has the cluster's log", "")
	}
	err := cmp.Or(m.checkNoReplica(full), m.checkNoTemplate(full), m.checkUnprotected(full, operation), m.node.Hibernation.CheckNotSaved(full, operation))
	if err != nil {
		return nil, err
	}
	d, _, err := m.Open(full)
	if err != nil {
		return nil, err
	}
	if d.Info().ReadOnly {
		return nil, errors.Join(errcode.Conflict.New("the volume "+full+" is read-only: it is a snapshot or a template, or VMs read it", ""), d.Close())
	}
	m.changed(full)
	return &writtenDisk{Disk: d, changed: func() { m.changed(full) }}, nil
}

// writtenDisk gives its volume a new version when it is closed, so that no download resumes across the writes.
type writtenDisk struct {
	block.Disk
	changed func()
}

func (d *writtenDisk) Close() error {
	defer d.changed()
	return d.Disk.Close()
}

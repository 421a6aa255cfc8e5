package snapshot

import (
	"time"

	"ringo/storage/block"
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

// BlockDisk returns one of the export's Disks by its number. It is closed with the export.
func (e *Export) BlockDisk(number int) block.Disk { return e.disks[number].Disk }

package servertest

import (
	"bytes"
	"testing"

	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// WithBootDisk gives machines that are added from now on a disk with two slots for images, and has
// them run from slot a. restart is called when one restarts; it stays on.
func (i *Installation) WithBootDisk(t *testing.T, restart func()) {
	disk := mediumtest.Disk(t)
	i.Customize = func(h *node.Host) {
		h.Slot, h.Restart = "a", restart
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "boot", Disk: ram.NewBytes(bytes.Clone(disk), false)})
	}
}

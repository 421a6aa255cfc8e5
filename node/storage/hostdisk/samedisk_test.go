package hostdisk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/errdefs"
	"ringo/storage/part"
)

// twoPaths is one LUN as two controllers show it.
func twoPaths(t *testing.T) *Disks {
	s, lun := newDisks(t), partitioned(t)
	s.host = []Disk{
		{Name: "sda", PCI: "0000:3b:00.0", Disk: &identified{lun, "S1", "600a0980"}},
		{Name: "sdb", PCI: "0000:3b:00.1", Disk: &identified{lun, "S1", "600a0980"}},
	}
	return s
}

// The installer names node.state and the pool by the partitions' GUIDs.
func TestBootLUNWithTwoPathsIsFound(t *testing.T) {
	s := twoPaths(t)
	table, err := part.Read(s.host[0].Disk)
	require.NoError(t, err)
	_, err = s.Find(partUUID(&table.Partitions[1]))
	require.NoError(t, err)
}

func TestLUNWithTwoPathsHasOneUser(t *testing.T) {
	s := twoPaths(t)
	_, err := s.OpenForGuest("sda", "VM web", false)
	require.NoError(t, err)
	_, err = s.OpenForGuest("sdb", "VM db", false)
	require.ErrorIs(t, err, errdefs.ErrInUse, "two VMs write to one disk")
}

func TestGuestsTableCountsOnNoPath(t *testing.T) {
	s := twoPaths(t)
	_, err := s.OpenForGuest("sdb", "VM web", false)
	require.NoError(t, err)
	table, err := part.Read(s.host[0].Disk)
	require.NoError(t, err)
	_, err = s.Find(partUUID(&table.Partitions[1]))
	require.ErrorIs(t, err, errdefs.ErrNoDevice)
}

func TestUSBBridgesWithOneWWNAreTwoDisks(t *testing.T) {
	s := twoPaths(t)
	require.True(t, s.OnSameDisk("wwn-600a0980", "sdb"))
	s.host[0].Driver, s.host[1].Driver = "usb-storage", "usb-storage"
	require.False(t, s.OnSameDisk("sda", "sdb"))
}

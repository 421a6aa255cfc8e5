package hostdisk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/errdefs"
	"ringo/node/inventory"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// partitioned is a disk with two partitions.
func partitioned(t *testing.T) block.Disk {
	d := ram.NewBytes(make([]byte, 8<<20), false)
	require.NoError(t, part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{
		{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: 1 << 20, Size: 1 << 20, Name: "root"},
		{Number: 2, Type: part.LinuxData, ID: part.NewGUID(), Start: 2 << 20, Size: 2 << 20},
	}}))
	return d
}

func newDisks(t *testing.T) *Disks {
	return New([]Disk{{Name: "nvme0n1", Disk: partitioned(t)}, {Name: "sda", Disk: partitioned(t)}}, new(inventory.Current))
}

func TestDevicesHaveOneUser(t *testing.T) {
	s := newDisks(t)
	web, err := s.OpenForGuest("nvme0n1p1", "VM web", false)
	require.NoError(t, err)
	require.EqualValues(t, 1<<20, web.Info().Size)
	for _, name := range []string{"nvme0n1p1", "nvme0n1"} {
		_, err = s.OpenForGuest(name, "VM db", false)
		require.ErrorIs(t, err, errdefs.ErrInUse)
		require.ErrorContains(t, err, "VM db cannot have "+name+", because VM web has nvme0n1p1")
	}
	db, err := s.OpenForGuest("nvme0n1p2", "VM db", true)
	require.NoError(t, err)
	require.ErrorIs(t, block.WriteAt(db, make([]byte, 512), 0), block.ErrReadOnly)
	_, err = s.OpenForGuest("sda", "VM db", false)
	require.NoError(t, err)
	_, err = s.OpenForGuest("sda1", "VM web", false)
	require.ErrorIs(t, err, errdefs.ErrInUse)
	require.NoError(t, web.Close())
	require.NoError(t, db.Close())
	_, err = s.OpenForGuest("nvme0n1", "VM db", false)
	require.NoError(t, err)
}

func TestDevicesByName(t *testing.T) {
	s := newDisks(t)
	for _, name := range []string{"nvme0n11", "nvme0n1p", "nvme0n1p0", "nvme0n1p01", "sdap1", "sdb", "", "1"} {
		_, err := s.OpenForGuest(name, "VM web", false)
		require.ErrorIs(t, err, errdefs.ErrNoDevice, name)
		require.ErrorContains(t, err, "there are nvme0n1, sda and their partitions")
	}
	_, err := s.OpenForGuest("sda3", "VM web", false)
	require.ErrorContains(t, err, "sda has no partition 3; it has 2 partitions")
	require.Empty(t, s.users)
	s.host = nil
	_, err = s.OpenForGuest("sda", "VM web", false)
	require.ErrorContains(t, err, "no driver has found a disk")
}

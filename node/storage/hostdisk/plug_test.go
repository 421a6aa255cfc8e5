package hostdisk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/inventory"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// bayDisk is a disk with a serial number.
type bayDisk struct {
	block.Disk
	serial string
}

func (d *bayDisk) Info() block.Info {
	i := d.Disk.Info()
	i.Serial = d.serial
	return i
}

func inBay(name, serial, slot string) Disk {
	return Disk{Name: name, Driver: "nvme", PCI: slot, Slot: slot, Disk: &bayDisk{ram.NewBytes(make([]byte, 4<<20), false), serial}}
}

func TestNamesOfPluggedDisks(t *testing.T) {
	used, idle := inBay("nvme0n1", "A", "slot 1"), inBay("nvme1n1", "B", "slot 2")
	s := New([]Disk{used, idle}, new(inventory.Current))
	at, err := s.Find("nvme0n1")
	require.NoError(t, err)
	h, err := s.Open(at, "pool tank", false)
	require.NoError(t, err)
	require.NoError(t, h.Close()) // the pool has noticed first
	s.Unplug(used.Disk, "it was pulled out", false)
	s.Unplug(idle.Disk, "it was pulled out", false)
	require.Empty(t, s.List())

	require.Equal(t, "nvme1n1", s.Add(inBay("nvme7n1", "C", "slot 1")), "the pool still calls its missing disk nvme0n1")
	require.Equal(t, "nvme1n2", s.Add(inBay("nvme7n2", "C", "slot 1")))
	require.Equal(t, "nvme2n3", s.Add(inBay("nvme8n3", "D", "slot 2")))
	require.Equal(t, "nvme0n1", s.Add(inBay("nvme9n1", "A", "slot 3")))
	require.Equal(t, "sda", s.Add(inBay("sdq", "E", "port 1")))
	_, err = s.Open(at, "pool tank", false)
	require.ErrorIs(t, err, errdefs.ErrNoDevice, "the location is the old disk's")
}

func TestDiskOfAClusterPoolKeepsItsName(t *testing.T) {
	var stored inventory.Current
	s := New([]Disk{inBay("nvme0n1", "BOOT", "slot 1"), inBay("nvme2n1", "NEW", "slot 3")}, &stored)
	at, err := s.Find("nvme2n1")
	require.NoError(t, err)
	s.KeepPooledName("nvme2n1", at)
	s.KeepPooledName("nvme0n1", at) // a name that it no longer has

	restart := func(serials ...string) (names []string) {
		var disks []Disk
		for i, serial := range serials {
			disks = append(disks, inBay(nthName("nvme0n1", i), serial, "slot "+serial))
		}
		s := New(disks, new(inventory.Current))
		s.RestoreNames(stored.Get(), Location{disk: &disks[0]})
		for _, d := range s.List() {
			names = append(names, d.Name)
		}
		return names
	}
	require.Equal(t, []string{"nvme0n1", "nvme2n1"}, restart("BOOT", "NEW"))
	require.Equal(t, []string{"nvme0n1", "nvme2n1", "nvme1n1"}, restart("BOOT", "NEW", "THIRD"))
	require.Equal(t, []string{"nvme0n1", "nvme1n1", "nvme2n1"}, restart("BOOT", "THIRD", "FOURTH"), "its name is free without it")
}

func TestRemovedDiskIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := inBay("nvme0n1", "A", "slot 1")
		s := New([]Disk{d}, new(inventory.Current))
		h, err := s.OpenForGuest("nvme0n1", "VM web", false)
		require.NoError(t, err)
		gone, _ := s.Unplug(d.Disk, "it was pulled out", false)
		require.Equal(t, "VM web", gone.User)
		time.Sleep(time.Hour)
		require.Equal(t, []health.Problem{health.Criticalf(health.DiskRemoved, "disk nvme0n1",
			`the disk nvme0n1 (serial number "A") at slot 1 was removed, since it was pulled out; it was in use by VM web`)}, s.Problems())

		d = inBay("nvme5n1", "A", "slot 1")
		s.Add(d)
		require.Contains(t, s.Problems()[0].Text, "VM web has not opened it again")
		_, err = s.OpenForGuest("nvme0n1", "VM db", false)
		require.ErrorIs(t, err, errdefs.ErrInUse)
		require.NoError(t, h.Close())
		require.Empty(t, s.Problems())

		s.Unplug(d.Disk, "it was pulled out", false)
		require.Equal(t, health.Warning, s.Problems()[0].Severity)
		time.Sleep(removalAlertTime)
		require.Empty(t, s.Problems())

		s.Add(d)
		s.Unplug(d.Disk, "its button was pressed", true)
		require.Empty(t, s.Problems())
		require.Len(t, s.departed, 1)
		require.Empty(t, s.shares)
	})
}

func TestLocateFindsARemovedDisk(t *testing.T) {
	lit, dark, on := inBay("nvme0n1", "A", "slot 1"), inBay("nvme1n1", "B", "slot 2"), false
	lit.Locate = func(now bool) error {
		on = now
		return nil
	}
	s := New([]Disk{lit, dark}, new(inventory.Current))
	require.NoError(t, s.Locate("nvme0n1", true))
	require.True(t, on)
	s.Unplug(lit.Disk, "it has failed", false)
	require.NoError(t, s.Locate("serial-A", false))
	require.False(t, on)
	require.ErrorContains(t, s.Locate("nvme1n1", true), "the slot of nvme1n1 has no light")
	require.ErrorIs(t, s.Locate("sdz", true), errdefs.ErrNoDevice)
}

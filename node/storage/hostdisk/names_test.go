package hostdisk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/part"
)

// identified is a disk with a serial number and a WWN.
type identified struct {
	block.Disk
	serial, wwn string
}

func (d *identified) Info() block.Info {
	i := d.Disk.Info()
	i.Serial, i.WWN = d.serial, d.wwn
	return i
}

func TestStableNames(t *testing.T) {
	s := newDisks(t)
	s.host = []Disk{
		{Name: "nvme0n1", Disk: &identified{partitioned(t), "S4EW 01/x", ""}},
		{Name: "nvme0n2", Disk: &identified{partitioned(t), "S4EW 01/x", "0025385b"}},
		{Name: "sda", Disk: &identified{partitioned(t), "twin", "5001"}},
		{Name: "sdb", Disk: &identified{partitioned(t), "twin", "0000"}},
		{Name: "sdc", Disk: partitioned(t)},
	}
	table, err := part.Read(s.host[4].Disk)
	require.NoError(t, err)
	guid := "partuuid-" + table.Partitions[1].ID.String()
	for name, want := range map[string]string{
		"serial-S4EW_01_x": "nvme0n1", "SERIAL-s4ew_01_x-part2": "nvme0n1p2", "serial-S4EW_01_x-n2": "nvme0n2",
		"wwn-0025385B": "nvme0n2", "wwn-5001-part1": "sda1", guid: "sdc2", strings.ToLower(guid): "sdc2",
	} {
		l, err := s.Find(name)
		require.NoError(t, err, name)
		require.Equal(t, want, l.String())
	}
	for _, name := range []string{"serial-", "serial-S4EW", "wwn-0000", "wwn-5001-part0", "partuuid-", "serial--part1"} {
		_, err := s.Find(name)
		require.ErrorIs(t, err, errdefs.ErrNoDevice, name)
	}
	_, err = s.Find("serial-twin")
	require.ErrorContains(t, err, "ambiguous: sda and sdb")
	require.Equal(t, []string{"wwn-5001"}, uniqueIDs(s.host, &s.host[2]))

	_, err = s.OpenForGuest("wwn-5001", "VM web", false)
	require.NoError(t, err)
	_, err = s.OpenForGuest("sda2", "VM db", false)
	require.ErrorIs(t, err, errdefs.ErrInUse, "it is one disk by any name")

	// The guest copies another disk's table.
	require.NoError(t, part.Write(s.host[2].Disk, table))
	l, err := s.Find(guid)
	require.NoError(t, err)
	require.Equal(t, "sdc2", l.String())
}

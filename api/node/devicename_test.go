package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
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
	s := newDrives(t)
	s.host = []HostDisk{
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
		l, err := s.find(name)
		require.NoError(t, err, name)
		require.Equal(t, want, l.String())
	}
	for _, name := range []string{"serial-", "serial-S4EW", "wwn-0000", "wwn-5001-part0", "partuuid-", "serial--part1"} {
		_, err := s.find(name)
		require.ErrorIs(t, err, ErrNoDevice, name)
	}
	_, err = s.find("serial-twin")
	require.ErrorContains(t, err, "ambiguous: sda and sdb")
	require.Equal(t, []string{"wwn-5001"}, uniqueIDs(s.host, &s.host[2]))

	_, err = s.forGuest("wwn-5001", "VM web", false)
	require.NoError(t, err)
	_, err = s.forGuest("sda2", "VM db", false)
	require.ErrorIs(t, err, ErrInUse, "it is one disk by any name")

	// The guest copies another disk's table.
	require.NoError(t, part.Write(s.host[2].Disk, table))
	l, err := s.find(guid)
	require.NoError(t, err)
	require.Equal(t, "sdc2", l.String())
}

func TestUplinksByMACAddress(t *testing.T) {
	cards := []HostNIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 0xab}}}
	for _, name := range []string{"eth1", "02:00:00:00:00:AB", "02-00-00-00-00-ab"} {
		var archive strings.Builder
		require.NoError(t, bundle.Make(&archive, []byte("networks: [{name: lan, uplinks: ['"+name+"']}]"), nil))
		b, err := bundle.Parse([]byte(archive.String()))
		require.NoError(t, err)
		c, err := findNIC(cards, b.Networks[0].Uplinks[0])
		require.NoError(t, err)
		require.Equal(t, "eth1", c.Name)
		_, err = newNetworks(b.Networks, cards, []*Network{{Name: "wan", Uplinks: []string{"eth1"}}})
		require.ErrorIs(t, err, ErrInUse)
	}
	_, err := findNIC(cards, "02:00:00:00:00:02")
	require.ErrorContains(t, err, "eth0 (02:00:00:00:00:01)")
	cards[0].MAC = cards[1].MAC
	_, err = findNIC(cards, "02:00:00:00:00:ab")
	require.ErrorContains(t, err, "ambiguous")
}

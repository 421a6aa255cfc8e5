package main

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAVolumeGetsTheNamesThatAnFstabUses(t *testing.T) {
	v := &volume{}
	v.Aliases = guestNames(1, 2)
	v.describe(parseProperties("ID_FS_LABEL=my_data\nID_FS_LABEL_ENC=my\\x20data\\x0a\nID_FS_UUID_ENC=AB-12\nID_FS_TYPE=vfat\nID_PART_ENTRY_UUID=1234-02\n"))
	require.Equal(t, []string{"vfat", "my data%0A"}, []string{v.Type, v.Label})
	require.ElementsMatch(t, []string{"/dev/vdb2", "/dev/sdb2", "/dev/xvdb2", "/dev/nvme1n1p2", "UUID=AB-12", "LABEL=my data\n", "PARTUUID=1234-02"}, v.Aliases)
}

func TestLogicalVolumes(t *testing.T) {
	segments := []segment{
		{Name: "before", UUID: "1", Origin: "root", Path: "/dev/vg/before", Attributes: "swi---s---", Type: "linear"},
		{Name: "[pool_tdata]", UUID: "2", Type: "linear"},
		{Name: "root", UUID: "3", Path: "/dev/vg/root", Attributes: "owi---s-p-", Type: "linear"},
		{Name: "root", UUID: "3", Path: "/dev/vg/root", Attributes: "owi---s-p-", Type: "linear"},
		{Name: "thin", UUID: "4", Path: "/dev/vg/thin", Attributes: "Vwi---tz-k", Type: "thin"},
	}
	require.ElementsMatch(t, []string{"dm_snapshot", "dm_thin_pool"}, modulesFor(segments))
	var problems []string
	for _, s := range usableVolumes(segments) {
		problems = append(problems, s.Name+": "+s.volume("", errors.New("LVM has failed")).Problem)
	}
	require.Equal(t, []string{"root: a part of it is on a disk that is missing", "thin: the guest does not activate it", "before: LVM has failed"}, problems)
}

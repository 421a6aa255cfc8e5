package bundle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func parseDisks(disks string) (*VM, Problems) {
	d := &decoder{}
	return &d.bundle([]byte("vms: [{name: a, memory: 64M, firmware: uefi, disks: [" + disks + "]}]")).VMs[0], d.problems
}

func TestSCSIDisksShareAController(t *testing.T) {
	v, problems := parseDisks(`{ram: 1M}, {ram: 1M, bus: virtio-scsi}, {ram: 1M, bus: pvscsi, scsi-id: 3}, {ram: 1M, bus: virtio-scsi},
    {ram: 1M, bus: virtio-scsi, scsi-id: "0:2"}, {ram: 1M, bus: virtio-scsi, slot: 9}, {ram: 1M, bus: pvscsi}`)
	require.Empty(t, problems)
	var places []string
	for i, d := range v.Disks {
		places = append(places, fmt.Sprint(v.DiskSlot(i), "/", d.SCSIID))
	}
	require.Equal(t, []string{"1/", "2/1:0", "3/3:0", "2/2:0", "2/0:2", "9/0:0", "3/0:0"}, places)
}

func TestAVMHasUpTo64Disks(t *testing.T) {
	disks := strings.Repeat("{ram: 1M, bus: pvscsi}, ", 63)
	v, problems := parseDisks("{ram: 1M}, " + disks)
	require.Empty(t, problems)
	require.Equal(t, []string{"6:0", "8:0", "63:0"}, []string{v.Disks[7].SCSIID, v.Disks[8].SCSIID, v.Disks[63].SCSIID})
	_, problems = parseDisks("{ram: 1M}, {ram: 1M}, " + disks)
	require.ErrorContains(t, problems, "64")
}

func TestWrongKeysOfSCSIDisks(t *testing.T) {
	const scsi = "{ram: 1M, bus: virtio-scsi, "
	for disks, want := range map[string]string{
		strings.Repeat("{ram: 1M}, ", 17):                    "they need 17 PCI slots",
		"{ram: 1M, wwn: 5000c50015ea71ac}":                   "disks[0].wwn: bad value: it needs bus: virtio-scsi or pvscsi",
		"{ram: 1M, serial: 123456789012345678901}":           "only a SCSI bus takes more than 20",
		"{ram: 1M}, {ram: 1M, bus: pvscsi, scsi-id: '1:1'}":  "only LUN 0",
		scsi + "scsi-id: 256}":                               "a target from 0 to 255",
		scsi + "wwn: 1234}":                                  "a world wide name",
		scsi + "vendor: Überall}":                            "printable ASCII",
		scsi + "scsi-id: 2}, " + scsi + "scsi-id: '2:0'}":    "disks[0] has the scsi-id 2:0",
		scsi + "serial: x}, " + scsi + "serial: x, slot: 4}": "disks[0] has the serial x too",
		scsi + "slot: 2}, {ram: 1M, slot: 2}":                "disks[0] has slot 2 too",
		scsi + "slot: 2}, {ram: 1M, bus: pvscsi, slot: 2}":   "disks[0] has slot 2 too",
	} {
		_, problems := parseDisks(disks)
		require.ErrorContains(t, problems, want, disks)
	}
}

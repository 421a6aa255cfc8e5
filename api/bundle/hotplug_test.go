package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlots(t *testing.T) {
	parse := func(keys string) (*VM, Problems) {
		d := &decoder{}
		return &d.bundle([]byte("vms:\n- name: a\n  memory: 8M\n  kernel: k\n  " + keys)).VMs[0], d.problems
	}
	v, problems := parse("disks: [{ram: 1M}, {ram: 1M, slot: 3}, {ram: 1M}]\n  cloud-init: {hostname: a}")
	require.Empty(t, problems)
	require.Equal(t, []int{1, 3, 2, 4}, []int{v.DiskSlot(0), v.DiskSlot(1), v.DiskSlot(2), v.SlotOfCloudInit()})
	require.Equal(t, "ringo-3", v.Machine)
	for keys, want := range map[string]string{
		"disks: [{ram: 1M, slot: 2}, {ram: 1M, slot: 2}]": "disks[0] has slot 2 too",
		"disks: [{ram: 1M, slot: 17}]":                    "from 1 to 16",
		"disks: [{ram: 1M, slot: 2}]\n  machine: ringo-2": "ringo-2 has no choice of slots",
		"vcpus: 3\n  vcpus-max: 2":                        "at least vcpus, which is 3",
		"agent: true\n  machine: ringo-1":                 "ringo-1 has no PCI bus",
	} {
		_, problems := parse(keys)
		require.ErrorContains(t, problems, want)
	}
}

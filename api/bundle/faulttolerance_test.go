package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFaultToleranceRefusesByName(t *testing.T) {
	const on = "firmware: uefi, fault-tolerant: true, "
	_, err := firmwareVM(t, on+"vcpus: 8, tpm: true, secondary-site: west, disks: [{volume: main/a}, {volume: main/b, format: qcow2, read-only: true}]")
	require.NoError(t, err)
	for keys, want := range map[string]string{
		"vcpus: 9":                 "up to 8 vcpus",
		"nested: true":             "nested virtualization",
		"memory-max: 1G":           "dynamic memory",
		"pci: [{device: gpu}]":     "PCI passthrough",
		`usb: [{id: "0403:6001"}]`: "USB passthrough",
		"disks: [{ram: 1M}]":       "must be a volume of a cluster pool",
		"disks: [{volume: main/a, format: qcow2}]": "disk 0 (volume main/a) is writable, so it must be raw",
	} {
		_, err := firmwareVM(t, on+keys)
		require.ErrorContains(t, err, want)
	}
	_, err = firmwareVM(t, "firmware: bios, secondary-site: west")
	require.ErrorContains(t, err, "it needs fault-tolerant: true")
}

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/x86/nested"
)

func TestMissingDevices(t *testing.T) {
	ide := []*pci.Device{{Vendor: 0x8086, Product: 0x7111, Class: 0x010180}}
	require.Empty(t, missingDevices(1, 1, ide, nested.Unknown))
	all := missingDevices(0, 0, ide, nested.VMware)
	require.Contains(t, all[0], "no NIC")
	require.Regexp(t, `no disk .* IDE adapter .*8086:7111`, all[1])
	all = missingDevices(0, 0, ide, nested.HyperV)
	require.Contains(t, all[0], "no setting of the VM helps")
	require.Contains(t, all[1], "no setting of the VM helps")
}

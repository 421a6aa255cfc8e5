package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

func TestWithoutDriver(t *testing.T) {
	m := pcitest.New()
	defer m.Close()
	m.Plug(pci.Address{Device: 1}, pcitest.NewFunction(0x15ad, 0x07b0, 0x020000))
	m.Plug(pci.Address{Device: 2}, pcitest.NewFunction(0x8086, 0x7010, 0x010180)) // IDE
	m.Plug(pci.Address{Device: 3}, pcitest.NewFunction(0x1000, 0x0060, 0x010400))
	m.Plug(pci.Address{Device: 4}, pcitest.NewFunction(0x1af4, 0x1041, 0x020000))
	table := []pci.Driver{{Name: "one", Match: pci.ByID(0x1af4, 0x1041)}}
	require.Equal(t, []string{"NIC 0000:00:01.0 [15ad:07b0]", "RAID adapter 0000:00:03.0 [1000:0060]"}, unsupportedDevices(pci.Scan(m), table))
}

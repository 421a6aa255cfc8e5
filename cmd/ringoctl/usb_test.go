package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/usb/registry"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
)

func TestAddUSBWarnsOfMissingDevice(t *testing.T) {
	i, bus := servertest.Install(t), &nodetest.USB{}
	bus.Plug("1", registry.Identity{Vendor: 0x0403, Product: 0x6001})
	i.Customize = func(h *node.Host) { h.USB = bus }
	s := i.Add("a")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+s.Address)
	require.NotContains(t, succeeds(t, "vm", "set", "other", "machine=ringo-4", "--add-usb", "0403:6001"), "warning")
	require.Contains(t, succeeds(t, "vm", "set", "other", "--add-usb", "0403:6010"), "warning: the USB device 0403:6010 is not plugged in")
}

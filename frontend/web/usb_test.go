package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/drivers/usb/registry"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

func TestUSBDialog(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, bus := servertest.Install(t), &nodetest.USB{}
	bus.Plug("1", registry.Identity{Vendor: 0x0403, Product: 0x6001, Name: "<b>UART"})
	bus.Plug("2", registry.Identity{Refusal: "it is a keyboard"})
	i.Customize = func(h *node.Host) { h.USB = bus }
	s := i.Add("office", withPage(t))
	p := logIn(t, s)
	p.Click("other")
	p.Click("Hardware")
	for by, want := range map[string]bundle.AssignedUSB{"Vendor and product, at any port": {ID: "0403:6001"}, "Port, with any device": {Port: "0000:00:14.0/1"}} {
		p.Click("Add a USB device")
		p.Choose("Device", "<b>UART, 0403:6001, 0000:00:14.0/1")
		p.See("cannot be assigned: it is a keyboard")
		p.Choose("Select by", by)
		submit(p)
		require.Equal(t, []bundle.AssignedUSB{want}, s.FindVM("other").Latest().USB)
		p.See("<b>UART")
		confirm(p, "Remove USB device 0")
		gone(p, "USB device 0")
	}
	goTo(p, "Node")
	p.See("<b>UART")
	p.See("no: it is a keyboard")
	require.Empty(t, p.Errors())
}

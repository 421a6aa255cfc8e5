package stack_test

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/stack"
)

// reach connects from one stack to an address of another.
func reach(t *testing.T, from, to *stack.Stack, address string) {
	l, err := to.Listen(80)
	require.NoError(t, err)
	defer l.Close()
	require.NoError(t, dial(t, from, netip.AddrPortFrom(netip.MustParseAddr(address), 80).String()).Close())
}

// TestGatewayOutsideNetwork: the gateway, which has the far address too, is found on the link.
func TestGatewayOutsideNetwork(t *testing.T) {
	for _, c := range []struct{ node, gateway, all, far string }{
		{"203.0.113.7/32", "198.51.100.1", "/0", "192.0.2.1"},
		{"2001:db8::7/128", "2001:db8:1::1", "/16", "2001:db8:2::1"},
	} {
		sw := newSwitch(t, 1500)
		config := static(c.node)
		config.Gateways = []netip.Addr{netip.MustParseAddr(c.gateway)}
		node, router := join(t, sw, macA, config), join(t, sw, macB, static(c.gateway+c.all, c.far+c.all))
		reach(t, node, router, c.far)
	}
}

// TestRoutesFromDHCP: nobody has the address of the default gateway.
func TestRoutesFromDHCP(t *testing.T) {
	sw := newSwitch(t, 1500)
	serveDHCP(t, sw, "10.0.0.7").options = []byte{121, 16, 24, 192, 0, 2, 10, 0, 0, 9, 24, 198, 51, 100, 0, 0, 0, 0}
	router := join(t, sw, ether.MAC{0x52, 0x54, 0, 0, 0, 0xC}, static("10.0.0.9/24", "192.0.2.1/32"))
	neighbour := join(t, sw, ether.MAC{0x52, 0x54, 0, 0, 0, 0xD}, static("10.0.0.8/24", "198.51.100.1/32"))
	node := join(t, sw, macA, stack.Config{DHCP: true})
	reach(t, node, router, "192.0.2.1")
	reach(t, node, neighbour, "198.51.100.1")
}

package emulator

import (
	"bytes"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

// with returns a bundle whose only network has these keys.
func with(t *testing.T, network string) *bundle.Bundle {
	t.Helper()
	var b bytes.Buffer
	config := "networks: [{name: lan, " + network + "}]"
	require.NoError(t, bundle.Write(&b, []bundle.File{{Name: bundle.ConfigName, Data: []byte(config)}}))
	parsed, err := bundle.Parse(b.Bytes())
	require.NoError(t, err)
	return parsed
}

// TestTheNodeHasItsAddress: whatever address a bundle gives its node, the page leads there,
// and nobody else in the network has it.
func TestTheNodeHasItsAddress(t *testing.T) {
	for _, c := range []struct{ network, want string }{
		{"uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2",
			"user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.15:80,hostfwd=tcp:127.0.0.1:1-10.0.2.100:443"},
		{"uplinks: [eth0], addresses: dhcp",
			"user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.16:80,hostfwd=tcp:127.0.0.1:1-10.0.2.15:443"},
		{"uplinks: [eth0], addresses: 192.168.1.20/24, gateway: 192.168.1.1, dns: [9.9.9.9, 192.168.1.1]",
			"user,id=net,net=192.168.1.0/24,host=192.168.1.1,dns=192.168.1.2,dhcpstart=192.168.1.31,hostfwd=tcp:127.0.0.1:2-192.168.1.31:80,hostfwd=tcp:127.0.0.1:1-192.168.1.20:443"},
		{"uplinks: [eth0], addresses: 10.1.0.1/16",
			"user,id=net,net=10.1.0.0/16,host=10.1.0.2,dns=10.1.0.3,dhcpstart=10.1.0.15,hostfwd=tcp:127.0.0.1:2-10.1.0.15:80,hostfwd=tcp:127.0.0.1:1-10.1.0.1:443"},
		{"uplinks: [eth0]", "user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.15:80"},
		{"addresses: dhcp", "user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.15:80"},
		{"uplinks: [eth0], addresses: slaac", "user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.15:80"},
		{"uplinks: [eth0], addresses: dhcp, roles: guests", "user,id=net,hostfwd=tcp:127.0.0.1:2-10.0.2.15:80"},
	} {
		n, err := NetworkFor(with(t, c.network))
		require.NoError(t, err, c.network)
		require.Equal(t, c.want, n.option(Ports{Page: 1, Web: 2}), c.network)
	}
	_, err := NetworkFor(with(t, "uplinks: [eth0], addresses: 192.168.1.20/28"))
	require.ErrorContains(t, err, "too small")
}

func TestPorts(t *testing.T) {
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	_, err = Ports{Page: port}.Free()
	require.ErrorContains(t, err, "cannot be had", "who asks for a port gets no other")
	l, err := Listen(0, port)
	require.NoError(t, err, "where nobody asks, any will do")
	require.NoError(t, l.Close())
	p, err := Ports{}.Free()
	require.NoError(t, err)
	require.NotEqual(t, p.Page, p.Web)
}

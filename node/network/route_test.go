package network

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"ringo/api/bundle"
	"ringo/internal/reservedport"
	"ringo/network/stack"
)

// serveOneAddress makes a stack a name server that has one IPv4 address for all names.
func serveOneAddress(t *testing.T, s *stack.Stack, a netip.Addr) {
	c, err := s.ListenPacket(53)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	go func() {
		b := make([]byte, 1500)
		for {
			var m dnsmessage.Message
			size, client, err := c.ReadFrom(b)
			if err != nil || m.Unpack(b[:size]) != nil {
				return
			}
			m.Response, m.RecursionAvailable = true, true
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: a.As4()}}}
			}
			answer, _ := m.Pack()
			_, _ = c.WriteTo(answer, client)
		}
	}()
}

func TestANameIsReachedByTheNetworkOfItsAddress(t *testing.T) {
	for _, nas := range []string{"10.8.0.20", "10.9.0.20"} { // behind a route, and in the subnet
		n := newNATNode(t, `
networks:
  - {name: lan, addresses: 10.0.10.11/24, gateway: 10.0.10.1, dns: 10.0.10.1, roles: [management, guests]}
  - {name: san, addresses: 10.9.0.11/24, routes: 10.8.0.0/16 via 10.9.0.1, roles: [storage, guests]}
vms: [{name: router, VM, nics: [{network: lan}]}, {name: nas, VM, nics: [{network: san}]}]
`)
		serveOneAddress(t, n.start(0, netip.MustParsePrefix("10.0.10.1/24")), netip.MustParseAddr(nas))
		n.listen(n.start(1, netip.MustParsePrefix("10.9.0.1/24"), netip.MustParsePrefix(nas+"/32")), 2049)
		c, err := n.DialNAS(t.Context(), "tcp", "nas.example.test:2049")
		require.Equal(t, "10.9.0.11", greeted(t, c, err).Addr().String())
		c, err = n.Dial(t.Context(), bundle.RoleStorage, "tcp", "nas.example.test:2049")
		require.Equal(t, "10.9.0.11", greeted(t, c, err).Addr().String(), "the storage network has no name server")
	}
}

func TestAForwardLeavesTheNodesSocketsAlone(t *testing.T) {
	const config = `
networks:
  - {name: lan, addresses: 192.0.2.5/24}
  - {name: lab, nat: 192.168.50.0/24, forwards: [tcp/80=mail, tcp/PORT=mail]}
vms: [{name: nas, VM, nics: [{network: lan}]}, {name: mail, VM, nics: [{network: lab}]}]
`
	n := newNATNode(t, strings.Replace(config, "PORT", "2222", 1))
	nas := n.start(0, netip.MustParsePrefix("192.0.2.9/24"))
	n.listen(nas, 2049)
	mount, err := n.DialNAS(reservedport.Request(t.Context()), "tcp", "192.0.2.9:2049")
	port := greeted(t, mount, err).Port()
	n.apply(strings.Replace(config, "PORT", strconv.Itoa(int(port)), 1))
	require.NoError(t, mount.SetDeadline(time.Now().Add(time.Minute)))
	requireEcho(t, mount, 1)

	challenges, err := n.Listen(bundle.RoleManagement, 80)
	serveEcho(t, challenges, err)
	c, err := nas.Dial(t.Context(), "tcp", "192.0.2.5:80")
	require.Equal(t, "192.0.2.9", greeted(t, c, err).Addr().String())
}

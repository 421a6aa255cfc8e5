package network

import (
	"context"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nat"
	"ringo/network/nettest"
	"ringo/network/stack"
	"ringo/network/tcp"
	"ringo/node/admission"
	"ringo/node/log"
)

// natNode is the networks of a node, whose guests are TCP/IP stacks.
type natNode struct {
	*testing.T
	*Manager
	bundle *bundle.Bundle
}

func newNATNode(t *testing.T, config string, nics ...NIC) *natNode {
	memory := admission.New(1<<30, func() uint64 { return 0 }, nil)
	n := &natNode{T: t, Manager: NewManager(Env{Life: t.Context(), Log: log.New(), Memory: memory, NICs: nics, Node: func() bundle.Node { return bundle.Node{Name: "n1"} }})}
	t.Cleanup(func() {
		require.NoError(t, n.Apply(nil))
		n.Close()
		for _, e := range n.env.Log.Since(0) {
			require.NotContains(t, e.Text, "failed inside Ringo")
		}
	})
	n.apply(config)
	return n
}

func (n *natNode) apply(config string) {
	var archive strings.Builder
	err := bundle.Make(&archive, []byte(strings.ReplaceAll(config, "VM,", "memory: 64M, firmware: bios,")), nil)
	require.NoError(n, err)
	n.bundle, err = bundle.Parse([]byte(archive.String()))
	require.NoError(n, err)
	require.NoError(n, n.Apply(n.bundle.Networks))
	n.SetNAT(n.bundle)
}

func (n *natNode) plug(vm int) (ether.Link, ether.MAC) {
	nic, err := n.Plug(&n.bundle.VMs[vm], 0, false, nil, nil)
	require.NoError(n, err)
	n.Cleanup(func() { _ = nic.Link.Close() })
	return nic.Link, nic.MAC
}

// start gives a VM a stack, which uses DHCP unless it gets an address.
func (n *natNode) start(vm int, addresses ...netip.Prefix) *stack.Stack {
	link, mac := n.plug(vm)
	s, err := stack.New(stack.Config{Link: link, MAC: mac, Addresses: addresses, DHCP: len(addresses) == 0})
	require.NoError(n, err)
	n.Cleanup(func() { _ = s.Close() })
	n.await(func() bool { return len(s.Addresses()) > 0 })
	return s
}

func (n *natNode) await(condition func() bool, why ...any) {
	n.Helper()
	require.Eventually(n, condition, time.Minute, time.Millisecond, why...)
}

func (n *natNode) status() *NATStatus { return byName(n.List(), "lab").NAT() }

func (n *natNode) problems() (all []string) {
	for _, p := range n.natProblems() {
		all = append(all, p.Text)
	}
	return all
}

// serveEcho tells each client its address in a line, and then echoes.
func serveEcho(t *testing.T, l net.Listener, err error) {
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				_, _ = io.WriteString(c, c.RemoteAddr().String()+"\n")
				_, _ = io.Copy(c, c)
			}()
		}
	}()
}

func (n *natNode) listen(s *stack.Stack, port uint16) {
	l, err := s.Listen(port)
	serveEcho(n.T, l, err)
}

// greeted returns the address that serveEcho has seen.
func greeted(t *testing.T, c net.Conn, err error) netip.AddrPort {
	t.Helper()
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	line := make([]byte, 64)
	size, err := c.Read(line)
	require.NoError(t, err)
	return netip.MustParseAddrPort(strings.TrimSpace(string(line[:size])))
}

func (n *natNode) connect(s *stack.Stack, to string) (net.Conn, netip.AddrPort) {
	n.Helper()
	c, err := s.Dial(n.Context(), "tcp", to)
	return c, greeted(n.T, c, err)
}

func requireEcho(t *testing.T, c net.Conn, size int) {
	t.Helper()
	sent := strings.Repeat("0123456", size/7+1)
	go func() { _, _ = io.WriteString(c, sent) }()
	got := make([]byte, len(sent))
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	require.True(t, sent == string(got))
}

const natConfig = `
networks:
  - {name: lan, addresses: 192.0.2.5/24, roles: [management, guests]}
  - {name: san, addresses: 10.9.0.5/24, roles: [storage]}
  - {name: lab, nat: 192.168.50.0/24, nat-via: lan, mtu: 1500, forwards: [tcp/2222=web:22]}
vms:
  - {name: web, VM, nics: [{network: lab}]}
  - {name: server, VM, nics: [{network: lan}]}
  - {name: db, VM, nics: [{network: lab, addresses: [192.168.50.11]}]}
`

var serverAddress = netip.MustParsePrefix("192.0.2.9/24")

func TestPortsOfNATAndNodeAreApart(t *testing.T) {
	require.Equal(t, []int{tcp.FirstPort, tcp.FirstPort, stack.LastSharedPort, stack.LastSharedPort},
		[]int{bundle.FirstSourcePort, nat.FirstOwnPort, bundle.LastSourcePort, nat.FirstPort - 1})
}

func TestNATFollowsChanges(t *testing.T) {
	t.Parallel()
	n := newNATNode(t, natConfig)
	web, server, db := n.start(0), n.start(1, serverAddress), n.start(2)
	require.Equal(t, "192.168.50.11/24", db.Addresses()[0].String())
	n.listen(web, 22)
	n.listen(db, 5432)
	n.listen(server, 80)
	out, seen := n.connect(web, "192.0.2.9:80")
	require.Equal(t, "192.0.2.5", seen.Addr().String())
	in, seen := n.connect(server, "192.0.2.5:2222")
	require.Equal(t, serverAddress.Addr(), seen.Addr())
	n.connect(web, "db.lab.internal:5432")
	for range 20 {
		c, err := n.Dial(t.Context(), bundle.RoleManagement, "tcp", "192.0.2.9:80")
		require.LessOrEqual(t, int(greeted(t, c, err).Port()), stack.LastSharedPort)
	}

	n.apply(strings.NewReplacer("web:22", "web:22, tcp/5432=db", "mtu: 1500", "mtu: 9000").Replace(natConfig))
	n.connect(server, "192.0.2.5:5432")
	n.connect(web, "db.lab.internal:5432")
	requireEcho(t, out, 300_000)
	requireEcho(t, in, 300_000)
	require.Equal(t, 3, n.status().Connections)
	require.Equal(t, []string{"db", "web"}, byName(n.List(), "lab").Users())
	require.Empty(t, n.problems())

	require.Equal(t, nat.Cost(), n.gateways.account.Used())
	n.apply(strings.Replace(natConfig, "nat: 192.168.50.0/24, nat-via: lan, mtu: 1500, forwards: [tcp/2222=web:22]", "mtu: 1500", 1))
	require.Nil(t, n.status())
	require.Zero(t, n.gateways.account.Used())
	_, err := server.Dial(t.Context(), "tcp", "192.0.2.5:2222")
	require.ErrorContains(t, err, "refused")
}

// prioritySpy is an uplink that counts IPv4 frames, and those with priority.
type prioritySpy struct {
	ether.Link
	all, first atomic.Int64
}

func (s *prioritySpy) Send(batch []ether.Frame) int {
	for _, f := range batch {
		if f.Pieces[0][13] == 0 {
			s.all.Add(1)
			if f.Priority {
				s.first.Add(1)
			}
		}
	}
	return s.Link.Send(batch)
}

func TestGuestsReachNothingOfTheNode(t *testing.T) {
	t.Parallel()
	here, there := nettest.Cable()
	uplink := &prioritySpy{Link: here}
	// The router outside has all addresses, as if it led to them.
	c := stack.Config{Link: there, MAC: ether.MAC{2, 0, 0, 0, 0, 9}}
	for _, a := range []string{"192.0.2.1", "192.0.2.6", "10.9.0.5", "10.9.0.20", "10.8.0.20", "198.51.100.7"} {
		c.Addresses = append(c.Addresses, netip.PrefixFrom(netip.MustParseAddr(a), 24))
	}
	outside, err := stack.New(c)
	require.NoError(t, err)
	defer outside.Close()
	n := newNATNode(t, `
networks:
  - {name: san, addresses: 10.9.0.5/24, routes: 10.8.0.0/16 via 10.9.0.1, roles: [storage]}
  - {name: lan, uplinks: eth0, addresses: 192.0.2.5/24, gateway: 192.0.2.1}
  - {name: lab, nat: 192.168.50.0/24}
san: [{name: array, portals: ["198.51.100.7:3260"], target: "iqn.2026-01.example:array"}]
shares: [{name: nas, url: "nfs://198.51.100.7/data"}]
vms: [{name: web, VM, nics: [{network: lab}]}]
`, NIC{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 5}, Link: uplink})
	n.AllowMembers([]netip.Addr{netip.MustParseAddr("192.0.2.6")})
	l, err := n.Listen(bundle.RoleManagement, 443)
	serveEcho(t, l, err)
	for _, port := range []uint16{80, 443, 2049, 3260, 7443} {
		n.listen(outside, port)
	}
	web := n.start(0)
	for _, to := range []string{"192.0.2.5:443", "192.168.50.1:443", "10.9.0.5:443", "10.9.0.20:80", "10.8.0.20:80", "192.0.2.6:443", "192.0.2.1:7443", "198.51.100.7:3260", "198.51.100.7:2049"} {
		before := n.status().Drops[nat.Forbidden]
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			for n.status().Drops[nat.Forbidden] == before && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			cancel()
		}()
		_, err := web.Dial(ctx, "tcp", to)
		require.Error(t, err, to)
		<-ctx.Done()
	}
	require.Zero(t, uplink.all.Load())
	for _, to := range []string{"192.0.2.6:80", "192.0.2.1:443", "198.51.100.7:443"} {
		n.connect(web, to)
	}
	require.Zero(t, uplink.first.Load(), "frames with the priority of heartbeats")
}

func TestReservations(t *testing.T) {
	n := newNATNode(t, `
networks: [{name: lab, nat: 192.168.50.0/24}]
vms:
  - {name: tenant, VM, nics: [{network: lab}], cloud-init: {address: 192.168.50.10/24}}
  - {name: seeded, VM, nics: [{network: lab}], cloud-init: {address: 192.168.50.11/24}}
  - {name: web, VM, nics: [{network: lab, addresses: [10.0.0.1, 192.168.50.10]}]}
`)
	n.plug(0)
	reserved := map[string]string{}
	for _, l := range n.status().Leases {
		if l.Reserved {
			reserved[l.VM] = l.Address.String()
		}
	}
	require.Equal(t, map[string]string{"seeded": "192.168.50.11", "web": "192.168.50.10"}, reserved)
}

func TestLeasedHasOnlyAddressesInUse(t *testing.T) {
	n := newNATNode(t, `
networks: [{name: lab, nat: 192.168.50.0/24}]
vms: [{name: web, VM, nics: [{network: lab}]}, {name: silent, VM, nics: [{network: lab}]}, {name: "off", VM, nics: [{network: lab}]}]
`)
	web := n.start(0)
	n.plug(1)
	require.Equal(t, map[string][]netip.Addr{"web": {web.Addresses()[0].Addr()}}, n.Leased())
}

func TestNATProblems(t *testing.T) {
	for networks, want := range map[string]string{
		"{name: san, addresses: 10.9.0.5/24, gateway: 10.9.0.1, roles: storage}":   "has no way out, since the node has no IPv4 address on a management network",
		"{name: lan, addresses: dhcp}":                                             "has no way out, since the node has got no IPv4 address on network lan",
		"{name: lan, addresses: 192.0.2.5/24}":                                     "reaches only the subnet of network lan",
		"{name: lan, addresses: 192.0.2.5/24, gateway: 192.0.2.1}":                 "resolves only the names of its VMs",
		"{name: lan, addresses: 192.0.2.5/24, gateway: 192.0.2.1, dns: 192.0.2.1}": "has no address for VM db: 192.168.50.0/30 is full",
	} {
		n := newNATNode(t, "networks: ["+networks+", {name: lab, nat: 192.168.50.0/30}]\nvms: [{name: web, VM, nics: [{network: lab}]}, {name: db, VM, nics: [{network: lab}]}]")
		n.plug(0)
		n.plug(1)
		n.List()[0].own.started = time.Now().Add(-LinkTime)
		require.Contains(t, n.problems()[0], "the NAT network lab "+want)
	}
}

// The node outside gives this one its address by DHCP, and both translate.
func TestNATBehindDHCP(t *testing.T) {
	t.Parallel()
	outer := newNATNode(t, natConfig)
	outer.listen(outer.start(1, serverAddress), 80)
	link, mac := outer.plug(0)
	inner := newNATNode(t, "networks: [{name: lan, uplinks: eth0, addresses: dhcp}, {name: lab, nat: 172.16.0.0/16}]\nvms: [{name: app, VM, nics: [{network: lab}]}]",
		NIC{Name: "eth0", MAC: mac, Link: link})
	app := inner.start(0)
	var c net.Conn
	var err error
	inner.await(func() bool {
		c, err = app.Dial(t.Context(), "tcp", "192.0.2.9:80")
		return err == nil
	})
	require.Equal(t, "192.0.2.5", greeted(t, c, err).Addr().String())
	require.Empty(t, inner.problems())
}

func TestAGuestTakesNoConnectionOfTheNode(t *testing.T) {
	t.Parallel()
	n := newNATNode(t, strings.Replace(natConfig, "nat: 192.168.50.0/24, nat-via: lan, mtu: 1500, forwards: [tcp/2222=web:22]", "mtu: 1500", 1))
	n.listen(n.start(1, serverAddress), 80)
	var own net.Conn
	var port uint16
	for port < nat.FirstPort {
		c, err := n.Dial(t.Context(), bundle.RoleManagement, "tcp", "192.0.2.9:80")
		own, port = c, greeted(t, c, err).Port()
	}
	n.apply(natConfig)
	link, mac := n.plug(2)
	syn := []byte{byte(port >> 8), byte(port), 0, 80, 12: 5 << 4, 2, 19: 0}
	ip := nettest.IP(netip.MustParseAddr("192.168.50.11"), serverAddress.Addr(), 0, nettest.TCP, nil, syn)
	link.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(derivedMAC("ringo gateway of lab"), mac, 0x0800, ip))})
	n.await(func() bool { return n.status().Connections == 1 })
	require.NoError(t, own.SetDeadline(time.Now().Add(10*time.Second)))
	requireEcho(t, own, 1)
}

// An owner chooses the address of cloud-init.
func TestCloudInitTakesNoAddressInUse(t *testing.T) {
	t.Parallel()
	n := newNATNode(t, natConfig)
	leased := n.start(0).Addresses()[0]
	n.apply(natConfig + "  - {name: tenant, VM, nics: [{network: lab}], cloud-init: {address: " + leased.String() + "}}")
	n.plug(3)
	require.Equal(t, "web", byName(n.List(), "lab").gateway.Load().inside.VMAt(leased.Addr()))
}

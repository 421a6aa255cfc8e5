package network

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	"ringo/network/dns"
	"ringo/network/ether"
	"ringo/network/nat"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/admission"
)

// GatewayPort is the switch's name for the port of a NAT network's gateway.
const GatewayPort = "gateway"

// gateway is the node's port on a NAT network. It is replaced when the switch or the subnet changes.
type gateway struct {
	inside  *nat.Inside
	manager *Manager
	sw      *vswitch.Switch
	subnet  netip.Prefix
	mac     ether.MAC
	port    *vswitch.Port
	names   *dns.Server

	// The stack has the gateway's address, for names and pings. It is not the node's own, and has none of its listeners.
	stack     io.Closer
	mtu       int
	stopNames context.CancelFunc
}

func (m *Manager) newGateway(w *Network, r *nat.Router) (g *gateway, err error) {
	// All nodes have the same MAC address, so a guest's ARP cache stays valid when it migrates.
	g = &gateway{manager: m, sw: w.Switch, subnet: w.def.NAT.Subnet, mac: derivedMAC("ringo gateway of " + w.def.FirstName())}
	if g.port, err = w.Add(vswitch.PortConfig{Name: GatewayPort, Group: w.group, MAC: g.mac}); err != nil {
		return nil, err
	}
	g.inside = r.AddInside(g.port, g.mac, g.subnet, func(format string, args ...any) { m.env.Log.Warnf("network "+m.presentName(w)+": "+format, args...) })
	g.names = &dns.Server{
		Subnet: g.subnet, Hosts: g.inside, Go: m.goNames,
		Upstreams: func() []dns.Upstream { return m.upstreams(m.presentName(w)) },
	}
	g.port.Connect(g.inside)
	return g, nil
}

func (m *Manager) goNames(f func()) {
	go func() {
		defer m.env.Log.Recover("the name server of a NAT network")
		f()
	}()
}

// serveNames starts the gateway's stack and DNS server, unless it has a stack with the network's MTU.
func (m *Manager) serveNames(g *gateway, w *Network) error {
	if g.stack != nil && g.mtu == w.MTU {
		return nil
	}
	if err := g.closeStack(); err != nil {
		return err
	}
	s, err := stack.New(stack.Config{
		Link: g.inside.Local(), MAC: g.mac, Account: m.env.Memory.Account(admission.Network),
		Addresses: []netip.Prefix{netip.PrefixFrom(w.def.NAT.Gateway(), g.subnet.Bits())},
	})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	g.stack, g.mtu, g.stopNames = s, w.MTU, stop
	l, err := s.Listen(nat.DNSPort)
	if err != nil {
		return err
	}
	c, err := s.ListenPacket(nat.DNSPort)
	m.goNames(func() { g.names.ServeTCP(ctx, l) })
	m.goNames(func() {
		for { // a restart of the stack closes its sockets
			if c := c; c != nil {
				keep := context.AfterFunc(ctx, func() { _ = c.Close() })
				g.names.ServeUDP(ctx, c)
				keep()
				_ = c.Close()
			}
			if !wait.Sleep(ctx, time.Second) {
				return
			}
			c, _ = s.ListenPacket(nat.DNSPort) // it is tried again
		}
	})
	return err
}

func (g *gateway) closeStack() error {
	s := g.stack
	g.stack = nil
	if s == nil {
		return nil
	}
	g.stopNames()
	return s.Close()
}

func (g *gateway) close() error {
	defer g.inside.Close()
	return errors.Join(g.port.Close(), g.closeStack())
}

// upstreams lists the name servers for the guests of a network. They come from the network through which it reaches the
// outside, or else from the management networks.
func (m *Manager) upstreams(name string) (found []dns.Upstream) {
	all, list := m.List(), m.withRole(bundle.RoleManagement)
	if w := byName(all, name); w != nil && outsideNetwork(w, all) != nil {
		list = slices.Insert(list, 0, outsideNetwork(w, all))
	}
	for i := 0; i < len(list) && len(found) == 0; i++ {
		for _, a := range list[i].own.DNS() {
			found = append(found, dns.Upstream{Address: netip.AddrPortFrom(a, nat.DNSPort), Dial: list[i].own.Dial})
		}
	}
	return found
}

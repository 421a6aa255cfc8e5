package emulator

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"ringo/api/bundle"
)

// usual is the network that QEMU makes if it is not told another: it gives addresses from
// firstLease on.
var (
	usual      = netip.MustParsePrefix("10.0.2.0/24")
	firstLease = netip.MustParseAddr("10.0.2.15")
)

const (
	// longest is the longest prefix of a network that has room for QEMU's own
	// addresses and for the addresses that it hands out.
	longest = 26
	// lease and afterLease are the first address of a network that QEMU gives, and the
	// first behind them, where it can begin too.
	lease, afterLease = 15, 31

	pagePort, webPort, counterPort = 443, 80, 81
)

// Network is the one that QEMU makes for a node.
type Network struct {
	Node   netip.Addr // where the node answers; not valid: nowhere
	VM     netip.Addr // the address that the first VM gets that asks for one
	prefix netip.Prefix
	router netip.Addr
	dns    netip.Addr
}

// NetworkFor makes the network in which a bundle's node has the address that it expects.
func NetworkFor(b *bundle.Bundle) (*Network, error) {
	n := &Network{VM: firstLease, prefix: usual}
	i := slices.IndexFunc(b.Networks, func(w bundle.Network) bool {
		return w.Has(bundle.RoleManagement) && len(w.Uplinks) > 0 && w.Own.VLAN == 0 && w.Own.Any()
	})
	if i < 0 {
		return n, nil
	}
	o := &b.Networks[i].Own
	at := slices.IndexFunc(o.Addresses, func(p netip.Prefix) bool { return p.Addr().Is4() })
	if at < 0 {
		if o.DHCP { // the node asks before its VMs start
			n.Node, n.VM = firstLease, firstLease.Next()
		}
		return n, nil
	}
	n.Node, n.prefix = o.Addresses[at].Addr(), o.Addresses[at].Masked()
	if n.prefix == usual {
		return n, nil
	}
	if n.prefix.Bits() > longest {
		return nil, fmt.Errorf("the node's network %v is too small for the emulator; give the node an address in a network of /%d or larger, or by dhcp", n.prefix, longest)
	}
	n.plan(o)
	return n, nil
}

// plan assigns the addresses in a network that the user has defined, so that
// they match the node's settings in o.
func (n *Network) plan(o *bundle.Own) {
	first := n.prefix.Addr()
	inside := func(all []netip.Addr) netip.Addr {
		for _, a := range all {
			if n.prefix.Contains(a) && a != n.Node && a != n.router {
				return a
			}
		}
		a := first.Next()
		for a == n.Node || a == n.router {
			a = a.Next()
		}
		return a
	}
	n.router = inside(o.Gateways)
	n.dns = inside(o.DNS)
	from, end := add(first, lease), add(first, afterLease)
	n.VM = from
	for _, a := range []netip.Addr{n.Node, n.router, n.dns} {
		if from.Compare(a) <= 0 && a.Less(end) {
			n.VM = end
		}
	}
}

func add(a netip.Addr, n int) netip.Addr {
	for range n {
		a = a.Next()
	}
	return a
}

// Ports holds the ports of this PC that are forwarded to the node's page, and
// to the first VM's web server.
type Ports struct {
	Page, Web int
	Counter   int // forwarded to the counter in the demonstration's guest; 0: none
}

// option is QEMU's for the network.
func (n *Network) option(p Ports) string {
	s := "user,id=net"
	if n.prefix != usual {
		s += fmt.Sprintf(",net=%v,host=%v,dns=%v,dhcpstart=%v", n.prefix, n.router, n.dns, n.VM)
	}
	s += fmt.Sprintf(",hostfwd=tcp:127.0.0.1:%d-%v:%d", p.Web, n.VM, webPort)
	if p.Counter != 0 {
		s += fmt.Sprintf(",hostfwd=tcp:127.0.0.1:%d-%v:%d", p.Counter, n.VM, counterPort)
	}
	if n.Node.IsValid() {
		s += fmt.Sprintf(",hostfwd=tcp:127.0.0.1:%d-%v:%d", p.Page, n.Node, pagePort)
	}
	return s
}

// Usual ports of this PC.
const (
	UsualPage    = 8443
	UsualWeb     = 8080
	UsualCounter = 8091
)

// Free takes the ports that are asked for, and where that is none the usual one, or any
// other if somebody has that.
func (p Ports) Free() (Ports, error) { return p.FreeFor(0) }

// FreeFor picks free ports for one of several machines. It prefers the usual
// ports plus the machine's index.
func (p Ports) FreeFor(machine int) (Ports, error) {
	page, err := Listen(p.Page, UsualPage+machine)
	if err != nil {
		return p, err
	}
	defer page.Close()
	web, err := Listen(p.Web, UsualWeb+machine)
	if err != nil {
		return p, err
	}
	defer web.Close()
	number := func(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }
	return Ports{Page: number(page), Web: number(web)}, nil
}

// WithCounter adds a free port for the counter.
func (p Ports) WithCounter(machine int) (Ports, error) {
	l, err := Listen(0, UsualCounter+machine)
	if err != nil {
		return p, err
	}
	p.Counter = l.Addr().(*net.TCPAddr).Port
	return p, l.Close()
}

// Listen listens on 127.0.0.1 at the port asked. If asked is 0, it tries the
// port usual, and then any free port.
func Listen(asked, usual int) (net.Listener, error) {
	at := func(port int) (net.Listener, error) {
		return net.Listen("tcp4", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	}
	if asked != 0 {
		l, err := at(asked)
		if err != nil {
			err = fmt.Errorf("port %d of this PC cannot be had: %w", asked, err)
		}
		return l, err
	}
	if l, err := at(usual); err == nil {
		return l, nil
	}
	return at(0)
}

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/admission"
)

// OwnPort is what a switch calls the port of the node itself.
const OwnPort = "node"

// ErrNoAddress: no network gives the node an address for what is asked.
var ErrNoAddress = errors.New("the node has no address for this")

// settle gives the node, which has that name, its own addresses on a network, if it is to
// have any.
func (n *Node) settle(w *Network, name string) error {
	if !w.def.Own.Any() {
		return nil
	}
	own := &w.def.Own
	say := func(format string, args ...any) { n.log.Infof("network "+w.Name+": "+format, args...) }
	mac := n.ownMAC(w, name)
	port := OwnPort
	if w.ownVia != nil { // that network may have a port of the node already
		port += "@" + w.Name
	}
	p, err := cmp.Or(w.ownVia, w).Add(vswitch.PortConfig{
		Name: port, MAC: mac, VLAN: uint16(own.VLAN), Priority: true,
		Failed: func(reason any, trace []byte) {
			n.log.Errorf("network %s: the node's own port has failed inside Ringo: %v\n%s", w.Name, reason, trace)
		},
	})
	if err != nil {
		return fmt.Errorf("network %s: the node gets no address: %w", w.Name, err)
	}
	s, err := stack.New(stack.Config{
		Link: p, MAC: mac, Name: name, Log: say, Account: n.memory.Account(admission.Network),
		Addresses: own.Addresses, Gateways: own.Gateways, DNS: own.DNS, DHCP: own.DHCP, SLAAC: own.SLAAC,
	})
	if err != nil {
		return errors.Join(fmt.Errorf("network %s: the node gets no address: %w", w.Name, err), p.Close())
	}
	w.stack = s
	return nil
}

// ownMAC is the address of the first card through which the network reaches the outside,
// so that the node is known there by what is written on it. Without a card it is made of
// names, as that of a VM.
func (n *Node) ownMAC(w *Network, name string) ether.MAC {
	if len(w.Uplinks) > 0 {
		if card, err := findNIC(n.host.NICs, w.Uplinks[0]); err == nil {
			return card.MAC
		}
	}
	return madeMAC(fmt.Sprintf("ringo node %s on %s", name, w.Name))
}

// Addresses are those that the node has on the network now.
func (w *Network) Addresses() []netip.Prefix {
	if w.stack == nil {
		return nil
	}
	return w.stack.Addresses()
}

// Roles are what the network is used for.
func (w *Network) Roles() (all []bundle.Role) {
	for _, r := range bundle.Roles() {
		if w.def.Has(r) {
			all = append(all, r)
		}
	}
	return all
}

// Addresses are those at which the node is reached by networks of a role.
func (n *Node) Addresses(role bundle.Role) (all []netip.Addr) {
	for _, w := range n.withRole(role) {
		for _, a := range w.Addresses() {
			all = append(all, a.Addr())
		}
	}
	return all
}

// withRole lists the networks with a role on which the node has addresses, or may get them.
func (n *Node) withRole(role bundle.Role) (all []*Network) {
	for _, w := range n.Networks() {
		if w.stack != nil && w.def.Has(role) {
			all = append(all, w)
		}
	}
	return all
}

// Dial connects to HOST:PORT by the networks of a role.
func (n *Node) Dial(ctx context.Context, role bundle.Role, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	list := n.withRole(role)
	if len(list) == 0 {
		return nil, fmt.Errorf("%w: give a network of ringo.yaml addresses and the role %s", ErrNoAddress, role)
	}
	return way(list, host).stack.Dial(ctx, network, address)
}

// way chooses the network by which a host is reached: the one on which it is a
// neighbour, else the first that has a way to other networks.
func way(list []*Network, host string) *Network {
	to, err := netip.ParseAddr(host)
	near := func(w *Network) bool {
		return slices.ContainsFunc(w.Addresses(), func(p netip.Prefix) bool { return p.Contains(to) })
	}
	far := func(w *Network) bool { return len(w.def.Own.Gateways) > 0 || w.def.Own.DHCP || w.def.Own.SLAAC }
	if i := slices.IndexFunc(list, near); err == nil && i >= 0 {
		return list[i]
	}
	return list[max(0, slices.IndexFunc(list, far))]
}

package network

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
)

// dialOn connects to HOST:PORT by one of some networks. It resolves a name first, since the address decides the network.
func (m *Manager) dialOn(ctx context.Context, list []*Network, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addresses, err := m.lookup(ctx, route(list, host), host)
	if err != nil {
		return nil, err
	}
	for _, a := range addresses {
		var c net.Conn
		if c, err = route(list, a.String()).own.Dial(ctx, network, net.JoinHostPort(a.String(), port)); err == nil {
			return c, nil
		}
	}
	return nil, err
}

// lookup resolves a name with the servers of one network, and then with those of the node's other networks.
func (m *Manager) lookup(ctx context.Context, first *Network, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	var failure error
	var asked []netip.Addr
	for _, w := range slices.Insert(slices.Clone(m.List()), 0, first) {
		if w.own == nil {
			continue
		}
		servers := w.own.DNS()
		if !slices.ContainsFunc(servers, func(a netip.Addr) bool { return !slices.Contains(asked, a) }) {
			continue
		}
		asked = append(asked, servers...)
		addresses, err := w.own.Lookup(ctx, host)
		if err == nil {
			return addresses, nil
		}
		failure = cmp.Or(failure, err)
	}
	if failure != nil {
		return nil, failure
	}
	return first.own.Lookup(ctx, host) // it says that there is no server
}

// route chooses the network for a host: the one with its subnet, else the one with the narrowest route to
// it, else the first with a gateway.
func route(list []*Network, host string) *Network {
	to, err := netip.ParseAddr(host)
	near := func(w *Network) bool {
		return slices.ContainsFunc(w.Addresses(), func(p netip.Prefix) bool { return p.Contains(to) })
	}
	far := func(w *Network) bool { return len(w.def.Own.Gateways) > 0 || w.def.Own.DHCP || w.def.Own.SLAAC }
	if i := slices.IndexFunc(list, near); err == nil && i >= 0 {
		return list[i]
	}
	var best *Network
	bits := 0
	for _, w := range list {
		for _, r := range w.def.Own.Routes {
			if r.To.Contains(to) && r.To.Bits() > bits {
				best, bits = w, r.To.Bits()
			}
		}
	}
	if best != nil {
		return best
	}
	return list[max(0, slices.IndexFunc(list, far))]
}

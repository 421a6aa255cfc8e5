package network

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/network/conntrack"
	"ringo/network/packet"
)

// ManagementPort is the TCP port of the page and the API.
const ManagementPort = bundle.ManagementPort

// sourceFilter lets only the allowed sources and the cluster's members reach the management port. It has no state,
// so a change also cuts open connections, as its trial needs.
type sourceFilter struct {
	allowed []netip.Prefix
	members *atomic.Pointer[[]netip.Addr]
}

// AllowMembers gives the addresses of the cluster's other nodes, to which allowed-sources does not apply, and
// whose services the guests of NAT networks must not reach.
func (m *Manager) AllowMembers(addresses []netip.Addr) {
	if last := m.members.Swap(&addresses); last == nil || !slices.Equal(*last, addresses) {
		m.refreshNAT()
	}
}

// Passes implements vswitch.Filter.
func (f *sourceFilter) Passes(p *packet.Packet, inbound bool, _ uint16) bool {
	if !inbound {
		return true
	}
	var h conntrack.Headers
	h.Parse(p, conntrack.In, 0)
	switch {
	case h.Kind == conntrack.Invalid: // it may hide its port
	case h.Kind == conntrack.Error || h.Protocol != packet.ProtocolTCP || h.LocalPort != ManagementPort:
		return true
	}
	source, members := h.Remote.IP(h.IPv6), f.members.Load()
	return slices.ContainsFunc(f.allowed, func(a netip.Prefix) bool { return a.Contains(source) }) || members != nil && slices.Contains(*members, source)
}

package firewall

import (
	"ringo/network/conntrack"
	"ringo/network/packet"
)

// Types of ICMPv6 that a host needs to be on a link.
const (
	listenerQuery          = 130
	listenerReport         = 131
	listenerDone           = 132
	routerSolicitation     = 133
	routerAdvertisement    = 134
	neighbourSolicitation  = 135
	neighbourAdvertisement = 136
	listenerReport2        = 143
)

// isDiscovery reports whether an untracked packet is one that a host needs for neighbour discovery or MLD. The required
// hop limits ensure that it comes from the same link.
func isDiscovery(h *conntrack.Headers) bool {
	if h.Protocol != packet.ProtocolICMPv6 || h.Fragment {
		return false
	}
	inbound := h.Direction == conntrack.In
	switch h.Service(h.Direction) {
	case neighbourSolicitation, neighbourAdvertisement:
		return h.HopLimit == 255
	case routerSolicitation:
		return h.HopLimit == 255 && !inbound
	case routerAdvertisement:
		return h.HopLimit == 255 && inbound
	case listenerQuery:
		return h.HopLimit == 1 && inbound
	case listenerReport, listenerDone, listenerReport2:
		return h.HopLimit == 1 && !inbound
	}
	return false
}

const protocolIGMP = 2

// Types of IGMP.
const (
	membershipQuery   = 0x11
	membershipReport1 = 0x12
	membershipReport2 = 0x16
	leaveGroup        = 0x17
	membershipReport3 = 0x22
)

// isIGMP reports whether a packet is one that a host needs to stay in an IPv4 multicast group, as MLD is for IPv6.
func isIGMP(p *packet.Packet, h *conntrack.Headers) bool {
	const size = 8
	if h.Protocol != protocolIGMP || h.IPv6 || h.Fragment || h.HopLimit != 1 || len(p.Head) < h.At+size {
		return false
	}
	if !h.Source(h.Direction ^ 1).IP(false).IsMulticast() {
		return false
	}
	switch p.Head[h.At] {
	case membershipQuery:
		return h.Direction == conntrack.In
	case membershipReport1, membershipReport2, membershipReport3, leaveGroup:
		return h.Direction == conntrack.Out
	}
	return false
}

// Exempt reports whether the guest's DHCP client may send packets with a tuple, whatever the rules say.
func Exempt(k *conntrack.Tuple, d conntrack.Direction) bool {
	if d == conntrack.In {
		return false
	}
	return hasDHCPPorts(k) && k.Remote == everyHost || hasDHCPv6Ports(k) && k.Remote == allDHCPAgents
}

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

// isDHCPClient reports whether a packet is from or to the guest's DHCP or DHCPv6 client. Such an exchange cannot be
// tracked, since the answer does not come from the address that was asked.
func isDHCPClient(h *conntrack.Headers) bool {
	if h.IPv6 {
		return h.Protocol == packet.ProtocolUDP && h.LocalPort == 546 && h.RemotePort == 547
	}
	return h.Protocol == packet.ProtocolUDP && h.LocalPort == 68 && h.RemotePort == 67
}

// Exempt reports whether packets with a tuple pass whatever the rules say.
func Exempt(k *conntrack.Tuple) bool { return isDHCPClient(&conntrack.Headers{Tuple: *k}) }

package firewall

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"ringo/network/conntrack"
	"ringo/network/packet"
)

// A guest's DHCP client works whatever the rules say. Its exchanges cannot be tracked, since an answer does not come from
// the address that was asked. The exemption must not become a tunnel to other hosts.

var (
	everyHost     = conntrack.AddrOf(netip.MustParseAddr("255.255.255.255"))
	allDHCPAgents = conntrack.AddrOf(netip.MustParseAddr("ff02::1:2"))

	// The first bytes of a message: BOOTREQUEST or BOOTREPLY, for Ethernet addresses.
	bootpStart = [2][]byte{conntrack.Out: {1, 1, 6}, conntrack.In: {2, 1, 6}}
	// The types of DHCPv6 that a client sends, and that it receives.
	dhcpv6Types = [2][]byte{conntrack.Out: {1, 3, 4, 5, 6, 8, 9, 11}, conntrack.In: {2, 7, 10}}
)

// Places in a message of DHCP, and its options.
const (
	atTransaction = 4
	atOptions     = 240

	optionPad    = 0
	optionServer = 54
	optionEnd    = 255
)

// unicastsPerMinute bounds what a guest can exchange with a distant host that poses as its server.
const unicastsPerMinute = 60

func hasDHCPPorts(k *conntrack.Tuple) bool {
	return !k.IPv6 && k.Protocol == packet.ProtocolUDP && k.LocalPort == 68 && k.RemotePort == 67
}

func hasDHCPv6Ports(k *conntrack.Tuple) bool {
	return k.IPv6 && k.Protocol == packet.ProtocolUDP && k.LocalPort == 546 && k.RemotePort == 547
}

// isDHCPv6Client reports whether a packet is from or to the guest's DHCPv6 client. Its destination keeps it on the link.
func isDHCPv6Client(p *packet.Packet, h *conntrack.Headers) bool {
	const headerSize = 4
	at := h.At + packet.UDPSize
	if !hasDHCPv6Ports(&h.Tuple) || len(p.Head) < at+headerSize || !slices.Contains(dhcpv6Types[h.Direction&1], p.Head[at]) {
		return false
	}
	if h.Direction == conntrack.Out {
		return h.Remote == allDHCPAgents
	}
	return h.Local.IP(true).IsLinkLocalUnicast()
}

// dhcpClient follows the guest's DHCP client, to know its servers. A client that cannot reach its server, as after a
// migration, asks by broadcast before its lease ends.
type dhcpClient struct {
	transactions recent[uint32]
	servers      recent[conntrack.Addr] // with their relays

	minute   time.Duration
	unicasts int // in that minute
}

// exempts reports whether a packet is DHCP between the guest and either the whole link or one of its servers.
func (c *dhcpClient) exempts(p *packet.Packet, h *conntrack.Headers, now time.Duration) bool {
	at := h.At + packet.UDPSize
	if !hasDHCPPorts(&h.Tuple) || p.Len < at+atOptions || len(p.Head) < at+atTransaction+4 {
		return false
	}
	message := p.Head[at:]
	if !bytes.HasPrefix(message, bootpStart[h.Direction&1]) {
		return false
	}
	transaction := binary.BigEndian.Uint32(message[atTransaction:])
	isAnswer := h.Direction == conntrack.In && c.transactions.has(transaction)
	isBroadcast := h.Source(h.Direction^1) == everyHost
	if !isBroadcast && !((isAnswer || c.servers.has(h.Remote)) && c.allowsUnicast(now)) {
		return false
	}
	if h.Direction == conntrack.Out {
		c.transactions.add(transaction)
	} else if isAnswer {
		c.servers.add(h.Remote)
		if server, ok := serverIdentifier(p, at+atOptions); ok {
			c.servers.add(server)
		}
	}
	return true
}

func (c *dhcpClient) allowsUnicast(now time.Duration) bool {
	if minute := now / time.Minute; minute != c.minute {
		c.minute, c.unicasts = minute, 0
	}
	c.unicasts++
	return c.unicasts <= unicastsPerMinute
}

// serverIdentifier returns the address at which a client renews its lease. at is where the options begin in the packet.
func serverIdentifier(p *packet.Packet, at int) (server conntrack.Addr, ok bool) {
	var room [640]byte // a client need not accept a message of more than 576 bytes
	frame := p.CopyTo(room[:])
	for options := frame[min(at, len(frame)):]; len(options) >= 2 && options[0] != optionEnd; {
		size := 2 + int(options[1])
		switch {
		case options[0] == optionPad:
			size = 1
		case size > len(options):
			return server, false
		case options[0] == optionServer && size == 6:
			return conntrack.AddrOf(netip.AddrFrom4([4]byte(options[2:]))), true
		}
		options = options[size:]
	}
	return server, false
}

// recent is a set of the last few values that were added.
type recent[T comparable] struct {
	values [4]T
	added  int
}

func (r *recent[T]) has(v T) bool { return slices.Contains(r.values[:min(r.added, len(r.values))], v) }

func (r *recent[T]) add(v T) {
	if !r.has(v) {
		r.values[r.added%len(r.values)] = v
		r.added++
	}
}

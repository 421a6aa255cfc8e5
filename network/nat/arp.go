package nat

import (
	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	arpSize              = 28
	arpRequest, arpReply = 1, 2
	ethernetAndIPv4      = 0x0001_0800_06_04
)

// arp is a message of ARP, without the target's MAC address.
type arp struct {
	operation      uint16
	mac            ether.MAC // of the sender
	sender, target addr
}

func (pc *packetContext) readARP() (m arp, ok bool) {
	b := pc.packet.Head[atIP:]
	if len(b) < arpSize || be.Uint64(b)>>16 != ethernetAndIPv4 {
		return m, false
	}
	m = arp{be.Uint16(b[6:]), ether.MAC(b[8:]), addrAt(b[14:]), addrAt(b[24:])}
	return m, !m.mac.IsGroup()
}

// sendARP sets an ARP message as the context's reply.
func (pc *packetContext) sendARP(l *link, to ether.MAC, m arp) {
	b := pc.beginReply(l, to, packet.TypeARP, atIP+arpSize)
	be.PutUint64(b, ethernetAndIPv4<<16|uint64(m.operation))
	copy(b[8:], m.mac[:])
	be.PutUint32(b[14:], uint32(m.sender))
	if m.operation == arpReply {
		copy(b[18:], to[:])
	}
	be.PutUint32(b[24:], uint32(m.target))
}

// ask broadcasts an ARP request for an address.
func (pc *packetContext) ask(l *link, sender, target addr) {
	pc.sendARP(l, ether.Broadcast, arp{arpRequest, l.mac, sender, target})
}

package nat

import (
	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/packet"
)

// icmpError is the type and the code of a message.
type icmpError uint16

const (
	netUnreachable      icmpError = 3 << 8
	protocolUnreachable icmpError = 3<<8 | 2
	portUnreachable     icmpError = 3<<8 | 3
	fragmentationNeeded icmpError = 3<<8 | 4
	prohibited          icmpError = 3<<8 | 13
	timeExceeded        icmpError = 11 << 8

	icmpSize  = 8
	quoteSize = 64
)

// A returnPath leads back to a packet's sender, for an ICMP error. The zero value leads nowhere.
type returnPath struct {
	link    *link
	router  addr // the source of the error
	limiter *limiter
}

// beginReply starts a reply frame of the given size, and returns the part behind its Ethernet header.
func (pc *packetContext) beginReply(l *link, to ether.MAC, etherType uint16, size int) []byte {
	const minFrame = 60
	pc.replyTo, pc.reply = l, pc.room[:max(size, minFrame)]
	clear(pc.reply)
	copy(pc.reply, to[:])
	copy(pc.reply[6:], l.mac[:])
	be.PutUint16(pc.reply[12:], etherType)
	return pc.reply[atIP:size]
}

// refuse answers the packet, which is not translated yet, with an ICMP error.
func (pc *packetContext) refuse(s returnPath, e icmpError, mtu int) {
	if k := pc.headers.Kind; k == conntrack.Error || k == conntrack.Untracked || k == conntrack.LaterFragment {
		return
	}
	if s.link == nil || !s.limiter.allows(pc.now) {
		return
	}
	head := pc.packet.Head
	quote := head[atIP:min(len(head), atIP+quoteSize)]
	ip := pc.beginReply(s.link, pc.packet.Source(), packet.TypeIPv4, atTransport+icmpSize+len(quote))
	ip[0], ip[8], ip[9] = 0x45, 64, conntrack.ProtocolICMP
	be.PutUint16(ip[2:], uint16(len(ip)))
	be.PutUint32(ip[12:], uint32(s.router))
	copy(ip[16:20], head[atSource:])
	setChecksum(ip[:packet.IPv4Size], 10)
	icmp := ip[packet.IPv4Size:]
	be.PutUint16(icmp, uint16(e))
	be.PutUint16(icmp[6:], uint16(mtu))
	copy(icmp[icmpSize:], quote)
	setChecksum(icmp, 2)
}

// checkHop refuses a packet whose TTL has run out, or that is too large for the next link and must not be fragmented.
func (pc *packetContext) checkHop(s returnPath, to *link) Drop {
	if pc.headers.HopLimit <= 1 {
		pc.refuse(s, timeExceeded, 0)
		return Expired
	}
	if pc.packet.Largest() > to.mtu && be.Uint16(pc.packet.Head[atFragment:])&dontFragment != 0 {
		pc.refuse(s, fragmentationNeeded, to.mtu)
		return TooLarge
	}
	return passed
}

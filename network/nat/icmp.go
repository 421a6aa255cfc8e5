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

// sender is where a packet came from, for an error about it.
type sender struct {
	link    *link
	router  addr // the source of the error
	limiter *limiter
}

// beginReply starts a frame of some size in the work's room.
func (w *work) beginReply(l *link, to ether.MAC, etherType uint16, size int) []byte {
	const minFrame = 60
	w.replyTo, w.reply = l, w.room[:max(size, minFrame)]
	clear(w.reply)
	copy(w.reply, to[:])
	copy(w.reply[6:], l.mac[:])
	be.PutUint16(w.reply[12:], etherType)
	return w.reply[atIP:size]
}

// refuse answers the packet, which is not translated yet, with an ICMP error.
func (w *work) refuse(s sender, e icmpError, mtu int) {
	if k := w.headers.Kind; k == conntrack.Error || k == conntrack.Untracked || k == conntrack.LaterFragment || !s.limiter.allows(w.now) {
		return
	}
	head := w.packet.Head
	quote := head[atIP:min(len(head), atIP+quoteSize)]
	ip := w.beginReply(s.link, w.packet.Source(), packet.TypeIPv4, atTransport+icmpSize+len(quote))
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

// checkHop refuses a packet that its TTL or its size keeps from a link.
func (w *work) checkHop(s sender, to *link) Drop {
	if w.headers.HopLimit <= 1 {
		w.refuse(s, timeExceeded, 0)
		return Expired
	}
	if w.packet.Largest() > to.mtu && be.Uint16(w.packet.Head[atFragment:])&dontFragment != 0 {
		w.refuse(s, fragmentationNeeded, to.mtu)
		return TooLarge
	}
	return passed
}

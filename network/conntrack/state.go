package conntrack

import (
	"time"

	"ringo/network/packet"
)

// status records what has been seen of a connection. Its bits are part of an exported record, so they never change.
type status uint8

const (
	seenReply status = 1 << iota // a packet has passed in the reply direction
	assured                      // TCP: the handshake is complete; others: packets still flow after the first exchange
	finOut
	finIn
	wasReset
	blocked
	pickedUp // TCP: the table has missed the handshake, so Original is only the direction of the first packet that it saw
)

// A state follows from an entry's status. It decides how long an idle entry is kept, and whether it may be evicted.
type state uint8

const (
	free state = iota
	// Ended connections. A new entry evicts them first.
	reset
	closed
	// A new entry evicts these if no connection has ended.
	fragment
	answered // one exchange of datagrams, such as a DNS query
	denied
	// The same holds for these, which wait for an answer.
	unanswered
	opening
	// These are never evicted.
	stream // datagrams in both directions, or half-closed TCP
	established
	states

	firstPending = unanswered
	firstKept    = stream
)

// timeouts are in seconds.
var timeouts = [states]int32{
	reset: 10, closed: 120, fragment: 5, answered: 30, denied: 600, unanswered: 30, opening: 120, stream: 300, established: 5 * 24 * 3600,
}

func seconds(now time.Duration) int32 { return int32(now / time.Second) }

func (s status) state(protocol uint8) state {
	tcp := protocol == packet.ProtocolTCP
	switch {
	case s&blocked != 0:
		return denied
	case s&wasReset != 0:
		return reset
	case s&(finOut|finIn) == finOut|finIn:
		return closed
	case tcp && s&(seenReply|assured) != seenReply|assured:
		return opening
	case tcp && s&(finOut|finIn) == 0:
		return established
	case s&seenReply == 0:
		return unanswered
	case s&assured == 0:
		return answered
	}
	return stream
}

// Update records that a packet of a connection has been passed on.
func (t *Table) Update(id ID, h *Headers, now time.Duration) {
	c, at := &t.conns[id], seconds(now)
	next := c.state
	switch {
	case c.state == established && h.Kind == Data:
		// The common case: data on an established TCP connection.
		c.acks[h.Direction&1] = h.Ack
	case h.Protocol != packet.ProtocolTCP && (c.state == stream || c.state == answered && at == c.seen):
		// Another datagram of a stream, or of the same exchange, changes nothing but the time.
	default:
		c.advance(h, at)
		next = c.status.state(h.Protocol)
		if next >= firstKept && c.state < firstKept && t.exceeds(c.share) {
			next = c.state // it was admitted when its share had room, and stays evictable until that has room again
		}
	}
	if next != c.state || at != c.seen {
		t.move(id, next, at)
	}
}

// advance updates the status of a connection with a packet that has been passed on.
func (c *Conn) advance(h *Headers, now int32) {
	c.status &^= blocked
	if h.Protocol == packet.ProtocolTCP {
		c.advanceTCP(h)
	} else {
		c.advanceDatagrams(h, now)
	}
}

// advanceDatagrams follows UDP, ICMP queries, and all other protocols that have no handshake.
func (c *Conn) advanceDatagrams(h *Headers, now int32) {
	switch {
	case c.status&seenReply != 0 && now != c.seen:
		// Packets in a later second than the reply make it a stream, which is never evicted. More packets in
		// the same second do not: a resolver sends its queries for A and AAAA from one port.
		c.status |= assured
	case h.Direction != c.Original:
		c.status |= seenReply
	}
}

// advanceTCP follows the handshake and the end of a TCP connection.
func (c *Conn) advanceTCP(h *Headers) {
	isReply := h.Direction != c.Original
	isAssured := c.status&assured != 0
	switch {
	case h.Flags&RST != 0:
		if c.mayEnd(h) {
			c.status |= wasReset
		}
		return

	case h.Kind == Opening:
		// A SYN proves nothing. It is a retransmission, or comes from a side that has lost the connection.
		return

	case isReply && h.Flags&SYN != 0 && c.state < firstKept:
		// The SYN-ACK of the handshake. If the entry was picked up in mid-stream, that was a mistake, and it
		// has to complete the handshake like any other.
		c.status |= seenReply
		c.status &^= assured
		c.acks[c.Original&1] = h.Seq

	case isReply && !isAssured:
		// Another reply during the handshake. The original side has to acknowledge the latest one.
		c.status |= seenReply
		c.acks[c.Original&1] = h.Seq

	case isReply:
		// For an entry that was picked up in mid-stream, this shows that both sides take part.
		c.status |= seenReply

	case !isAssured && !c.acknowledges(h):
		// The sender has not seen the reply, so its address may be forged.
		return

	case !isAssured:
		// The ACK that completes the handshake.
		c.status |= assured
	}
	if h.Flags&FIN != 0 && c.mayEnd(h) {
		c.status |= finOut << h.Direction
	}
	c.acks[h.Direction&1] = h.Ack
}

// mayEnd reports whether an RST or a FIN counts. For an entry that could be evicted anyway it always does. To end a
// protected entry, its sequence number must be plausible.
func (c *Conn) mayEnd(h *Headers) bool { return c.state < firstKept || c.expects(h) }

// acknowledges reports whether a segment in the original direction acknowledges the last reply. A sender with a forged
// address has not seen that reply, and must not be able to create an entry that is never evicted.
func (c *Conn) acknowledges(h *Headers) bool {
	const near = 1 << 14
	return c.status&seenReply != 0 && h.Ack-c.acks[c.Original&1]+near <= 2*near
}

// expects reports whether a segment's sequence number may lie in its receiver's window. An attacker who cannot see the
// connection rarely guesses such a number.
func (c *Conn) expects(h *Headers) bool {
	const behind, ahead = 1 << 16, 1 << 24
	return h.Seq-c.acks[h.Direction&1^1]+behind < behind+ahead
}

// Block marks a connection whose packet was dropped. The entry stays for as long as packets arrive, so that they are
// not taken for a new connection in the other direction. It may be evicted, though. Update lifts the block.
func (t *Table) Block(id ID, now time.Duration) {
	t.conns[id].status |= blocked
	t.move(id, denied, seconds(now))
}

// Ended reports whether a connection was closed, reset or blocked. An opening packet with its tuple then starts a new
// connection.
func (c *Conn) Ended() bool { return c.state == reset || c.state == closed || c.state == denied }

// IsPickedUp reports whether the table has missed the handshake of a TCP connection.
func (c *Conn) IsPickedUp() bool { return c.status&pickedUp != 0 }

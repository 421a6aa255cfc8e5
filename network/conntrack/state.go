package conntrack

import (
	"time"

	"ringo/network/packet"
)

// progress is what has been seen of a connection.
type progress uint8

const (
	replied   progress = 1 << iota // the other side has sent a packet
	confirmed                      // the opening side has acknowledged that, or datagrams have followed later
	finOut
	finIn
	wasReset
	blocked
)

// state decides how long a silent entry is kept, and whether it may be evicted.
type state uint8

const (
	free state = iota
	// Spare entries, which any new one may evict, in this order.
	reset
	closed
	fragment
	answered // one exchange of datagrams, such as a DNS query
	denied
	// Pending entries, which a new one may evict if its source is within its share.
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

func (p progress) state(protocol uint8) state {
	tcp := protocol == packet.ProtocolTCP
	switch {
	case p&blocked != 0:
		return denied
	case p&wasReset != 0:
		return reset
	case p&(finOut|finIn) == finOut|finIn:
		return closed
	case tcp && p&(replied|confirmed) != replied|confirmed:
		return opening
	case tcp && p&(finOut|finIn) == 0:
		return established
	case p&replied == 0:
		return unanswered
	case p&confirmed == 0:
		return answered
	}
	return stream
}

// Update follows a packet of a connection that is passed on.
func (t *Table) Update(id ID, h *Headers, now time.Duration) {
	c, at := &t.conns[id], seconds(now)
	next := c.state
	switch {
	case c.state == established && h.Kind == Data:
		c.acks[h.Direction&1] = h.Ack
	case h.Protocol != packet.ProtocolTCP && (c.state == stream || c.state == answered && at == c.seen):
	default:
		c.advance(h, at)
		next = c.progress.state(h.Protocol)
	}
	if next != c.state || at != c.seen {
		t.move(id, next, at)
	}
}

// advance notes a packet in progress.
func (c *Conn) advance(h *Headers, now int32) {
	c.progress &^= blocked
	switch forward := h.Direction == c.Direction; {
	case h.Flags&RST != 0:
		if c.state < firstKept || c.expects(h) {
			c.progress |= wasReset
		}
		return
	case h.Kind == Opening && h.Protocol == packet.ProtocolTCP: // repeated, or from a side that has lost the connection
		return
	case h.Protocol != packet.ProtocolTCP:
		if c.progress&replied != 0 && now != c.seen { // queries for A and AAAA are no stream
			c.progress |= confirmed
		} else if !forward {
			c.progress |= replied
		}
	case !forward:
		c.progress |= replied
		if h.Flags&SYN != 0 && c.state < firstKept { // it was not picked up after all
			c.progress &^= confirmed
		}
		if c.progress&confirmed == 0 {
			c.acks[c.Direction&1] = h.Seq
		}
	case c.progress&confirmed == 0:
		if !c.acknowledges(h) {
			return
		}
		c.progress |= confirmed
	}
	if h.Flags&FIN != 0 && (c.state < firstKept || c.expects(h)) {
		c.progress |= finOut << h.Direction
	}
	c.acks[h.Direction&1] = h.Ack
}

// acknowledges reports whether a segment of the opening side follows from the last reply. One with a forged
// source does not, and must not make an entry that is never evicted.
func (c *Conn) acknowledges(h *Headers) bool {
	const near = 1 << 14
	return c.progress&replied != 0 && h.Ack-c.acks[c.Direction&1]+near <= 2*near
}

// expects reports whether a segment may be in its receiver's window, so that a blind attacker
// rarely ends the entry.
func (c *Conn) expects(h *Headers) bool {
	const behind, ahead = 1 << 16, 1 << 24
	return h.Seq-c.acks[h.Direction&1^1]+behind < behind+ahead
}

// Block marks a connection whose packet is dropped. Its entry stays while packets come, so that it is not
// taken for a new connection in the other direction, but it may be evicted. Update ends that.
func (t *Table) Block(id ID, now time.Duration) {
	t.conns[id].progress |= blocked
	t.move(id, denied, seconds(now))
}

// Ended reports whether a connection was closed, reset or blocked, so that an opening packet with its key
// starts another one.
func (c *Conn) Ended() bool { return c.state == reset || c.state == closed || c.state == denied }

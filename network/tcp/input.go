package tcp

import (
	"time"

	"ringo/network/ether"
	"ringo/network/packet"
)

// challengeInterval limits the answers to segments without data that are not acceptable, so that two
// ends that disagree do not keep each other busy.
const challengeInterval = 100 * time.Millisecond

// timestamps is the state of RFC 7323's option.
type timestamps struct {
	on     bool
	offset uint32 // of our clock, which ticks in 2²⁰ ns
	recent uint32 // of the peer's
	echo   uint32 // of ours, in the segment that brought recent
}

func (t *timestamps) at(now time.Duration) uint32 { return t.offset + uint32(now>>20) }

// input processes the first frame, already parsed in s, and the following frames of the same connection. It answers
// them all at once, and returns their number.
func (c *Conn) input(s *segment, frames []ether.Frame) (n int) {
	c.mu.Lock()
	defer c.leave(nil)
	h := c.host
	now, nxt := h.now(), c.rcv.nxt
	for {
		n++
		if s.intact(&frames[n-1]) && s.parse() {
			c.segment(s, now)
		} else {
			h.counts.malformed.Add(1)
		}
		if n == len(frames) || !h.open(s, &frames[n]) || s.protocol != packet.ProtocolTCP || !s.equal(&c.key) {
			break
		}
	}
	if c.rcv.nxt != nxt {
		c.received(now)
	}
	c.flush(now)
	return n
}

// segment follows RFC 9293, section 3.10.7.
func (c *Conn) segment(s *segment, now time.Duration) {
	r := &c.rcv
	at := offsetOf(s.seq, r.base, r.nxt)
	end := at + s.span()
	if c.state != established || s.flags&(flagSYN|flagRST|flagACK) != flagACK {
		if !c.control(s, at, now) {
			return
		}
	}
	ack := offsetOf(s.ack, c.snd.base, c.snd.una)
	stamped := s.stamped && c.stamps.on
	switch {
	case ack > c.snd.nxt || ack < c.snd.una-c.snd.maxWindow:
		c.challenge(now)
		return
	case end < r.expected() || at > r.edge()+1 || stamped && int32(s.tsVal-c.stamps.recent) < 0:
		if end == at {
			c.challenge(now) // such as a keep-alive or a window probe
		} else {
			c.unwanted(at, end, now)
		}
		return
	}
	c.timer.heard = now
	if stamped && at <= r.acknowledged {
		c.stamps.recent, c.stamps.echo = s.tsVal, s.tsEcr
	}
	if c.snd.acknowledge(s, at, ack, now) {
		c.acknowledged(now)
	}
	switch {
	case end == at:
	case end == r.expected() || r.fin:
		c.unwanted(at, end, now)
	case c.closed && s.length > 0:
		c.abort(errAborted)
	case r.receive(s, at):
		c.readable.Broadcast()
		c.finished(now)
	default:
		r.pushed = s.flags&flagPSH != 0 && int64(s.length)%c.snd.mss != 0
	}
}

// control handles segments outside the data transfer, and reports whether to go on with them.
func (c *Conn) control(s *segment, at int64, now time.Duration) bool {
	r := &c.rcv
	switch {
	case c.state == ended:
	case c.state == connecting:
		c.answered(s, now)
	case s.flags&flagRST != 0:
		if c.state == timeWait { // RFC 1337
			break
		}
		if at == r.expected() {
			c.end(ErrReset)
		} else if at >= r.nxt && at <= r.edge() {
			c.challenge(now)
		}
	case s.flags&flagSYN == 0:
		return s.flags&flagACK != 0
	case c.state == timeWait && s.flags&flagACK == 0:
		c.end(nil) // the peer has reused its port, and will send the SYN again
	default:
		c.challenge(now)
	}
	return false
}

func (c *Conn) challenge(now time.Duration) {
	if now >= c.timer.nextChallenge {
		c.timer.nextChallenge = now + challengeInterval
		c.rcv.acks = max(c.rcv.acks, 1)
	}
}

// unwanted answers data that is old or outside the window. A peer that sends data twice may not
// have got our acknowledgements.
func (c *Conn) unwanted(at, end int64, now time.Duration) {
	c.rcv.acks = max(c.rcv.acks, 1)
	if end <= c.rcv.expected() {
		c.rcv.duplicate = extent{at, end}
		c.refreshNextHop(now)
	}
}

// received is called when the segments of one call have brought data in order. More than one segment
// is acknowledged at once, unless it ends a short message: then the peer waits for our next request, not
// for the acknowledgement that this carries.
func (c *Conn) received(now time.Duration) {
	r := &c.rcv
	if n := r.nxt - r.acknowledged; n > c.snd.mss && (n > shortMessage || !r.pushed) {
		r.acks = max(r.acks, 1)
	} else {
		r.ackAt = min(r.ackAt, now+ackDelay)
	}
	c.growReceiveBuffer(now)
	c.readable.Broadcast()
}

// acknowledged is called when the peer has acknowledged more.
func (c *Conn) acknowledged(now time.Duration) {
	if c.snd.una > c.snd.end {
		c.finished(now)
	} else if c.writing && c.room() >= c.snd.buffer.size/4 {
		c.writable.Broadcast()
	}
}

// finished is called when a FIN has arrived, or ours was acknowledged.
func (c *Conn) finished(now time.Duration) {
	if c.rcv.fin && c.snd.una > c.snd.end {
		if c.closedFirst {
			c.state, c.timer.expires = timeWait, now+lingerTime
		} else {
			c.end(nil)
		}
	}
	if c.closed {
		c.orphan(now)
	}
}

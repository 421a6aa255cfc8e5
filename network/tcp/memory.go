package tcp

import (
	"time"

	"ringo/memory/budget"
)

const (
	// The sizes that buffers begin with, and the largest, which fills 10 Gbit/s at 6 ms.
	sendBuffer, receiveBuffer = 64 << 10, 128 << 10
	maxBuffer                 = 8 << 20
	// connBytes is a connection without buffers.
	connBytes = 4 << 10
	// dialedBytes are what a connection that the node itself wants may have regardless of the budget.
	dialedBytes = connBytes + 2<<20
	// Buffers that were not needed for shrinkInterval go back to their first size.
	shrinkInterval = time.Minute
	// A closed connection may go on sending for orphanTime, or for orphanGrace if the budget refuses.
	orphanTime, orphanGrace = 5 * time.Minute, time.Second
)

// charge is a connection's memory on the accounts, and what decides the sizes of its buffers.
type charge struct {
	account, shared *budget.Account
	allowance       int64 // is forced on account; the rest is taken from shared
	forced, taken   int64
	accepted        bool

	// The receive window ended at mark at the time markAt. fastest is the least time that the peer has
	// needed to get beyond such a mark, which is at least a round trip.
	mark            int64
	markAt, fastest time.Duration
	trend           trend

	// At shrunkAt, so much had been read and written.
	shrunkAt      time.Duration
	read, written int64
}

func newCharge(c *Config, accepted bool) charge {
	if accepted {
		return charge{account: c.Account, shared: c.Accepted, allowance: connBytes + sendBuffer + receiveBuffer, accepted: true, fastest: time.Second}
	}
	return charge{account: c.Account, shared: c.Dialed, allowance: dialedBytes, fastest: time.Second}
}

// set charges so many bytes in all; false if the budget refuses.
func (h *charge) set(n int64) bool {
	forced := min(n, h.allowance)
	if more := n - forced - h.taken; more < 0 {
		h.shared.Give(uint64(-more))
	} else if more > 0 && !h.shared.Take(uint64(more)) {
		return false
	}
	if forced > h.forced {
		h.account.Force(uint64(forced - h.forced))
	} else {
		h.account.Give(uint64(h.forced - forced))
	}
	h.forced, h.taken = forced, n-forced
	return true
}

// pay charges the buffers and so many bytes more.
func (c *Conn) pay(more int64) bool {
	return c.charge.set(connBytes + c.snd.buffer.size + c.rcv.buffer.size + more)
}

// growSendBuffer doubles a buffer that holds less than twice what may be in flight.
func (c *Conn) growSendBuffer() {
	s := &c.snd
	if size := s.buffer.size; size < min(2*min(s.cubic.window, s.maxWindow), maxBuffer) && c.pay(size) {
		s.buffer.resize(2*size, s.una, s.end)
	}
}

// growReceiveBuffer doubles a buffer that limits the peer: it fills the window about as fast as it ever
// has, and the user keeps up.
func (c *Conn) growReceiveBuffer(now time.Duration) {
	h, r := &c.charge, &c.rcv
	if r.nxt <= h.mark {
		return
	}
	if h.mark != 0 {
		took, size := now-h.markAt, r.buffer.size
		h.fastest = min(h.fastest, took)
		echoed := took // without timestamps any window may be the limit
		if c.stamps.on {
			echoed = time.Duration(c.stamps.at(now)-c.stamps.echo) << 20
		}
		if h.trend.add(took, echoed) {
			h.fastest = took
		}
		if took <= h.fastest+h.fastest/2 && r.nxt-r.read <= size/2 && size < min(int64(0xFFFF)<<r.scale, maxBuffer) && c.pay(size) {
			r.buffer.resize(2*size, r.read, r.highest())
		}
	}
	h.mark, h.markAt = r.edge(), now
}

// trend notices that the round trip has grown since the fastest window.
type trend struct {
	windows      int64
	took, echoed time.Duration // in all
	// doubled is what a window takes after the last rise, if the larger buffer has only lengthened a queue
	// that the connection itself fills. That is no reason for the next.
	doubled time.Duration
}

// add takes the time of a window and a round trip by timestamps, whose coarse clock averages out over a
// period. It reports whether that ends a period in which the window was the limit, and slower than before.
func (t *trend) add(took, echoed time.Duration) (risen bool) {
	const period, leastWindows = 100 * time.Millisecond, 8
	t.windows, t.took, t.echoed = t.windows+1, t.took+took, t.echoed+min(echoed, 2*took+time.Millisecond)
	if t.took < period || t.windows < leastWindows {
		return false
	}
	mean := t.took / time.Duration(t.windows)
	if risen = t.took <= t.echoed*3/2 && mean > t.doubled*3/2; risen {
		t.doubled = 2 * min(mean, took)
	}
	*t = trend{doubled: t.doubled}
	return risen
}

// shrinkBuffers frees a buffer that is empty, and has not been filled once in the last interval. That
// takes back a part of the window, which RFC 9293 lets a receiver do.
func (c *Conn) shrinkBuffers(now time.Duration) {
	h, s, r := &c.charge, &c.snd, &c.rcv
	if now < h.shrunkAt+shrinkInterval || c.closed || c.out.busy {
		return
	}
	if s.una >= s.end && s.end-h.written < s.buffer.size {
		s.buffer = ring{size: sendBuffer}
	}
	if r.read == r.highest() && r.read-h.read < r.buffer.size {
		r.buffer = ring{size: receiveBuffer}
		h.mark = 0
		h.fastest = time.Second
		h.trend = trend{}
		if r.advertised > r.edge() {
			r.acks = max(r.acks, 1) // or the peer's next burst is lost
		}
	}
	h.shrunkAt, h.read, h.written = now, r.read, s.end
	c.pay(0)
}

// orphan frees what a closed connection no longer needs, and limits its life. Nobody bounds the number
// of those that were accepted, so they come out of the budget.
func (c *Conn) orphan(now time.Duration) {
	life := orphanTime
	c.rcv.buffer.bytes, c.rcv.ahead = nil, nil
	if c.snd.una > c.snd.end || c.state == ended {
		c.snd.buffer, life = ring{}, lingerTime
	}
	if c.state == ended {
		c.charge.set(0)
		return
	}
	if c.charge.accepted {
		c.charge.allowance = 0
	}
	if !c.charge.set(connBytes + c.snd.buffer.size) {
		life = orphanGrace
	}
	c.timer.expires = min(c.timer.expires, now+life)
}

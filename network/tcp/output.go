package tcp

import (
	"context"
	"time"

	"ringo/network/ether"
)

const (
	// batchFrames are given to the link at once.
	batchFrames = 6
	// refreshInterval limits how often a connection in trouble asks for its next hop.
	refreshInterval = 100 * time.Millisecond
)

// output makes a connection's frames. One goroutine at a time sends, so they leave in order; others
// leave to it what they have made due.
type output struct {
	template
	busy bool  // a goroutine is sending,
	from int64 // data from this offset on

	syn, probe, reset bool   // are due
	resetSeq          uint32 // while connecting

	refreshing bool
	refreshAt  time.Duration

	n      int
	frames [batchFrames]ether.Frame
	memory [batchFrames]outgoing
}

// flush sends what is due, and sets the timer. It releases the lock meanwhile.
func (c *Conn) flush(now time.Duration) {
	o := &c.out
	if o.busy {
		return
	}
	for c.gather(now); o.n > 0; c.gather(now) {
		c.transmit()
		if c.writing && o.from != c.snd.una {
			c.writable.Broadcast()
		}
		now = c.host.now()
	}
	if c.state != ended {
		c.arm(now)
	}
}

func (c *Conn) transmit() {
	o := &c.out
	o.busy, o.from = true, c.snd.una
	defer func() {
		o.busy = false
		if c.closed {
			c.writable.Broadcast()
		}
	}()
	c.sendUnlocked(o.frames[:o.n])
}

func (c *Conn) sendUnlocked(frames []ether.Frame) {
	c.mu.Unlock()
	defer c.mu.Lock()
	c.host.config.Link.Send(frames) // what finds no room is lost, as further on
}

// gather fills the batch.
func (c *Conn) gather(now time.Duration) {
	o, s, r := &c.out, &c.snd, &c.rcv
	o.n = 0
	if c.state == connecting {
		c.gatherHandshake(now)
		return
	}
	if o.reset {
		o.reset = false
		c.put(flagRST|flagACK, extent{s.nxt, s.nxt}, now)
	}
	if c.err != nil {
		return
	}
	if o.probe {
		o.probe = false
		c.put(flagACK, extent{s.una - 1, s.una - 1}, now) // old, so the peer answers
	}
	if len(r.ahead) > 0 || r.duplicate != (extent{}) { // data carries no SACK, and counts as no duplicate
		for ; r.acks > 0; r.acks-- {
			c.put(flagACK, extent{s.nxt, s.nxt}, now)
		}
	}
	for o.n < batchFrames {
		e, again := s.next(now)
		if e.from == e.to {
			break
		}
		if again {
			c.host.counts.retransmitted.Add(uint64(e.to - e.from))
		}
		c.put(flagACK, e, now)
		r.acks = 0
	}
	if r.acks > 0 {
		r.acks = 0
		c.put(flagACK, extent{s.nxt, s.nxt}, now)
	}
}

// put adds a frame with a part of the sequence space, which may be empty.
func (c *Conn) put(flags uint8, e extent, now time.Duration) {
	o, s, r := &c.out, &c.snd, &c.rcv
	empty := e.from == e.to
	switch {
	case empty && e.from > s.edge && flags&flagRST == 0: // a peer ignores what is beyond a window that it has shrunk
		e = extent{max(s.edge, s.una), max(s.edge, s.una)}
	case empty:
	case e.to > s.end:
		flags, e.to = flags|flagFIN, s.end
	case e.to == s.end:
		flags |= flagPSH
	}
	m := &o.memory[o.n]
	head := o.begin(m, flags, s.base+uint32(e.from), r.base+uint32(r.expected()), r.advertise())
	if c.stamps.on {
		head = appendTimestamps(head, c.stamps.at(now), c.stamps.recent)
	}
	if empty {
		head = r.appendSACK(head)
	}
	a, b := s.buffer.view(e.from, e.to)
	o.finish(&o.frames[o.n], m, head, a, b, s.mss)
	o.n++
}

// refreshNextHop asks where frames go, since the peer's address may have moved to another NIC, or the
// route to another router.
func (c *Conn) refreshNextHop(now time.Duration) {
	o := &c.out
	if o.refreshing || now < o.refreshAt {
		return
	}
	o.refreshing, o.refreshAt = true, now+refreshInterval
	go func() {
		local, remote := c.key.ends()
		mac, err := c.host.config.Router.NextHop(context.Background(), local.Addr(), remote.Addr())
		c.do(func(now time.Duration) {
			o.refreshing = false
			if err != nil || mac == ether.MAC(o.bytes[:]) {
				return
			}
			copy(o.bytes[:], mac[:])
			c.rcv.acks = 1
			if c.snd.loss.retries > 0 && c.snd.loss.timeoutAt != never {
				c.snd.loss.timeoutAt = now
			}
		})
	}()
}

package nicio

import (
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// Card is a NIC in use.
type Card struct {
	hw       Hardware
	mac      ether.MAC
	features ether.Features
	in       []*receiveQueue
	out      []*sendQueue

	up      atomic.Bool
	speed   atomic.Int64
	looking sync.Mutex // held from reading the link to telling of it
	changed atomic.Pointer[func()]
	resets  atomic.Uint32
	closing sync.Once
	closed  chan struct{}

	watching, serving sync.WaitGroup
}

var (
	_ ether.Link       = (*Card)(nil)
	_ ether.Multiqueue = (*Card)(nil)
)

// New takes a card into use that is at work. It has 1 to MaxQueues queues.
func New(hw Hardware, queues []Queue, mac ether.MAC, features ether.Features) *Card {
	c := &Card{hw: hw, mac: mac, features: features, closed: make(chan struct{})}
	for _, q := range queues {
		c.in = append(c.in, &receiveQueue{ring: q.Receiver})
		c.out = append(c.out, &sendQueue{ring: q.Sender})
	}
	c.look()
	for i, q := range queues {
		c.serving.Go(func() { c.serve(q.Receiver, c.in[i]) })
	}
	c.serving.Go(func() { hw.AttendLink(c.look) })
	c.watching.Go(c.watch)
	return c
}

// MAC is the card's own address.
func (c *Card) MAC() ether.MAC { return c.mac }

// Features is what the card takes.
func (c *Card) Features() ether.Features { return c.features }

// Resets is how often the card was reset because it did not go on.
func (c *Card) Resets() int { return int(c.resets.Load()) }

// Queues counts the frames of each queue.
func (c *Card) Queues() []ether.QueueStats {
	all := make([]ether.QueueStats, len(c.in))
	for i := range all {
		all[i] = ether.QueueStats{Sent: c.out[i].frames.Load(), Received: c.in[i].frames.Load()}
	}
	return all
}

// Up reports whether the other end of the wire is there.
func (c *Card) Up() bool { return c.up.Load() }

// Speed implements ether.Rated.
func (c *Card) Speed() int { return int(c.speed.Load()) }

// OnChange says whom to call when that changes.
func (c *Card) OnChange(f func()) { c.changed.Store(&f) }

// look notes whether the link is there. It is called after interrupts and by the clock: of
// two at once, the one who has read last must have the last word.
func (c *Card) look() {
	c.looking.Lock()
	defer c.looking.Unlock()
	up, speed := c.hw.Up(), 0
	if r, ok := c.hw.(ether.Rated); ok && up {
		speed = r.Speed()
	}
	c.speed.Store(int64(speed))
	if c.up.Swap(up) == up {
		return
	}
	if f := c.changed.Load(); f != nil && *f != nil {
		(*f)()
	}
}

// alone calls f while no queue is in use. The receive queues are locked first: who gets
// their frames may send.
func (c *Card) alone(f func()) {
	for _, q := range c.in {
		q.mu.Lock()
		defer q.mu.Unlock()
	}
	for _, q := range c.out {
		q.mu.Lock()
		defer q.mu.Unlock()
	}
	f()
}

// Close ends all use of the card and of memory by the card. It must not be called
// from within a Send or a change that the card reports.
func (c *Card) Close() error {
	c.closing.Do(func() {
		close(c.closed)
		c.watching.Wait() // it may be restarting the card
		c.alone(func() {
			for i := range c.in {
				c.in[i].ring, c.out[i].ring = nil, nil
			}
		})
		c.hw.Silence()
		c.serving.Wait()
		c.up.Store(false)
		c.hw.Free()
	})
	return nil
}

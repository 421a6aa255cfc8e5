package qemunet

import (
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/network/ether"
)

// delayedFrames is how many frames can be on their way to a machine from other sites. More are dropped.
const delayedFrames = 4096

// cable is the way to one machine.
type cable struct {
	lan     *LAN
	machine atomic.Pointer[int] // nil until the machine has sent a frame
	far     chan delayed

	mu   sync.Mutex
	conn net.Conn
	buf  []byte
}

// delayed is a frame from another site, with its length in front.
type delayed struct {
	data []byte
	due  time.Time
}

func (c *cable) pulled() bool {
	machine := c.machine.Load()
	return machine != nil && c.lan.out[*machine].Load()
}

// crossing returns the sites if a frame comes from another site than the machine's, or else nil.
func (c *cable) crossing(frame []byte) *Sites {
	to := c.machine.Load()
	from, ok := sender(frame)
	if to == nil || !ok {
		return nil
	}
	if s := c.lan.sites.Load(); s != nil && s.Of[from] != s.Of[*to] {
		return s
	}
	return nil
}

// Features says that frames must be as on a wire.
func (c *cable) Features() ether.Features { return ether.Features{MTU: 1500} }

// Send writes the frames of this site in one go, and queues the others.
func (c *cable) Send(batch []ether.Frame) int {
	if c.pulled() {
		return len(batch)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = c.buf[:0]
	for i := range batch {
		start := len(c.buf)
		c.buf = binary.BigEndian.AppendUint32(c.buf, uint32(batch[i].Len))
		for _, p := range batch[i].Pieces {
			c.buf = append(c.buf, p...)
		}
		if s := c.crossing(c.buf[start+4:]); s != nil {
			if !s.Cut && len(c.far) < cap(c.far) {
				c.far <- delayed{slices.Clone(c.buf[start:]), time.Now().Add(s.Delay)}
			}
			c.buf = c.buf[:start]
		}
	}
	if len(c.buf) > 0 {
		_, _ = c.conn.Write(c.buf) // frames may be lost on any wire
	}
	return len(batch)
}

// deliver writes the frames from other sites when they are due, until gone is closed.
func (c *cable) deliver(gone <-chan struct{}) {
	for {
		select {
		case f := <-c.far:
			time.Sleep(time.Until(f.due))
			c.mu.Lock()
			_, _ = c.conn.Write(f.data)
			c.mu.Unlock()
		case <-gone:
			return
		}
	}
}

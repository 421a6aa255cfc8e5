package tcp

import (
	"net"
	"sync"
	"time"
)

// waiters wait for one direction of a connection, until their deadline. Users move that on with each
// call, so the timer is set anew only for an earlier one.
type waiters struct {
	sync.Cond
	late     bool
	deadline time.Duration
	timer    *time.Timer
	armed    time.Duration // when it fires
}

func (w *waiters) init(mu *sync.Mutex) { w.L, w.deadline, w.armed = mu, never, never }

func (w *waiters) setDeadline(h *Host, at, now time.Duration) {
	w.deadline, w.late = at, at <= now
	switch {
	case w.late:
		w.Broadcast()
	case at >= w.armed:
	case w.timer != nil:
		w.armed = at
		w.timer.Reset(at - now)
	default:
		w.armed, w.timer = at, time.AfterFunc(at-now, func() {
			w.L.Lock()
			defer w.L.Unlock()
			w.armed = never
			w.setDeadline(h, w.deadline, h.now())
		})
	}
}

func (w *waiters) stop() {
	w.deadline = never
	if w.timer != nil {
		w.timer.Stop()
	}
	w.Broadcast()
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.readable, &c.writable) }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.readable) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.writable) }

func (c *Conn) setDeadline(t time.Time, of ...*waiters) error {
	at, now := never, c.host.now()
	if !t.IsZero() {
		at = now + min(time.Until(t), never-now) // by the wall clock, if t has no other
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return c.failure("set", net.ErrClosed)
	}
	for _, w := range of {
		w.setDeadline(c.host, at, now)
	}
	return nil
}

package disktest

import (
	"net"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// Signals is a Completer that counts the interrupts that a guest's device would send.
type Signals struct {
	mu                   sync.Mutex
	held, shown, signals int
}

// Complete implements block.Completer.
func (s *Signals) Complete(r *block.Request, _ bool) { s.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (s *Signals) CompleteIn(r *block.Request, b *burst.Burst) {
	s.mu.Lock()
	if r.Err == nil {
		s.held++
	}
	s.mu.Unlock()
	if b == nil {
		s.Signal()
	} else {
		b.Defer(s)
	}
}

// Signal implements burst.Signaler.
func (s *Signals) Signal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held > 0 {
		s.held, s.shown, s.signals = 0, s.shown+s.held, s.signals+1
	}
}

// Count returns how many successful requests were signalled, and by how many signals.
func (s *Signals) Count() (requests, signals int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shown, s.signals
}

// Moderated is a connection that delivers what arrives within a millisecond together, as a NIC's interrupt moderation does.
type Moderated struct{ net.Conn }

// Read implements net.Conn.
func (c Moderated) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	defer c.SetReadDeadline(time.Time{})
	for more, late := 0, err; late == nil && n < len(p); n += more {
		more, late = c.Conn.Read(p[n:])
	}
	return n, err
}

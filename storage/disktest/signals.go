package disktest

import (
	"sync"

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

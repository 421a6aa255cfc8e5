package passthrough

import (
	"sync"

	"ringo/devices/pci"
	"ringo/internal/passthrough"
)

// msiVector is the index used for the MSI vector. It follows the MSI-X vectors.
const msiVector = passthrough.MaxVectors

// signals passes a function's interrupts to the guest, or keeps them while that is paused.
type signals struct {
	guest *pci.Function

	mu      sync.Mutex
	held    bool
	pending [msiVector + 1]bool
}

func (s *signals) raise(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deliver(n)
}

func (s *signals) deliver(n int) {
	s.pending[n] = s.held
	switch {
	case s.held:
	case n == msiVector:
		s.guest.SignalMSI()
	default:
		s.guest.Signal(n)
	}
}

func (s *signals) hold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = true
}

func (s *signals) resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = false
	for n, pending := range s.pending {
		if pending {
			s.deliver(n)
		}
	}
}

func (s *signals) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.pending[:])
}

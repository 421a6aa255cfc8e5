package usb

import "sync"

// startup counts the hubs and devices that are being enumerated, until there is none for the
// first time.
type startup struct {
	mu      sync.Mutex
	pending int
	settled func() // nil once it has been called
}

// hold adds one. The function that it returns takes that back, however often it is called.
func (s *startup) hold() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending++
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.pending--
		if s.pending == 0 && s.settled != nil {
			s.settled()
			s.settled = nil
		}
	})
}

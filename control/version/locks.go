package version

import (
	"sync"

	"ringo/internal/oplock"
)

// Locks serializes the changes of each object. The zero value is ready to use.
type Locks struct {
	mu   sync.Mutex // guards open, and users in it
	open map[string]*lock
}

type lock struct {
	oplock.Mutex
	users int // holder and waiters
}

// Lock waits for the lock of an object.
func (s *Locks) Lock(key string) (unlock func()) {
	l := s.enter(key)
	l.Lock()
	return func() {
		l.Unlock()
		s.mu.Lock()
		defer s.mu.Unlock()
		l.users--
		if l.users == 0 {
			delete(s.open, key)
		}
	}
}

// enter adds a user to the lock of an object.
func (s *Locks) enter(key string) *lock {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[string]*lock{}
	}
	l := s.open[key]
	if l == nil {
		l = &lock{}
		s.open[key] = l
	}
	l.users++
	return l
}

// VM locks a VM, and returns the function that unlocks it.
func (s *Locks) VM(name string) (unlock func()) { return s.Lock("vm " + name) }

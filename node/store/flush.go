package store

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/internal/oplock"
	"ringo/storage/state"
)

// FlushTimeout is how long Flush waits for the disk.
const FlushTimeout = 5 * time.Second

// ErrStateless says that a node stores nothing.
var ErrStateless = errcode.Conflict.New("it has no node.state", "")

// flusher lets all who wait share the next write, so that a hung disk accumulates no goroutines.
type flusher struct {
	writing oplock.Mutex

	mu   sync.Mutex
	next *flush // the one that has not begun; nil if there is none
}

type flush struct {
	done chan struct{} // closed when err is set
	err  error
}

// Flush stores what SetAccess and SetTables were given. An error says why that will not outlast a restart.
func (s *Store) Flush() error {
	f := s.flusher.join(s.rewrite)
	timeout := time.NewTimer(FlushTimeout)
	defer timeout.Stop()
	select {
	case <-timeout.C:
		return errors.New("node.state does not answer")
	case <-f.done:
	}
	if f.err == nil && s.Device() == "" {
		return ErrStateless
	}
	return f.err
}

// join returns a write that begins after the call.
func (q *flusher) join(write func() error) *flush {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.next == nil {
		f := &flush{done: make(chan struct{})}
		q.next = f
		go func() {
			q.writing.Lock()
			defer q.writing.Unlock()
			q.mu.Lock()
			q.next = nil
			q.mu.Unlock()
			f.err = write()
			close(f.done)
		}()
	}
	return q.next
}

func (s *Store) rewrite() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if err := s.write(s.text, s.migrations); err != nil {
		return err
	}
	if u := s.Usage(); u.Record > u.RecordLimit {
		return fmt.Errorf("%w: with the replicated tables they have %d bytes, and the disk takes %d", state.ErrTooMuch, u.Record, u.RecordLimit)
	}
	return nil
}

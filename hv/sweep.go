package hv

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"

	"ringo/memory"
)

// sweep is a goroutine that removes the write protection of a dirty log that has ended.
// It holds no lock between its turns, so no operation on the VM waits for more than one.
type sweep struct {
	stopped atomic.Bool
	done    chan struct{}
}

// startSweep begins one. It must be stopped before the board's stage-2 table is closed.
func (b *board) startSweep(u *memory.Unprotector) *sweep {
	s := &sweep{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		defer func() {
			if p := recover(); p != nil {
				b.panicked("the removal of write protection", p, debug.Stack(), nil)
			}
		}()
		for !s.stopped.Load() && u.Turn() {
			runtime.Gosched()
		}
	}()
	return s
}

// stop waits for the current turn, and drops the rest. s may be nil.
func (s *sweep) stop() {
	if s != nil {
		s.stopped.Store(true)
		<-s.done
	}
}

package hv

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"

	"ringo/memory"
)

// sweep is a goroutine that removes the write protection of a dirty log that has ended. It works
// in batches and holds no lock between them, so an operation on the VM waits for at most one
// batch.
type sweep struct {
	stopped atomic.Bool
	done    chan struct{}
}

// startSweep starts a sweep. It must be stopped before the board's stage-2 table is closed.
func (b *board) startSweep(u *memory.Unprotector) *sweep {
	s := &sweep{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		defer b.survive("the removal of write protection")
		for !s.stopped.Load() && u.Turn() {
			runtime.Gosched()
		}
	}()
	return s
}

// stop waits for the current batch, and drops the rest. s may be nil.
func (s *sweep) stop() {
	if s != nil {
		s.stopped.Store(true)
		<-s.done
	}
}

// survive is deferred by the board's goroutines, so that a panic crashes only the VM.
func (b *board) survive(what string) {
	if p := recover(); p != nil {
		b.panicked(what, p, debug.Stack(), nil)
	}
}

package live

import (
	"errors"
	"fmt"
	"sync"

	"ringo/memory"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/vm"
)

// Env has what a live restart needs of its node.
type Env struct {
	Log     *log.Log
	VMs     *vm.Manager
	Machine Machine
	Frames  memory.PageAllocator
	TSC     func() uint64
	TSCHz   uint64
}

// inParallel calls f(0) to f(n-1) side by side.
func (e *Env) inParallel(n int, f func(i int) error) error {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { errs[i] = e.guard(func() error { return f(i) }) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// guard turns a panic into an error, so that it does not cost the other VMs.
func (e *Env) guard(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errdefs.ErrInternal, p)
			e.Log.Panic("a live restart", p)
		}
	}()
	return f()
}

func (e *Env) newChain() chainWriter { return chainWriter{frames: e.Frames, keeper: e.Machine} }

func (e *Env) open(l link) *chainReader {
	return &chainReader{frames: e.Frames, keeper: e.Machine, next: l, seen: map[link]bool{}}
}

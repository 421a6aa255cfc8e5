package hv

import (
	"fmt"
	"sync"

	"ringo/memory"
)

// Pager pages the memory of one run of a dynamic VM.
type Pager interface {
	Backing() memory.Backing
	// Attach is called before the Space is used.
	Attach(*memory.Space)
	// Close is called after the Space was closed, or when none could be made.
	Close()
}

// newSpace makes the board's memory, with a Pager if the VM is dynamic.
func (b builder) newSpace() (err error) {
	if b.vm.cfg.Pager == nil {
		b.space, err = memory.NewSpace(b.vm.host.Frames, b.stage2, b.layout.Slots(), 0)
	} else if b.pager, err = b.vm.cfg.Pager(); err == nil {
		b.space, err = memory.NewDynamicSpace(b.pager.Backing(), b.stage2, b.layout.Slots())
	}
	if err != nil {
		return err
	}
	b.waits.space = b.space
	b.space.Reclaimer().Hold(true) // until the board is complete
	b.space.OnLost(func(err error) {
		b.end(Reason{Cause: CauseHost, Detail: fmt.Sprintf("its memory cannot be read: %v", err)})
	})
	if b.pager != nil {
		b.pager.Attach(b.space)
	}
	return nil
}

// memoryWaits sets how a board's accesses wait for memory: by the most urgent mode requested.
type memoryWaits struct {
	space *memory.Space

	mu     sync.Mutex // guards wanted
	wanted [memory.WaitNever + 1]int
}

// want requests a mode until the returned function is called.
func (w *memoryWaits) want(m memory.WaitMode) (end func()) {
	w.add(m, 1)
	return func() { w.add(m, -1) }
}

func (w *memoryWaits) add(m memory.WaitMode, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wanted[m] += n
	for m = memory.WaitNever; m > memory.WaitNormally && w.wanted[m] == 0; m-- {
	}
	w.space.SetWaitMode(m)
}

// AbortMemoryWaits aborts the memory waits of the operation that holds the lock, until the returned
// function is called.
func (vm *VM) AbortMemoryWaits() (end func()) {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil {
		return func() {}
	}
	return vm.board.waits.want(memory.WaitNever)
}

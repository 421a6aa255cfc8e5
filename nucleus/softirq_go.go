package nucleus

import (
	"fmt"
	"math/bits"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"

	"ringo/nucleus/reg"
)

// softirq is a driver's deferred work after an interrupt, on any thread.
type softirq struct {
	irq *Interrupt
	f   func() (more bool)
	// runs counts who has called it since it was last done, and has softClosed when
	// nobody may any more.
	runs atomic.Int64
	done chan struct{} // closed by who is in f when that is so
}

const (
	softClosed = 1 << 32
	// softRounds is how often in a row a guest's thread calls f. The driver's own
	// goroutine does the rest.
	softRounds = 8
)

// softirqs are the handlers by number, and softirqLock guards their allocation.
var (
	softirqs    [maxSoftirqs]atomic.Pointer[softirq]
	softirqLock sync.Mutex
)

// Attend calls f after each interrupt until Close, and again while f reports more work. f runs once at a
// time, and often on the thread of a guest that it holds up: it must not wait for guests. For an
// interrupt that comes by a pin it does nothing, and says so.
func (i *Interrupt) Attend(f func() (more bool)) (attended bool) {
	if i.pin {
		return false
	}
	s := &softirq{irq: i, f: f, done: make(chan struct{})}
	n, bound := addSoftirq(s)
	if bound {
		syscall.RawSyscall(callBindSoftirq, i.irq, uintptr(n), 0)
	}
	for i.Wait() == nil {
		s.run(false)
	}
	// This is not deferred: after a panic in f, the removal would wait for this very goroutine to leave f.
	if bound {
		syscall.RawSyscall(callBindSoftirq, i.irq, maxSoftirqs, 0)
		removeSoftirq(n, s)
	}
	return true
}

// addSoftirq allocates a number for a handler, if one is left.
func addSoftirq(s *softirq) (n int, ok bool) {
	softirqLock.Lock()
	defer softirqLock.Unlock()
	for n := range softirqs {
		if softirqs[n].Load() == nil {
			softirqs[n].Store(s)
			return n, true
		}
	}
	return 0, false
}

// removeSoftirq returns when nobody is in the handler, nor will be.
func removeSoftirq(n int, s *softirq) {
	if s.runs.Add(softClosed) != softClosed {
		<-s.done
	}
	softirqLock.Lock()
	defer softirqLock.Unlock()
	softirqs[n].Store(nil)
}

// run calls f, or makes the thread that is in f call it once more.
func (s *softirq) run(onGuest bool) {
	if s.runs.Add(1) != 1 {
		return
	}
	more := false
	for n := int64(1); ; n = s.runs.Load() {
		if n >= softClosed {
			close(s.done)
			return
		}
		more = s.serve(onGuest)
		if s.runs.CompareAndSwap(n, 0) {
			break
		}
	}
	if more {
		_, _ = s.irq.f.Write(oneMore[:]) // it fails when the interrupt is closed
	}
}

// oneMore is what a counter reads as 1.
var oneMore = [8]byte{1}

// serve calls f until there is no more, or for as long as a guest can wait.
func (s *softirq) serve(onGuest bool) (more bool) {
	for round := 1; s.f(); round++ {
		if !onGuest {
			runtime.Gosched()
		} else if round == softRounds {
			return true
		}
	}
	return false
}

// serveSoftirqs calls the handlers that are due, on the thread that enters g. Their time
// is not the guest's.
func (g *Guest) serveSoftirqs() {
	defer failSoftirq()
	start := reg.ReadTSC()
	for w := range softDue {
		if softDue[w].Load() == 0 {
			continue
		}
		for due := softDue[w].Swap(0); due != 0; due &= due - 1 {
			if s := softirqs[w*64+bits.TrailingZeros64(due)].Load(); s != nil {
				s.run(true)
			}
		}
	}
	g.left.ticks += reg.ReadTSC() - start
}

// failSoftirq ends the program after a driver's panic, as that panic would on the driver's own goroutine. Otherwise it
// would end only the VM whose thread ran the handler.
func failSoftirq() {
	if p := recover(); p != nil {
		go panic(fmt.Sprintf("%v\n\n%s", p, debug.Stack()))
		select {}
	}
}

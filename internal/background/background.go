package background

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxThreads limits how many goroutines are marked at once, because each
	// holds a thread. Any further goroutines run unmarked.
	maxThreads = 96
	// requestThreads is the lower limit that applies to requests. It leaves
	// threads for jobs, which call Enter only once and may run for hours.
	requestThreads = 64
	// A change of GOMAXPROCS stops the world. To make changes rare, it grows in
	// steps and shrinks only after a delay.
	procsStep   = 4
	shrinkAfter = 30 * time.Second
)

// class counts the marked goroutines. A background thread keeps its P while it
// waits for the CPU. GOMAXPROCS therefore grows by one for each such thread,
// and by one for the garbage collector. Otherwise a vCPU or a heartbeat might
// find no free P.
type class struct {
	setThread func(on bool) (changed bool)
	setProcs  func(extra int)

	mu      sync.Mutex
	threads int
	peak    int // since the last shrink
	procs   int
}

var installed atomic.Pointer[class]

// Install makes marks take effect. setThread changes the scheduling class of
// the calling thread. After Install, only this package may change GOMAXPROCS.
func Install(setThread func(on bool) (changed bool)) {
	base := runtime.GOMAXPROCS(0)
	installed.Store(&class{setThread: setThread, setProcs: func(extra int) { runtime.GOMAXPROCS(base + extra) }})
}

// Enter marks the calling goroutine as background work until it calls leave.
// Marks may nest.
func Enter() (leave func()) { return installed.Load().enter(maxThreads) }

// EnterRequest marks the calling goroutine like Enter, but with a lower limit
// on threads. It is for work of which clients can start any amount.
func EnterRequest() (leave func()) { return installed.Load().enter(requestThreads) }

func (c *class) enter(limit int) (leave func()) {
	if c == nil || !c.add(limit) {
		return func() {}
	}
	runtime.LockOSThread()
	if !c.setThread(true) {
		c.release()
		return func() {}
	}
	return func() {
		c.setThread(false)
		c.release()
	}
}

func (c *class) add(limit int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.threads >= limit {
		return false
	}
	if c.procs == 0 {
		time.AfterFunc(shrinkAfter, c.shrink)
	}
	c.threads++
	c.peak = max(c.peak, c.threads)
	c.resize(max(c.procs, procsFor(c.peak)))
	return true
}

func (c *class) release() {
	runtime.UnlockOSThread()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.threads--
}

func (c *class) shrink() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resize(procsFor(c.peak))
	c.peak = c.threads
	if c.procs != 0 {
		time.AfterFunc(shrinkAfter, c.shrink)
	}
}

func (c *class) resize(procs int) {
	if procs != c.procs {
		c.procs = procs
		c.setProcs(procs)
	}
}

func procsFor(threads int) int {
	if threads == 0 {
		return 0
	}
	return (threads/procsStep + 1) * procsStep
}

package background

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxThreads bounds the marked goroutines, each of which holds a thread. Further ones run unmarked.
	maxThreads = 96
	// requestThreads is that bound for requests. The rest is for jobs, which ask once and may run for hours.
	requestThreads = 64
	// A change of GOMAXPROCS stops the world, so it goes up in steps and comes down late.
	procsStep   = 4
	shrinkAfter = 30 * time.Second
)

// class counts the marked goroutines. A thread that waits for its turn keeps its P, so the runtime gets one more
// for each, and one for the garbage collector. Otherwise a vCPU or a heartbeat could find none.
type class struct {
	setThread func(on bool) (changed bool)
	setProcs  func(extra int)

	mu      sync.Mutex
	threads int
	peak    int // since the last shrink
	procs   int
}

var installed atomic.Pointer[class]

// Install gives the marks an effect. setThread changes the class of the calling thread. From now on GOMAXPROCS
// belongs to this package.
func Install(setThread func(on bool) (changed bool)) {
	base := runtime.GOMAXPROCS(0)
	installed.Store(&class{setThread: setThread, setProcs: func(extra int) { runtime.GOMAXPROCS(base + extra) }})
}

// Enter marks the calling goroutine until it calls leave. Marks may nest.
func Enter() (leave func()) { return installed.Load().enter(maxThreads) }

// EnterRequest is Enter for work of which clients can start any amount.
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

package badguest

import (
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// callLimit is the CPU time of one call. The longest turns take a twentieth of it.
	callLimit = 2 * time.Second
	// deadlock is after how long a call that takes no CPU time counts as hung.
	deadlock = 2 * time.Minute
)

// watchdog ends the process when a call does not end: nothing else stops a thread that spins.
type watchdog struct {
	seed  uint64
	mu    sync.Mutex
	calls map[*call]bool
}

type call struct {
	name   string
	thread int
	cpu    time.Duration
	began  time.Time
}

// cpuTime reads the CPU clock of a thread of this process.
func cpuTime(thread int) time.Duration {
	const perThreadScheduler = 6
	var ts unix.Timespec
	if err := unix.ClockGettime(int32(^thread<<3|perThreadScheduler), &ts); err != nil {
		panic(err)
	}
	return time.Duration(ts.Nano())
}

// broken reports a failure from any goroutine.
func (w *watchdog) broken(format string, args ...any) {
	panic(fmt.Sprintf("BROKEN: seed %d: %s", w.seed, fmt.Sprintf(format, args...)))
}

// call runs f under the limits.
func (w *watchdog) call(name string, f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := syscall.Gettid()
	c := &call{name, thread, cpuTime(thread), time.Now()}
	w.mu.Lock()
	w.calls[c] = true
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.calls, c)
	}()
	f()
}

// watch looks at the calls until stop is closed.
func (w *watchdog) watch(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(100 * time.Millisecond):
		}
		w.mu.Lock()
		for c := range w.calls {
			if used := cpuTime(c.thread) - c.cpu; used > callLimit {
				w.broken("unbounded work: %s has taken %v of CPU time", c.name, used)
			}
			if time.Since(c.began) > deadlock {
				w.broken("%s hangs", c.name)
			}
		}
		w.mu.Unlock()
	}
}

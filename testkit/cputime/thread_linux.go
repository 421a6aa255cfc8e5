package cputime

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// OfGoroutine returns the user and system time of f alone, without the goroutines that it starts.
func OfGoroutine(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := thread()
	f()
	return thread() - before
}

func thread() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // the arguments are valid
	return time.Duration(t.Nano())
}

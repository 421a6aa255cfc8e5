package nucleus

import "syscall"

// SetBackground moves the calling thread into the background class or out of it, and reports whether that was
// a change. The goroutine is locked to its thread.
func SetBackground(on bool) (changed bool) {
	t := thisThread()
	if (t.background != 0) == on {
		return false
	}
	t.background ^= 1
	syscall.RawSyscall(callSchedYield, 0, 0, 0)
	return true
}

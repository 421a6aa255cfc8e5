package cputime

import (
	"syscall"
	"time"
)

// Of returns the user and system time that the process takes while f runs.
func Of(f func()) time.Duration {
	before := process()
	f()
	return process() - before
}

func process() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

package nucleus

// The runtime's monitor (sysmon in runtime/proc.go) looks around every 20
// microseconds while there is something to see. It needs no P. A thread that
// holds one for a guest lets it pass and keeps its P: to give that up and to
// take it back costs several thousand instructions, and wakes the monitor once
// more.

// monitorSleep distinguishes the runtime's monitor from the threads that run Go, by its shortest sleep
// in nanoseconds. They sleep by futex and epoll, and for 3 microseconds before they take another's
// goroutine.
const monitorSleep = 20_000

// monitorSlack is sysmon's timer slack, in nanoseconds. Each wake-up of sysmon costs a guest an exit, and it need not
// be punctual: it only looks for work that has lasted ten milliseconds, and for a P in a blocking system call, which
// guests release by themselves.
const monitorSlack = 8_000_000

// noteSleep identifies the monitor thread from a sleep of t, and returns how long the sleep may take.
func (t *Thread) noteSleep(ns uint64) uint64 {
	if ns < monitorSleep {
		return ns
	}
	t.monitor = 1
	return max(ns, ns+monitorSlack) // the end of time stays
}

// monitorWaits reports whether the monitor is all that waits for c.
func (c *CPU) monitorWaits() bool {
	if c.runCount.Load() != 1 {
		return false
	}
	c.lock.lock()
	id := c.runHead
	alone := id != 0 && threadAt(id).next == 0 && threadAt(id).monitor != 0
	c.lock.unlock()
	return alone
}

package vcpu

import "sync/atomic"

// Stayer is a further ability of a VCPU: it tells how long its guest has been
// running without an exit. A guest that computes on a CPU of its own may not
// exit for hours, and the Area's counters are those of the last exit.
type Stayer interface {
	// InsideSince is the host TSC at which the guest was entered, or 0 while
	// it is not inside. Any goroutine may ask at any time before Close.
	InsideSince() uint64
}

// InsideSince is the answer of a Stayer whose loop notes the TSC of each entry in entered, and that
// of each exit in left.
func InsideSince(entered, left *uint64) uint64 {
	if t := atomic.LoadUint64(entered); t > atomic.LoadUint64(left) {
		return t
	}
	return 0
}

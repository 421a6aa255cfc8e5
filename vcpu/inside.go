package vcpu

import "sync/atomic"

// InsideSince computes VCPU.InsideSince for a run loop that stores the TSC of each entry in entered, and the TSC of
// each exit in left.
func InsideSince(entered, left *uint64) uint64 {
	if t := atomic.LoadUint64(entered); t > atomic.LoadUint64(left) {
		return t
	}
	return 0
}

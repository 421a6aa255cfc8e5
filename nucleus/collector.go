package nucleus

import (
	"sync/atomic"
	"unsafe"

	"ringo/nucleus/reg"
)

// The garbage collector's mark workers. A running guest leaves its P idle, and the runtime starts a worker
// on every idle P; as host threads they would displace the guests, and their Ps would be missing at the next
// exit. The runtime has no setting for this. It counts the workers that it may start in two words, which it
// sets with the world stopped, and then polls for events before it starts any. In that poll the nucleus lowers
// both counts to the CPUs that guests do not need. The pacer measures how fast marking is, and goroutines
// that allocate assist, so fewer workers are safe.

// collector has addresses in the runtime. cmd/mkimage fills them in from the debug information.
var collector = struct {
	marking   uintptr    // gcBlackenEnabled, a uint32
	dedicated uintptr    // gcController.dedicatedMarkWorkersNeeded, an int64
	idle      uintptr    // gcController.idleMarkWorkers: the maximum in the upper half, those that run in the lower
	stopping  uintptr    // sched.gcwaiting, a bool
	curg      uintptr    // the offset of m.curg from a thread's FS.base
	locks     uintptr    // the offset of m.locks, an int32, from there
	startPC   uintptr    // the offset of g.startpc
	workers   [3]uintptr // where the goroutines start that mark, sweep and scavenge
}{marking: unknownAddress}

// unknownAddress is not 0, so that the variable is in the image's file.
const unknownAddress = 1

// collects reports whether t, which is in the nucleus or blocked, runs one of the collector's goroutines.
func (t *Thread) collects() bool {
	if collector.curg == 0 || t.fsBase == 0 {
		return false
	}
	g := uintptr(load64(uintptr(t.fsBase) + collector.curg))
	if g == 0 {
		return false
	}
	pc, w := uintptr(load64(g+collector.startPC)), &collector.workers
	return pc == w[0] || pc == w[1] || pc == w[2]
}

// holdsRuntimeLock reports whether t, which is in the nucleus, holds a lock of the runtime. That includes the short
// stretches in which the runtime must not preempt t's goroutine.
func (t *Thread) holdsRuntimeLock() bool {
	return collector.locks != 0 && t.fsBase != 0 && *(*int32)(unsafe.Pointer(uintptr(t.fsBase) + collector.locks)) != 0
}

// collectorMarks reports whether the garbage collector is marking. A goroutine that allocates may then have to help it,
// or to wait for it.
func collectorMarks() bool {
	return collector.marking != unknownAddress && atomic.LoadUint32((*uint32)(unsafe.Pointer(collector.marking))) != 0
}

// worldStops reports whether the runtime is stopping all goroutines, or has stopped them.
func worldStops() bool {
	return collector.stopping != 0 && *(*bool)(unsafe.Pointer(collector.stopping))
}

// wasMarking is collector.marking at the last poll.
var wasMarking atomic.Uint32

// recentMicros is how long a CPU counts as a guest's after a turn has begun there. It covers vCPUs that wait
// for a disk, and those whose threads the runtime has just stopped.
const recentMicros = 10_000

// limitMarkWorkers acts at the first poll of each collection.
func limitMarkWorkers() {
	if collector.marking == unknownAddress {
		return
	}
	marking := atomic.LoadUint32((*uint32)(unsafe.Pointer(collector.marking)))
	if marking == wasMarking.Load() || wasMarking.Swap(marking) == marking || marking == 0 {
		return
	}
	allowed := max(spareCPUs(), 1) // without a worker, a collection on a quiet node would never end
	dedicated := (*atomic.Int64)(unsafe.Pointer(collector.dedicated))
	for n := dedicated.Load(); n > allowed && !dedicated.CompareAndSwap(n, allowed); {
		n = dedicated.Load()
	}
	most := uint64(max(allowed-dedicated.Load(), 0))
	idle := (*atomic.Uint64)(unsafe.Pointer(collector.idle))
	for w := idle.Load(); w>>32 > most && !idle.CompareAndSwap(w, most<<32|uint64(uint32(w))); {
		w = idle.Load()
	}
}

// spareCPUs counts the CPUs that no guest needs.
func spareCPUs() int64 {
	recent := reg.ReadTSC()
	recent -= min(recent, recentMicros*ticksPerUs)
	spare := int64(nCPU.Load())
	for i := uint32(0); i < nCPU.Load(); i++ {
		c := &cpus[i]
		spare -= int64(c.guestCount.Load())
		if atomic.LoadUintptr(&c.guest) != 0 || atomic.LoadUint64(&c.guestStart) > recent {
			spare--
		}
	}
	return spare
}

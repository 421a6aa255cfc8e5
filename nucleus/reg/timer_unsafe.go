package reg

import (
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// Timer is a platform counter that can replace an unstable or unsynchronized time stamp counter.
type Timer struct {
	Register uintptr // address of a 32-bit counter in device memory, or 0
	Port     uint16  // I/O port of the counter, if Register is 0
	Mask     uint64  // of the counter
	Mul      uint64  // ticks of the TSC for one of the timer, times 2^32
}

var (
	// timerIsClock is not 0 if ReadTSC reads the timer.
	timerIsClock uint32
	timer        Timer
	// timerBegin and timerBase are what timer and TSC showed when one took over.
	timerBegin, timerBase uint64
	// timerCount is the latest count that is known, with the bits that the counter
	// lacks. It must be renewed before the counter has come around.
	timerCount atomic.Uint64
)

// UseTimer makes ReadTSC derive its ticks from a timer, continuing from the TSC's current value. No
// other CPU may read it meanwhile. The zero Timer brings the TSC back, for tests.
func UseTimer(t Timer) {
	timerIsClock = 0
	if t == (Timer{}) {
		return
	}
	timer = t
	timerBegin = t.count(0)
	timerCount.Store(timerBegin)
	timerBase = ReadTSC()
	timerIsClock = 1
}

// TimerIsClock reports whether ReadTSC reads a timer.
func TimerIsClock() bool { return timerIsClock != 0 }

// readTimer does the work of ReadTSC while a timer is the clock.
func readTimer() uint64 {
	last := timerCount.Load() // before the timer, which is later then
	now := timer.count(last)
	if now != last {
		timerCount.CompareAndSwap(last, now) // else another CPU has a later one
	}
	hi, lo := bits.Mul64(now-timerBegin, timer.Mul)
	return timerBase + (hi<<32 | lo>>32)
}

// count reads the counter. It is at most a round later than last.
func (t *Timer) count(last uint64) uint64 {
	var v uint64
	if t.Register != 0 {
		v = uint64(Load32(unsafe.Pointer(t.Register)))
	} else {
		v = uint64(In32(t.Port))
	}
	return last + (v-last)&t.Mask
}

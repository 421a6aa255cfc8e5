package nucleus

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// wallLine is a piece of the wall clock: nanoseconds of the epoch at a time since boot,
// and how much faster than the clock since boot it runs from there, in 1/2^32. The vDSO
// reads it in assembly.
type wallLine struct {
	from, wall uint64
	rate       int64
}

// wallLines are used in turn, so that an interrupted reader finds its entry unchanged for seven
// corrections.
var (
	wallLines [8]wallLine
	wallNow   uintptr // address of the one in use
	wallTurn  int
	wallTrim  int64      // the part of the rate that makes up for the error of tscHz
	wallLock  sync.Mutex // of those who correct it
)

// startWall sets the wall clock at boot.
func startWall(wall uint64) {
	wallTurn, wallTrim = 0, 0
	wallLines[0] = wallLine{from: nanotime(), wall: wall}
	wallNow = uintptr(unsafe.Pointer(&wallLines[0]))
}

// wallTime converts time since boot.
func wallTime(ns uint64) uint64 {
	l := (*wallLine)(unsafe.Pointer(wallNow))
	d := ns - l.from
	hi, lo := bits.Mul64(d, uint64(l.rate))
	if l.rate < 0 {
		hi -= d
	}
	if int64(d) < 0 { // the line has begun since ns was read
		hi -= uint64(l.rate)
	}
	return l.wall + d + (hi<<32 | lo>>32)
}

// SteerWall corrects the wall clock: it moves it by step at once, and lets it run so many
// billionths faster from now on than the processor's counter says. The time since boot,
// by which everything waits, stays as it is. Calls must be seconds apart.
func SteerWall(step time.Duration, perBillion int64) {
	wallLock.Lock()
	defer wallLock.Unlock()
	nextLine(step, wallTrim+perBillion<<32/1_000_000_000)
}

// trimWall has the wall clock count hz ticks of the TSC as a second from now on.
func trimWall(hz uint64) {
	wallLock.Lock()
	defer wallLock.Unlock()
	steered := wallLines[wallTurn].rate - wallTrim
	wallTrim = int64(tscHz-hz) << 32 / int64(hz)
	nextLine(0, steered+wallTrim)
}

// nextLine begins a piece of the wall clock, under wallLock.
func nextLine(step time.Duration, rate int64) {
	ns := nanotime()
	wallTurn = (wallTurn + 1) % len(wallLines)
	next := &wallLines[wallTurn]
	*next = wallLine{from: ns, wall: wallTime(ns) + uint64(step), rate: rate}
	atomic.StoreUintptr(&wallNow, uintptr(unsafe.Pointer(next)))
}

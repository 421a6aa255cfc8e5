package nucleus

import (
	"sync/atomic"

	"ringo/x86"
)

// What happens to the time stamp counters while Ringo runs: firmware writes them in system
// management mode on some machines, and on others they stand still in deep sleep. This
// file is the nucleus's part of CheckClock.

// counterNote is the recorded state of a CPU's TSC.
type counterNote struct {
	noted  bool
	adjust uint64 // what TSC_ADJUST has to be
	moved  int64  // how far it was off at the last look
}

var counterNotes [MaxCPUs]counterNote

// look reads TSC_ADJUST, and reports whether the firmware or an SMI has changed it. The first look takes
// it for right.
func (n *counterNote) look(adjust uint64) bool {
	if !n.noted {
		n.noted, n.adjust = true, adjust
	}
	n.moved = int64(adjust - n.adjust)
	return n.moved != 0
}

// checkAdjust undoes foreign changes of the calling CPU's TSC, as far as TSC_ADJUST shows them.
func checkAdjust() {
	if !haveTSCAdjust {
		return
	}
	c := thisCPU()
	if n := &counterNotes[c.number]; n.look(tscRead(x86.MSRTSCAdjust)) {
		setCounter(x86.MSRTSCAdjust, n.adjust)
		c.counterSet()
	}
}

// counterSet has everything that waits for a time on c look again: times that came from a
// counter that was ahead would come late.
func (c *CPU) counterSet() {
	c.expire(^uint64(0))
	c.armed, c.irqCharged, c.irqResume = 0, 0, min(c.irqResume, 1)
	c.sliceEnd, c.reviewAt, c.guestSlice = min(c.sliceEnd, 1), min(c.reviewAt, 1), min(c.guestSlice, 1)
	c.reservedAt, c.turnStart, c.interleaving.displaced = 0, 0, 0
	c.coalescing.until = min(c.coalescing.until, 1)
	c.releaseThreads()
	c.reserveTurn()
	c.rearm()
}

// comparison is the result of compareCounters.
var comparison struct {
	looks          bool  // it is not to correct anything
	off            int64 // how far the other CPU's counter was ahead
	holds, answers bool
	over           atomic.Uint32
}

// compareTimeout bounds the time that two CPUs spend on a comparison, after the first answer.
const compareTimeout = 200_000 // ns

// compareCounters runs on the first CPU and on another one at once. It compares the other's
// counter, and sets it right.
func compareCounters() {
	c, r := thisCPU(), &comparison
	if c.number == 0 {
		if r.looks {
			r.off = lookAtCounter(ticksFor(compareTimeout))
		} else {
			r.off, r.holds, r.answers = alignCounters(ticksFor(compareTimeout))
		}
		r.over.Store(1)
		return
	}
	for r.over.Load() == 0 {
		pause()
		tlbPoll()
		answerTSC()
	}
	if r.off != 0 && !r.looks {
		c.counterSet()
	}
}

// correctFirst moves the first CPU's counter by comparison.off.
func correctFirst() {
	shiftTSC(uint64(comparison.off))
	thisCPU().counterSet()
}

// clockNow is takeSample's last reading.
var clockNow clockSample

// takeSample reads the counter and the timer that it was measured against.
func takeSample() { clockNow = sampleClocks(&clockSource) }

package nucleus

import (
	"math/bits"

	"ringo/nucleus/reg"
)

// External interrupts, and the way back to a thread.

func (c *CPU) anyPending() bool {
	return c.pending[0]|c.pending[1]|c.pending[2]|c.pending[3] != 0
}

// handlePending serves the vectors that came in a window.
func (c *CPU) handlePending() {
	for w := range c.pending {
		for c.pending[w] != 0 {
			b := uint(bits.TrailingZeros64(c.pending[w]))
			c.pending[w] &^= 1 << b
			c.interrupt(uint32(w)*64 + uint32(b))
		}
	}
}

// interrupt serves one external interrupt on this CPU.
func (c *CPU) interrupt(vector uint32) {
	c.stats.Interrupts++
	if vector == vectorSpurious {
		return
	}
	c.holdPin(vector)
	apicEndOfInterrupt()
	switch vector {
	case vectorTimer:
		c.armed = 0
		c.timerDue()
	case vectorResched:
		c.resched.Store(1)
		// End a quick entry: a signal wants its thread, or another thread the CPU. The patient form of Enter handles
		// both.
		c.guestOver |= c.quick
		if c.expects.Load() != 0 && (c.busy.Load() != 0 || c.guest != 0) {
			c.passOver()
		}
		if c.guest != 0 {
			c.noteInterrupts(guestAt(c.guest), reg.ReadTSC())
		}
		c.reserveTurn()
		c.preferWaiting()
		c.armGuest()
	case vectorTLB:
		tlbPoll()
	case vectorCall:
		c.runCall()
	case vectorError, vectorPosted: // the guest was just gone; posted.go
	default:
		c.deviceInterrupt(vector)
	}
}

// timerDue ends waits and turns whose time is up.
func (c *CPU) timerDue() {
	now := reg.ReadTSC()
	c.expire(now)
	if c.irqResume != 0 && now >= c.irqResume {
		c.resumeInterrupts(now)
	}
	if c.sliceEnd != 0 && now >= c.sliceEnd {
		c.sliceEnd, c.sliceOver = 0, 1
		c.resched.Store(1)
		if c.guestCount.Load() != 0 && c.turn == turnOrdinary {
			c.askOther()
		}
	}
	if c.reviewAt != 0 && now >= c.reviewAt {
		c.resched.Store(1)
		c.scheduleReview(now)
	}
	if until := c.interleaving.until; until != 0 && now >= until {
		c.releaseThreads()
	}
	if until := c.coalescing.until; until != 0 && now >= until {
		c.collectInterrupts(now)
	}
	c.reserveTurn()
	if c.wants != 0 && c.guest == 0 {
		c.passSoftirqs()
	}
	c.guestTimer(now)
	c.rearm()
}

// threadInterrupt is called with the interrupted thread saved.
func threadInterrupt(t *Thread, vector, _ uint64) *Thread {
	c := thisCPU()
	c.interrupt(uint32(vector))
	return c.leave(t)
}

// leave returns the thread to resume after t was in the nucleus: t itself unless its turn is over, with
// a signal if one is due.
func (c *CPU) leave(t *Thread) *Thread {
	if c.resched.Load() != 0 {
		c.resched.Store(0)
		switch {
		case c.interleaving.displaced != 0 && c.owesGuests(reg.ReadTSC()):
			t = c.yield(t)
		case c.turn == turnReserved && c.sliceOver == 0:
		case c.turn != turnOrdinary || t.inBackground():
			t = c.yield(t)
		case c.runCount.Load() == 0 && c.pinnedCount.Load() != 0:
			t = c.makeWay(t)
		case c.runCount.Load() == 0:
			c.sliceOver = 0
		case c.sliceOver != 0:
			t = c.yield(t)
		case c.sliceEnd == 0:
			c.startSlice(reg.ReadTSC())
		}
	}
	return deliver(t)
}

package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// Guests that halt.

// guestLeaveFn is the backend's leave function, or nil.
var guestLeaveFn func(*VendorWords)

// SetGuestLeave sets what a backend does with the guest that ran last on the calling
// CPU and halts, when it may go on elsewhere. It is called like the run function.
func SetGuestLeave(leave func(*VendorWords)) { guestLeaveFn = leave }

// clearsBuffers has a CPU clear its buffers before it halts.
var clearsBuffers bool

// SetClearIdle is for processors on which the other thread of a core gets the buffers of
// one that halts, with what is left in them (MDS, TSA).
func SetClearIdle(on bool) { clearsBuffers = on }

func (c *CPU) leaveGuest() {
	if guestLeaveFn != nil {
		guestLeaveFn(&c.Vendor)
	}
}

// haltGuest blocks g until it is woken. It reports false if that has come already,
// and g goes on.
func (c *CPU) haltGuest(g *Guest, before uint64) bool {
	g.endWait()
	c.stopGuest(g, before)
	if wake := c.beginHalt(g); c.doze(g, wake) {
		g.clampTime(reg.ReadTSC())
	} else {
		c.leaveGuest()
		t := threadAt(g.thread)
		c.noteHalt(t, g)
		if wake != 0 {
			c.sleepUntil(t, wake)
		}
		g.state.Store(guestHalted)
		if g.kicked.Load() == 0 || !g.state.CompareAndSwap(guestHalted, guestClaimed) {
			return true
		}
		cancelTimer(t)
		g.cpu.Store(c.number) // it may have run and halted elsewhere in between
		g.state.Store(guestRunning)
	}
	runTime[c.number].Store(g.vtime + 1)
	atomic.StoreUintptr(&c.guest, g.addr())
	return false
}

// doze idles for g, which halts, while c has nothing else to do. g still counts as
// running here, so that a wake-up is an interrupt and no work for any queue. It
// reports true when g shall go on, or its thread.
func (c *CPU) doze(g *Guest, wake uint64) bool {
	if g.CapPercent != 0 || c.runCount.Load()|c.guestCount.Load() != 0 || c.interleaving.until != 0 {
		return false
	}
	start := reg.ReadTSC()
	if g.haltPoll != 0 {
		c.pollHalt(g, start, wake)
	}
	kicked := g.kicked.Load() != 0
	goesOn := c.wants&wantsSoftirqs != 0 || c.idleFor(g, wake)
	if !kicked {
		g.adaptHaltPoll(reg.ReadTSC()-start, g.kicked.Load() != 0)
	}
	return goesOn
}

func (c *CPU) idleFor(g *Guest, wake uint64) bool {
	for {
		c.resched.Store(0)
		switch {
		case c.runCount.Load()|c.guestCount.Load() != 0:
			return false
		case g.kicked.Load() != 0, wake != 0 && reg.ReadTSC() >= wake:
			return true
		case wake != 0:
			c.armBy(wake) // each time: another's timer may have taken its place
		}
		c.dozes = 1
		halted := c.idleOnce()
		c.dozes = 0
		switch {
		case c.wants&wantsSoftirqs != 0:
			return true
		case !halted:
			return false
		}
	}
}

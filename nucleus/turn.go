package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// A guest's turn on a CPU: it begins when the guest is taken from the queue or enters
// straight from Go, and ends when others are due or the guest needs Go.

// runGuests runs waiting guests until none is left, a host thread is due, or
// one needs Go: then it returns the thread that entered that one.
func (c *CPU) runGuests() *Thread {
	for c.runCount.Load() == 0 {
		g := c.nextGuest()
		if g == nil {
			return nil
		}
		if g.limited() && c.throttle(g) {
			continue
		}
		if t := c.runGuest(g); t != nil {
			return t
		}
	}
	return nil
}

// runGuest gives g a turn on this CPU. It returns its thread if Go is needed.
func (c *CPU) runGuest(g *Guest) *Thread {
	g.cpu.Store(c.number)
	g.state.Store(guestRunning)
	atomic.StoreUintptr(&c.guest, g.addr())
	before := g.RunTicks
	runTime[c.number].Store(g.vtime + 1)
	c.guestStart = reg.ReadTSC()
	c.startGuestSlice(g, c.guestStart)
	if c.staleTimer != 0 {
		c.refreshTimer()
	}
	for {
		// A time that has passed needs no timer, which would only end the
		// guest's turn at once: the run function looks at the clock first.
		if g.WakeTSC > c.guestStart {
			c.armBy(g.WakeTSC)
		}
		v := VerdictHalt
		if g.halts == 0 {
			v = guestRunFn(g, &c.Vendor)
		}
		g.halts = 0
		if v == VerdictExit || c.wants&wantsSoftirqs != 0 {
			return c.exitGuest(g, before, v)
		}
		switch v {
		case VerdictHalt:
			if c.haltGuest(g, before) {
				return nil
			}
			if c.wants&wantsSoftirqs != 0 {
				return c.exitGuest(g, g.RunTicks, v)
			}
			before = g.RunTicks
			c.guestStart = reg.ReadTSC()
			c.startGuestSlice(g, c.guestStart)
			if c.staleTimer != 0 {
				c.refreshTimer()
			}
		case VerdictYield:
			// Guests that spin and take turns may be all that this CPU does.
			TakeInterrupts()
			if c.guestCount.Load() != 0 {
				g.endWait()
				c.requeueGuest(g, before)
				return nil
			}
		default:
			c.requeueGuest(g, before)
			return nil
		}
	}
}

// exitGuest ends the turn of g and returns its thread to Go, which serves its exit, or interrupts.
func (c *CPU) exitGuest(g *Guest, before uint64, v Verdict) *Thread {
	g.endWait()
	c.stopGuest(g, before)
	g.state.Store(guestIdle)
	t := threadAt(g.thread)
	g.left = hostTime{t.id, t.ticks, g.RunTicks}
	t.guest, t.wait, t.lends = 0, waitNone, 1
	if v == VerdictExit {
		return t.ret(0)
	}
	return c.serve(t)
}

// startGuestSlice begins a turn of g, which c.guest names by now: from here others
// that come to wait tell c of it.
func (c *CPU) startGuestSlice(g *Guest, now uint64) {
	if c.expects.Load() != 0 {
		c.passOver()
	}
	c.guestOver, c.guestSlice = 0, 0
	switch {
	case guestsWaiting.Load() == 0:
		c.shareAt = 0
		if c.slow != 0 {
			c.guestSlice = now + slowSliceMicros*ticksPerUs
		}
	case g.owed != 0:
		c.guestSlice = now + owedMicros*ticksPerUs
	case c.yielded != 0:
		c.guestSlice = now + yieldMicros*ticksPerUs
	default:
		c.guestSlice = now + guestSliceMicros*ticksPerUs
		c.shareOut(now)
	}
	if g.CapPercent != 0 {
		end := now + g.capLeft(now)
		if c.guestSlice == 0 || end < c.guestSlice {
			c.guestSlice = end
		}
	}
	if c.guestSlice != 0 {
		c.armBy(c.guestSlice)
	}
}

// stopGuest ends the turn of g, whose RunTicks were before at its beginning.
func (c *CPU) stopGuest(g *Guest, before uint64) {
	atomic.StoreUintptr(&c.guest, 0)
	runTime[c.number].Store(0)
	c.guestSlice, c.yielded, g.owed = 0, 0, 0
	c.charge(g, g.RunTicks-before)
}

// requeueGuest puts g back to wait, on an idle CPU if a host thread or a pinned guest takes
// this one.
func (c *CPU) requeueGuest(g *Guest, before uint64) {
	c.stopGuest(g, before)
	if c.runCount.Load() != 0 || c.blocksPinned(g) || g.isPinnedElsewhere(c) {
		g.state.Store(guestClaimed)
		guestReady(g)
		return
	}
	if c.slow != 0 && g.pin == 0 && c.promote(g) {
		return
	}
	g.state.Store(guestRunnable)
	c.lock.lock()
	c.pushGuest(g)
	c.lock.unlock()
}

// guestTimer serves the timer interrupt for the guest that runs here, or for
// the quick entry that it was armed for.
func (c *CPU) guestTimer(now uint64) {
	over := c.guestSlice != 0 && now >= c.guestSlice
	if over {
		c.guestSlice = 0
	}
	if c.guest == 0 {
		return
	}
	g := guestAt(c.guest)
	switch {
	case c.quick != 0 && now-g.quickSince >= quickTurns*quickMicros*ticksPerUs:
		g.endQuickEntries()
		c.guestOver = 1
	case over && c.quick != 0 && c.quickEntries != c.quickLimited:
		c.limitQuick(g, now)
	case over:
		c.guestOver = 1
	}
	if g.pollAt != 0 && now >= g.pollAt {
		c.guestOver = 1
	}
	if g.WakeTSC != 0 && now >= g.WakeTSC {
		g.kicked.Store(1)
	}
}

// alarmTime is when the timer must end the guest's turn, or 0. A guest whose
// time has come and that has been told so needs no timer. One that has a kick
// of another CPU waiting does: looking at that does not arm it.
func (g *Guest) alarmTime(now uint64) uint64 {
	if now >= g.WakeTSC && g.kicked.Load() != 0 {
		return 0
	}
	return g.WakeTSC
}

// armGuest arms the timer for the guest that runs here.
func (c *CPU) armGuest() {
	if when := c.guestDue(); when != 0 {
		c.armBy(when)
	}
}

// guestDue returns when the running guest needs the timer, or 0. Its time slice begins once others are waiting.
func (c *CPU) guestDue() uint64 {
	if c.guest == 0 {
		return c.guestSlice
	}
	g, now := guestAt(c.guest), reg.ReadTSC()
	if c.guestOver != 0 {
		return earlier(c.guestSlice, g.alarmTime(now))
	}
	if c.guestSlice == 0 && guestsWaiting.Load() != 0 {
		c.guestSlice = now + guestSliceMicros*ticksPerUs
	}
	return earlier(earlier(c.guestSlice, g.pollAt), g.alarmTime(now))
}

// enterGuest serves the patient form of Enter: the thread has given up its P.
func enterGuest(t *Thread, g *Guest) *Thread {
	c := thisCPU()
	if c.wants&wantsSoftirqs != 0 {
		return c.serve(t)
	}
	c.wants = 0
	c.account(t)
	if c.turn != turnOrdinary { // t was the collector's when it began
		c.endBackgroundTurn(t.started)
		c.reserveTurn()
	}
	c.sliceEnd, c.reviewAt, c.interleaving.displaced = 0, 0, 0
	g.chargeHost(t)
	g.resumes, g.turns, t.talk.since = 0, 0, 0
	t.guest, t.wait = g.addr(), waitGuest
	g.thread = t.id
	t.state.Store(threadBlocked)
	c.busy.Store(0)
	if first := c.runsAtOnce(t, g); first == nil {
		g.state.Store(guestClaimed)
		guestReady(g)
	} else if next := c.runGuest(first); next != nil {
		return c.dispatch(next)
	}
	return schedule(c)
}

// runsAtOnce returns the guest that c runs without a choice by the scheduler when t enters g: g
// itself, or the one that it yields to. With nil, g is still to be queued.
func (c *CPU) runsAtOnce(t *Thread, g *Guest) *Guest {
	now, yields := t.started, g.yields != 0 // t was just accounted for
	g.yields = 0
	switch {
	case !c.runsGuests(), g.isPinnedElsewhere(c):
	case g.halts != 0 || c.runCount.Load()|guestsWaiting.Load() == 0 && !g.limited():
		g.clampTime(now)
		return g
	case yields:
		return c.changePlaces(t, g, now)
	}
	return nil
}

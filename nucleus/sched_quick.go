package nucleus

import (
	"syscall"
	"unsafe"

	"ringo/nucleus/reg"
)

// The quick form of Enter: a guest runs for a moment under a host thread that
// keeps its P (docs/internals/decisions/0002). It goes on with the turn that the guest got
// when it last entered by the patient form, unless one that has had clearly less
// has come to wait on this CPU.

// quickMicros bounds a quick entry while another guest waits for the CPU: it lasts no
// longer than twice that.
const quickMicros = 100

// quickTurns bounds, in steps of quickMicros, how long a guest comes in by the
// quick form alone, however short its entries are: other goroutines wait for the
// P, and while nobody has one to spare nobody polls for events.
const quickTurns = 10

// limitQuick ends g's running quick entry after quickMicros, if it is still the same entry then.
//
// That timer costs an exit. So unless the CPU is contended, it is set only for the end of quickTurns. If no guest waits
// anywhere, it is set for the end of a host thread's slice. Most guests have a timer of their own before.
func (c *CPU) limitQuick(g *Guest, now uint64) {
	step := quickMicros * ticksPerUs
	if g.turns == 0 {
		g.quickSince = now
	}
	g.turns = max(g.turns, 1+uint32(min((now-g.quickSince)/step, quickTurns)))
	c.quickLimited, c.guestSlice, c.quickLong = c.quickEntries, now+step, 0
	switch {
	case c.contended(g) || g.limited():
	case guestsWaiting.Load() != 0:
		c.guestSlice, c.quickLong = max(c.guestSlice, g.quickSince+quickTurns*step), 1
	default:
		c.guestSlice, c.quickLong = max(c.guestSlice, g.quickSince+sliceMicros*ticksPerUs), 1
	}
	c.armBy(c.guestSlice)
}

// contended reports whether g has to consider a guest that waits for c. One that is polled
// finishes its batch first.
func (c *CPU) contended(g *Guest) bool { return c.guestCount.Load() != 0 && g.pollAt == 0 }

// quickEnter serves the first, hopeful form of Enter on CPU c: the thread keeps
// its P, because most guests that need Go once need it again soon. It is a host
// thread all the while. same says that t goes on as it was and the result is 0.
// Else next goes on, and the result is in its registers: EAGAIN says that the
// time is up, the guest waits, or something else is due; Enter then calls again
// in the patient form. EINTR says that the monitor had its turn, or that
// interrupts are to be served; Enter then calls again in this form. ETIME says that a poll is due.
//
// The time is not taken anew for each entry. When the limit that an earlier one
// has set is reached, guestTimer sets another.
func quickEnter(t *Thread, c *CPU, guest uintptr) (next *Thread, same bool) {
	g := guestAt(guest)
	if c.wants != 0 {
		return c.leave(c.serve(t)), false
	}
	if c.contended(g) && c.answersFirst(t, g) {
		g.yields = 1
		return c.leave(t.ret(errno(syscall.EAGAIN))), false
	}
	if c.runCount.Load()|c.guestCount.Load() != 0 && c.othersFirst(t, g) || g.turns > quickTurns || t.sigPending.Load() != 0 || !c.runsGuests() {
		return c.notQuick(t, g), false
	}
	if g.cpu.Load() != c.number {
		if g.isPinnedElsewhere(c) {
			return c.notQuick(t, g), false
		}
		g.cpu.Store(c.number)
	}
	g.thread, t.lends = t.id, 1
	g.state.Store(guestRunning) // before the run function looks for kicks
	c.guestOver, c.quick = 0, 1
	if g.resumes == 0 {
		c.quickEntries++
	}
	g.resumes, g.halts = 0, 0
	if c.guestSlice == 0 || c.quickLong != 0 && (c.contended(g) || g.limited()) {
		c.limitQuick(g, reg.ReadTSC())
	}
	if w := g.WakeTSC; w != 0 && (c.armed == 0 || w < c.armed) {
		c.armBy(w)
	}
	c.guest = guest
	if c.staleTimer != 0 {
		c.refreshTimer()
	}
	if g.pollAt != 0 {
		c.armBy(g.pollAt)
	}
	before := g.RunTicks
	v := guestRunFn(g, &c.Vendor)
	c.guest, c.quick = 0, 0
	// Nobody acts on the end of the running state but by a needless IPI, so
	// a plain store will do.
	*(*uint32)(unsafe.Pointer(&g.state)) = guestIdle
	c.charge(g, g.RunTicks-before)
	switch {
	case v == VerdictExit:
		if c.resched.Load() == 0 && t.sigPending.Load() == 0 {
			return t, true
		}
		return c.leave(t.ret(0)), false
	case c.wants != 0:
		return c.leave(c.serve(t)), false
	case v == VerdictHalt:
		c.leaveGuest()
		g.halts = 1
	case g.pollAt != 0 && reg.ReadTSC() >= g.pollAt:
		return c.leave(t.ret(errno(syscall.ETIME))), false
	case v == VerdictPreempt && c.guestOver == 0:
		g.resumes = 1
		return c.notQuick(t, g), false
	}
	return c.leave(t.ret(errno(syscall.EAGAIN))), false
}

// othersFirst reports whether a host thread waits for c, or a guest that g, which t is
// about to enter, must give way to.
func (c *CPU) othersFirst(t *Thread, g *Guest) bool {
	h := headTime[c.number].Load()
	return c.runCount.Load() != 0 || h != 0 && h+preferMicros*ticksPerUs < g.vtime && g.pollAt == 0 && !t.sendsMore() && !g.isDue()
}

// notQuick ends a quick entry of g because something else is due. The monitor
// alone has a turn, after which the entry goes on.
func (c *CPU) notQuick(t *Thread, g *Guest) *Thread {
	if g.turns <= quickTurns && t.sigPending.Load() == 0 && c.monitorWaits() {
		return deliver(c.yield(t.ret(errno(syscall.EINTR))))
	}
	return c.leave(t.ret(errno(syscall.EAGAIN)))
}

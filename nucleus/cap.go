package nucleus

import "ringo/nucleus/reg"

// The cap of a guest: its part of CapPercent of one CPU in each period. A guest
// that has used that rests until the period ends, or several if it had much
// too much, because nobody looked at the clock in time or the host worked for it.
//
// Interrupts for the guest do not shorten the rest, else it could escape its cap
// by sending them to itself. Only the host ends it, which wants the vCPU back: then
// the run function returns at once, and the guest itself executes nothing.

// guestWantedFn is the backend's wanted function.
var guestWantedFn func(*Guest) bool

// SetGuestWanted sets, before the first Enter, what reports whether Go wants a guest's
// thread back: the run function would return VerdictExit without entering the guest.
// Any CPU calls it, like the run function. Who makes such a request calls Kick after it.
func SetGuestWanted(wanted func(*Guest) bool) { guestWantedFn = wanted }

const (
	capPeriodMicros = 50_000
	// minQuotaMicros is the least run time in a period. A smaller share gets a longer period, because a shorter turn
	// would mostly be spent on scheduling it.
	minQuotaMicros = 100
)

// SetShare sets g's weight, and its cap to one of parts equal parts of capPercent. A changed cap starts
// without debt. The owner calls it outside Enter.
func (g *Guest) SetShare(weight, capPercent, parts uint32) {
	if capPercent != g.CapPercent || uint64(parts) != g.capParts {
		g.capStart = 0
	}
	g.Weight, g.CapPercent, g.capParts = weight, capPercent, uint64(parts)
}

// capPeriod returns the length of a period, and how long g may run in it, in ticks.
func (g *Guest) capPeriod() (period, quota uint64) {
	whole := 100 * max(g.capParts, 1)
	period = capPeriodMicros * ticksPerUs
	quota = period * uint64(g.CapPercent) / whole
	if least := minQuotaMicros * ticksPerUs; quota < least {
		return least * whole / uint64(g.CapPercent), least
	}
	return period, quota
}

// capLeft begins a new period if one is due, and returns the ticks that g may still run in it.
func (g *Guest) capLeft(now uint64) uint64 {
	period, quota := g.capPeriod()
	if passed := (now - g.capStart) / period; passed != 0 {
		paid := min(g.capUsed, passed*quota)
		if g.capStart == 0 {
			paid = g.capUsed // it also counts without a cap, which saves a branch for each exit
		}
		g.capStart = now
		g.capUsed -= paid
		g.capPaid += paid
	}
	if g.capUsed >= quota {
		return 0
	}
	return quota - g.capUsed
}

// slowMicros is the time for which a guest is descheduled after Slow.
const slowMicros = 1000

// Slow makes g rest for a moment from now on, because it has done something that holds
// up the whole machine. The run function calls it, and returns VerdictPreempt then.
func (g *Guest) Slow(now uint64) {
	g.slowUntil = now + slowMicros*ticksPerUs
	g.endQuickEntries()
}

// endQuickEntries makes g's next entry a patient one: only that form looks at its limits.
func (g *Guest) endQuickEntries() { g.turns = quickTurns + 1 }

// limited reports whether g may have to rest before it runs.
func (g *Guest) limited() bool { return uint64(g.CapPercent)|g.slowUntil != 0 }

// restUntil is the TSC at which g may run again, or 0 if it may now.
func (g *Guest) restUntil(now uint64) uint64 {
	if g.slowUntil <= now {
		g.slowUntil = 0
	}
	if g.CapPercent != 0 && g.capLeft(now) == 0 {
		period, _ := g.capPeriod()
		return max(g.slowUntil, g.capStart+period)
	}
	return g.slowUntil
}

// throttle sends g to rest if it has used its part of the period, or is slowed down. g
// is taken from a queue; c is the calling CPU.
func (c *CPU) throttle(g *Guest) bool {
	until := g.restUntil(reg.ReadTSC())
	if until == 0 {
		return false
	}
	g.endQuickEntries() // or each call to the host would be followed by a turn
	if guestWantedFn(g) {
		return false
	}
	g.owed = 0
	g.endWait()
	c.sleepUntil(threadAt(g.thread), until)
	g.state.Store(guestResting)
	// Whoever wanted it since the look above has found no rest to end.
	return !g.endRest()
}

// endRest takes g, which rests, out of its rest if the host wants it. The caller
// makes it runnable.
func (g *Guest) endRest() bool {
	if !guestWantedFn(g) || !g.state.CompareAndSwap(guestResting, guestClaimed) {
		return false
	}
	cancelTimer(threadAt(g.thread))
	return true
}

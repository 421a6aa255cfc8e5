package nucleus

// Early halt. A guest that waits for each disk request halts right after it has notified the device. Once it has
// done so several times in a row, it halts in the notification's exit instead, and is entered with the completion.
// That saves the exit of HLT, and the guest's way into its idle loop and back. The CPU does not spin meanwhile, and
// whatever ends a halt ends this one.
//
// An early halt hides whether the guest had other work. So every probeEvery-th request goes without, and one that
// no HLT follows ends the series.

const (
	// haltSoonTicks is how long a guest may run from its notification to its HLT. That work no longer overlaps
	// with the disk's, so it is bounded by the cycles that are saved, and not by a time.
	haltSoonTicks = 8000
	// maxEarlyHaltMicros bounds what a wrong prediction costs. It covers a read from flash.
	maxEarlyHaltMicros = 200

	sureHalts  = 4
	probeEvery = 16
)

// earlyHalt is the per-guest state of early halts.
type earlyHalt struct {
	streak  uint32 // requests in a row that the guest has waited for
	probing bool   // it was entered after the last one, and has not halted soon
	soon    uint64 // Guest.RunTicks up to which a halt belongs to the last one
	until   uint64 // TSC at which the early halt ends that is about to begin, or 0
}

// haltsEarly reports whether g, which ran on c, halts at once for its request. It never does if it shares c, where it
// would lose its turn.
func (c *CPU) haltsEarly(g *Guest, now uint64) bool {
	e := &g.early
	if g.kicked.Load()|c.guestCount.Load() != 0 || g.limited() {
		return false
	}
	if e.probing {
		e.streak = 0
	}
	e.probing, e.soon = e.streak < sureHalts || e.streak%probeEvery == 0, g.RunTicks+haltSoonTicks
	e.streak++
	if !e.probing {
		e.until = now + maxEarlyHaltMicros*ticksPerUs
	}
	return !e.probing
}

// beginHalt notes a halt of g, and returns the TSC at which it ends at the latest, or 0.
func (c *CPU) beginHalt(g *Guest) uint64 {
	e := &g.early
	if until := e.until; until != 0 {
		e.until, c.staleTimer = 0, 1
		return earlier(g.WakeTSC, until)
	}
	if g.RunTicks < e.soon {
		if !e.probing { // the early halt has ended too soon to save this one
			e.streak = 0
		}
		e.probing, e.soon = false, 0
	}
	return g.WakeTSC
}

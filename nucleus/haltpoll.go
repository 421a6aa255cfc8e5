package nucleus

import "ringo/nucleus/reg"

// Halt polling. If other CPUs keep waking a guest soon after it halts, its CPU spins for a moment instead of
// halting. That saves the waker an IPI, and the guest the exit latency of a C-state. The window doubles after
// each halt that a longer one would have covered, and closes after one that is longer than any window, so an
// idle guest does not poll. Any other work ends the polling.

const (
	firstHaltPollMicros = 10
	maxHaltPollMicros   = 80
)

// pollHalt spins for g's window at most, and charges that time to g.
func (c *CPU) pollHalt(g *Guest, start, wake uint64) {
	end := earlier(start+g.haltPoll, wake)
	c.resched.Store(0)
	c.polls.Store(1)
	if c.offerIdle() && background.waiting.Load() == 0 {
		for g.kicked.Load()|c.resched.Load()|c.guestCount.Load() == 0 && !c.anyPending() && reg.ReadTSC() < end {
			pause()
			openWindow()
		}
	}
	c.polls.Store(0) // before the caller looks for a kick again
	clearIdle(c.number)
	c.dozes = 1
	c.handlePending()
	c.dozes = 0
	c.reserveTurn()
	spun := reg.ReadTSC() - start
	c.charge(g, spun)
	g.PollTicks.Add(spun)
}

// adaptHaltPoll adapts the polling window to the last halt: how long it lasted, and whether another CPU ended it.
func (g *Guest) adaptHaltPoll(halted uint64, woken bool) {
	switch {
	case halted > maxHaltPollMicros*ticksPerUs:
		g.haltPoll = 0
	case !woken:
		g.haltPoll /= 2
	case halted > g.haltPoll:
		g.haltPoll = min(max(2*g.haltPoll, firstHaltPollMicros*ticksPerUs), maxHaltPollMicros*ticksPerUs)
	}
}

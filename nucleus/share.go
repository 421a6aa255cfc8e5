package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// Shares between CPUs. Run times are compared over all of them: what each
// CPU's first waiting guest and its running one have had is published, so that
// a CPU whose guest has had its turn takes the one that has had least.

var (
	// guestsWaiting is how many guests wait in all queues, but for those that an
	// idle CPU is about to take. While it is 0 no guest has a time slice.
	guestsWaiting atomic.Uint32
	// headTime and runTime are virtual times plus 1; 0 stands for no guest.
	headTime, runTime [MaxCPUs]atomic.Uint64
	// waitSince is the TSC since when a guest waits in a CPU's queue, or one that
	// has been taken from it since; 0 if there can be none.
	waitSince [MaxCPUs]atomic.Uint64
	// contest is the TSC at which guests began to compete: one had to wait, and none
	// had for leadMicros. calm is when the last one that waited was taken.
	contest, calm atomic.Uint64
)

// How far a guest may be behind the one that has had least, because it slept:
// enough to run at once, too little to be owed its sleep. And how much run time
// ahead. What it had while nobody else wanted to run is not held against it.
const (
	wakeGainMicros = guestSliceMicros
	leadMicros     = 200_000
)

// addWaiting counts n more guests that wait.
func addWaiting(n uint32, now uint64) {
	if guestsWaiting.Add(n) == n && now-calm.Load() > leadMicros*ticksPerUs {
		contest.Store(now)
	}
}

// publishHead publishes c's first waiting guest to the other CPUs. c.lock is held.
func (c *CPU) publishHead() {
	v := uint64(0)
	if c.guestHead != 0 {
		v = guestAt(c.guestHead).vtime + 1
	}
	headTime[c.number].Store(v)
}

// leastTime is the least virtual time of all guests that run or wait.
func leastTime() (least uint64, any bool) {
	least = 1<<64 - 1
	for i := uint32(0); i < nCPU.Load(); i++ {
		if v := headTime[i].Load(); v != 0 && v-1 < least {
			least, any = v-1, true
		}
		if v := runTime[i].Load(); v != 0 && v-1 < least {
			least, any = v-1, true
		}
	}
	return least, any
}

// clampTime keeps a guest that begins to wait or run near the others. It looks at all
// CPUs, so it does not do that for each of many short sleeps.
func (g *Guest) clampTime(now uint64) {
	if now-g.clamped < preferMicros*ticksPerUs {
		return
	}
	g.clamped = now
	least, any := leastTime()
	if !any {
		return
	}
	if gain := wakeGainMicros * ticksPerUs; least > gain && g.vtime < least-gain {
		g.vtime = least - gain
	}
	lead := min(now-contest.Load(), leadMicros*ticksPerUs) + guestSliceMicros*ticksPerUs
	if most := least + g.weighted(lead); g.vtime > most {
		g.vtime = most
	}
}

// nextGuest takes the guest that runs next on c, or returns nil.
func (c *CPU) nextGuest() *Guest {
	if guestsWaiting.Load() == 0 {
		return c.popGuest() // others are about to take what they have
	}
	c.chosen = reg.ReadTSC()
	if g := c.nextOwed(c.chosen); g != nil {
		return g
	}
	return c.nextLeast()
}

// nextLeast takes the guest that has had least: c's own unless another CPU's has had
// clearly less.
func (c *CPU) nextLeast() *Guest {
	best, from := headTime[c.number].Load(), c
	for i := uint32(0); i < nCPU.Load(); i++ {
		h := headTime[i].Load()
		if h != 0 && (best == 0 || h+preferMicros*ticksPerUs < best) {
			best, from = h, &cpus[i]
		}
	}
	if best == 0 {
		return nil
	}
	return from.popGuest()
}

// passOver makes the guests that c, the calling CPU, was expected to take at once
// wait like all others: it does something else.
func (c *CPU) passOver() {
	n := uint32(0)
	c.lock.lock()
	for p := c.guestHead; p != 0; p = guestAt(p).next {
		n += guestAt(p).expected
		guestAt(p).expected = 0
	}
	c.expects.Store(0)
	if n != 0 {
		addWaiting(n, reg.ReadTSC())
	}
	c.lock.unlock()
	for ; n != 0; n-- {
		wakeIdle(c.number, firstGuestCPU, c)
	}
}

package nucleus

import "sync/atomic"

// The starvation limit. Virtual time alone lets a guest wait until the others have caught up: a
// light guest beside heavy ones for minutes. So a guest that has waited longer than the limit gets a
// short turn regardless of its run time. The turn is charged like any other, so shares follow the
// weights; only a guest that is due less than one short turn in that time gets more.
//
// A runnable guest thus waits at most the limit, plus a time slice, plus owedMicros for each other
// starved guest. Host threads precede all guests, and their time is not in this sum.

const (
	// starvationMicros is for few guests. Each that waits for a CPU adds twice the
	// time slice that it may use, so that equal guests come round by themselves.
	starvationMicros     = 200_000
	starvationEachMicros = 2 * guestSliceMicros
	// owedMicros is the length of a turn that a guest gets because it has waited.
	owedMicros = preferMicros
)

// longAgo is a time since when nobody can have waited.
const longAgo = 1

// starvationLimit returns how long a guest may wait, in ticks.
func starvationLimit() uint64 {
	perCPU := allWaiting() / max(nCPU.Load()-sparedCPUs, 1)
	return (starvationMicros + starvationEachMicros*uint64(perCPU)) * ticksPerUs
}

// beginWait notes since when g waits. A turn that was cut short ends no wait: what
// came before may come again.
func (g *Guest) beginWait(now uint64) {
	if g.waits.Load() == 0 || g.RunTicks-g.waitRun >= owedMicros*ticksPerUs {
		g.waits.Store(now)
		g.waitRun = g.RunTicks
	}
}

// endWait notes that g had a turn and did not need more.
func (g *Guest) endWait() {
	if g.waits.Load() != 0 {
		g.waits.Store(0)
	}
}

// nextOwed takes a guest that has waited for too long, on c or a sample of the CPUs, or returns nil.
func (c *CPU) nextOwed(now uint64) *Guest {
	limit := now - min(now, starvationLimit())
	if c.owes(limit) {
		if g := c.popOwed(limit, c); g != nil {
			return g
		}
	}
	for i, to := sample(now); i < to; i++ {
		if v := &cpus[i]; v != c && v.owes(limit) {
			if g := v.popOwed(limit, c); g != nil {
				return g
			}
		}
	}
	return nil
}

// owes reports whether a guest may have waited in c's queue since before limit.
func (c *CPU) owes(limit uint64) bool {
	since := waitSince[c.number].Load()
	return since != 0 && since < limit
}

// popOwed takes the guest from c's queue that has waited longest, if that was before
// limit and taker may run it. Otherwise it corrects waitSince, which knows of no guest that was taken.
func (c *CPU) popOwed(limit uint64, taker *CPU) *Guest {
	c.lock.lock()
	first, since := (*uintptr)(nil), ^uint64(0)
	for link := &c.guestHead; *link != 0; link = &guestAt(*link).next {
		if w := guestAt(*link).waits.Load(); w < since {
			first, since = link, w
		}
	}
	var g *Guest
	switch {
	case first == nil:
		waitSince[c.number].Store(0)
	case since < limit && !guestAt(*first).isPinnedElsewhere(taker):
		g = c.takeGuest(first)
		g.owed = 1
	default:
		waitSince[c.number].Store(since)
	}
	c.lock.unlock()
	return g
}

// hurry assigns the next free turn on any CPU to g, which is waiting.
func (g *Guest) hurry() {
	g.waits.Store(longAgo)
	for i := uint32(0); i < nCPU.Load(); i++ {
		waitSince[i].Store(longAgo)
	}
}

// shareOut begins a turn on c while guests wait. If that has been so in c's own queue
// for a whole time slice, another CPU has to share its time too: the one whose guest
// has had most of those that run undisturbed. Nobody else hears of guests that wait
// for a moment only, and of no guest more than one CPU at a time.
func (c *CPU) shareOut(now uint64) {
	switch {
	case c.guestCount.Load() == 0:
		c.shareAt = 0
	case c.shareAt == 0:
		c.shareAt = now + guestSliceMicros*ticksPerUs
	case now >= c.shareAt:
		c.shareAt = now + guestSliceMicros*ticksPerUs
		c.askOther()
	}
}

// slices reports whether the guest of c has a time slice. Any CPU may ask.
func (c *CPU) slices() bool { return atomic.LoadUint64(&c.guestSlice) != 0 }

// askOther imposes a time slice on the guest with the most run time, if it runs without one on another
// CPU.
func (c *CPU) askOther() {
	most, from := uint64(0), c
	for i := uint32(0); i < nCPU.Load(); i++ {
		if had := runTime[i].Load(); had > most && i != c.number && !cpus[i].slices() {
			most, from = had, &cpus[i]
		}
	}
	if from != c {
		sendIPI(from, vectorResched)
	}
}

package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// Shares between CPUs. Run times are compared between them: what each
// CPU's first waiting guest and its running one have had is published, so that
// a CPU whose guest has had its turn takes the one that has had least.

var (
	// guestsWaiting counts the guests that wait in all queues, but for those that an
	// idle CPU is about to take; see pinnedUnit. While it is 0 no guest has a time slice.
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

// addWaiting adds to guestsWaiting.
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
	c.publishMovable()
}

// sampleCPUs bounds the CPUs that one decision looks at, so that waking a guest costs no more on a large
// machine. Each decision takes another sample, and there are more decisions with more CPUs.
const sampleCPUs = 8

// sample returns a range of CPUs, chosen by the time.
func sample(now uint64) (from, to uint32) {
	n := nCPU.Load()
	if n <= sampleCPUs {
		return 0, n
	}
	random := now * 0x9E3779B97F4A7C15 >> 32
	from = uint32(random*uint64((n+sampleCPUs-1)/sampleCPUs)>>32) * sampleCPUs
	from = min(from, n-sampleCPUs)
	return from, from + sampleCPUs
}

// leastTime is the least virtual time of the guests that run or wait on a sample of the CPUs.
func leastTime(now uint64) (least uint64, any bool) {
	least = 1<<64 - 1
	for i, to := sample(now); i < to; i++ {
		if v := headTime[i].Load(); v != 0 && v-1 < least {
			least, any = v-1, true
		}
		if v := runTime[i].Load(); v != 0 && v-1 < least {
			least, any = v-1, true
		}
	}
	return least, any
}

// clampTime keeps a guest that begins to wait or run near the others. It looks at other
// CPUs, so it does not do that for each of many short sleeps.
func (g *Guest) clampTime(now uint64) {
	if now-g.clamped < preferMicros*ticksPerUs {
		return
	}
	g.clamped = now
	least, any := leastTime(now)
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
	if reservedWaiting.Load() != 0 {
		if g := c.nextDue(c.chosen); g != nil {
			return g
		}
	}
	return c.nextLeast()
}

// nextLeast takes the guest that has had least: c's own unless another CPU's has had clearly less. Only a
// CPU that would idle otherwise looks beyond a sample.
func (c *CPU) nextLeast() *Guest {
	best := c.leastHead(sample(c.chosen))
	if best == nil {
		best = c.leastHead(0, nCPU.Load())
	}
	switch best {
	case nil:
		return nil
	case c:
		return c.popGuest()
	}
	return best.popMovable()
}

// leastHead returns c or that CPU of a range whose first waiting guest should run next on c, or nil.
func (c *CPU) leastHead(from, to uint32) *CPU {
	least, best := headTime[c.number].Load(), c
	for i := from; i < to; i++ {
		h := offeredTime(i)
		if h != 0 && (least == 0 || h+preferMicros*ticksPerUs < least) {
			least, best = h, &cpus[i]
		}
	}
	if least == 0 {
		return nil
	}
	return best
}

// passOver makes the guests that c, the calling CPU, was expected to take at once
// wait like all others: it does something else.
func (c *CPU) passOver() {
	n := uint32(0)
	c.lock.lock()
	for p := c.guestHead; p != 0; p = guestAt(p).next {
		n += guestAt(p).expected * guestAt(p).waitUnit()
		guestAt(p).expected = 0
	}
	c.expects.Store(0)
	if n != 0 {
		addWaiting(n, reg.ReadTSC())
	}
	c.lock.unlock()
	for n %= pinnedUnit; n != 0; n-- {
		wakeIdle(c.number, &guestFree, c)
	}
}

package nucleus

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"ringo/nucleus/reg"
)

// Three classes share a CPU. Host threads run Go; they come first, first come
// first served, with a time slice when others wait. Guests run when no host
// thread wants the CPU (sched_guest.go), and background threads last (background.go).

const sliceMicros = 4000

// idleMask has a bit for each CPU that halts for want of work.
var idleMask [MaxCPUs / 64]atomic.Uint64

// queuedMask has a bit for each CPU at which a host thread waits, so that an idle CPU need not look at all
// of them. A bit changes under its CPU's lock.
var queuedMask [MaxCPUs / 64]atomic.Uint64

// nextQueued returns the first such CPU from a number on, or MaxCPUs.
func nextQueued(from uint32) uint32 {
	for ; from < nCPU.Load(); from = from&^63 + 64 {
		if m := queuedMask[from/64].Load() >> (from % 64); m != 0 {
			return from + uint32(bits.TrailingZeros64(m))
		}
	}
	return MaxCPUs
}

func setIdle(n uint32)   { idleMask[n/64].Or(1 << (n % 64)) }
func clearIdle(n uint32) { idleMask[n/64].And(^uint64(1 << (n % 64))) }

// takeIdle claims an idle CPU that is not in except, by clearing its bit. It tries prefer first, and then its
// neighbours on the same NUMA node.
func takeIdle(prefer uint32, except *cpuSet) (uint32, bool) {
	if nCPU.Load() <= 64 && idleMask[0].Load()&^except[0].Load() == 0 {
		return 0, false
	}
	if cores.hybrid && cpus[prefer].slow != 0 {
		if n, ok := takeIdleOf(&cores.performance, except); ok {
			return n, true
		}
	}
	w, bit := &idleMask[prefer/64], uint64(1)<<(prefer%64)
	if w.Load()&^except[prefer/64].Load()&bit != 0 && w.And(^bit)&bit != 0 {
		return prefer, true
	}
	if cores.hybrid {
		if n, ok := takeIdleCore(except); ok {
			return n, true
		}
	}
	if numa.count != 0 {
		if n, ok := takeIdleOf(&numa.cpus[cpus[prefer].node], except); ok {
			return n, true
		}
	}
	return takeIdleOf(nil, except)
}

// takeIdleOf claims an idle CPU among the CPUs in mask, or among all if mask is nil.
func takeIdleOf(mask, except *cpuSet) (uint32, bool) {
	for i := uint32(0); i <= nCPU.Load()/64 && i < uint32(len(idleMask)); i++ {
		allowed := ^except[i].Load()
		if mask != nil {
			allowed &= mask[i].Load()
		}
		for m := idleMask[i].Load() & allowed; m != 0; m = idleMask[i].Load() & allowed {
			b := uint32(bits.TrailingZeros64(m))
			if old := idleMask[i].And(^uint64(1 << b)); old>>b&1 != 0 {
				return i*64 + b, true
			}
		}
	}
	return 0, false
}

// pushThread puts t at the end of c's queue. c.lock is held.
func (c *CPU) pushThread(t *Thread) {
	t.next = 0
	if c.runTail != 0 {
		threadAt(c.runTail).next = t.id
	} else {
		c.runHead = t.id
	}
	c.runTail = t.id
	if c.interleaving.until != 0 {
		c.interleaving.held++
	} else if c.runCount.Add(1) == 1 {
		queuedMask[c.number/64].Or(1 << (c.number % 64))
	}
}

// popThread takes the first thread of c's queue, or returns nil.
func (c *CPU) popThread() *Thread {
	if c.runCount.Load() == 0 {
		return nil
	}
	c.lock.lock()
	id := c.runHead
	if c.runCount.Load() == 0 {
		c.lock.unlock()
		return nil
	}
	t := threadAt(id)
	c.runHead = t.next
	if c.runHead == 0 {
		c.runTail = 0
		queuedMask[c.number/64].And(^uint64(1 << (c.number % 64)))
	}
	c.runCount.Store(c.runCount.Load() - 1)
	c.lock.unlock()
	return t
}

// ready makes a claimed or new thread runnable and finds it a CPU: an idle
// one, one that runs no host thread, else its own.
func ready(t *Thread) {
	self := thisCPU()
	if t.inBackground() {
		self.readyBackground(t)
		return
	}
	n, ok := takeIdle(t.cpu, &background.spare)
	if !ok {
		n, ok = takeIdle(t.cpu, &noCPUs)
	}
	if !ok {
		n = leastBusy(t.cpu, self)
	}
	c := &cpus[n]
	t.state.Store(threadRunnable)
	c.lock.lock()
	c.pushThread(t)
	c.lock.unlock()
	poke(c, self)
	if !ok {
		wakeIdle(c.number, &noCPUs, self)
	}
}

// wakeIdle wakes an idle CPU that is not in except, for work that was just queued on CPU n. A CPU may have gone idle
// since the queue was chosen. One that goes idle later finds the work itself (mayHalt): it announces that it is idle
// before it checks the queues, and the work was queued before wakeIdle reads the announcements.
func wakeIdle(n uint32, except *cpuSet, self *CPU) {
	if i, ok := takeIdle(n, except); ok {
		poke(&cpus[i], self)
	}
}

// leastBusy finds a CPU without a host thread, the preferred one and the
// caller's first: one that runs a guest will do, since host threads come
// before guests everywhere.
func leastBusy(prefer uint32, self *CPU) uint32 {
	if cpus[prefer].free() {
		return prefer
	}
	if self.free() {
		return self.number
	}
	for i := uint32(0); i < nCPU.Load(); i++ {
		if cpus[i].free() {
			return i
		}
	}
	return prefer
}

// free reports whether c neither runs a host thread nor has one waiting.
func (c *CPU) free() bool {
	return c.busy.Load() == 0 && c.runCount.Load() == 0 && atomic.LoadUint64(&c.interleaving.until) == 0
}

// poke makes c look at its queues soon.
func poke(c, self *CPU) {
	c.resched.Store(1)
	if c != self {
		sendIPI(c, vectorResched)
	}
}

// yield puts the current thread at the end of the queue.
func (c *CPU) yield(t *Thread) *Thread {
	c.account(t)
	if t.inBackground() {
		pushBackground(t)
		if c.runCount.Load()|c.guestCount.Load() != 0 {
			wakeIdle(c.number, &background.spare, c)
		}
		return schedule(c)
	}
	t.state.Store(threadRunnable)
	c.lock.lock()
	c.pushThread(t)
	c.lock.unlock()
	return schedule(c)
}

// block ends the turn of the current thread, which is already marked as waiting, and returns the next
// thread to resume. The caller must have called account before it published that state.
func (c *CPU) block() *Thread { return schedule(c) }

// account charges the time since t was resumed.
func (c *CPU) account(t *Thread) {
	now := reg.ReadTSC()
	t.ticks += now - t.started
	c.stats.HostTicks += now - t.started
	t.started = now
}

// dispatch makes t the thread that c runs.
func (c *CPU) dispatch(t *Thread) *Thread {
	t.state.Store(threadRunning)
	t.cpu = c.number
	t.started = reg.ReadTSC()
	c.busy.Store(1)
	if c.expects.Load() != 0 {
		c.passOver()
	}
	c.stats.Switches++
	c.sliceOver, c.sliceEnd = 0, 0
	c.reviewAfter = 0
	if t.lends == 0 {
		c.reviewAfter = reservedSlice()
	} else if c.interleaving.displaced != 0 {
		c.endDisplacement(t.started)
	}
	if t.turn != turnOrdinary {
		c.beginBackgroundTurn(t)
	} else if c.runCount.Load()|c.guestCount.Load() != 0 {
		c.startSlice(t.started)
	}
	return t
}

// startSlice limits the current host thread's turn: another waits. Guests that wait
// do not end it, but another CPU hears of them then.
func (c *CPU) startSlice(now uint64) {
	c.sliceEnd = now + sliceMicros*ticksPerUs
	if c.reviewAfter != 0 {
		if c.interleaves(now) { // the thread that waits may be a vCPU's
			c.sliceEnd = now + reservedSlice()
		}
		c.scheduleReview(now)
	}
	c.armBy(c.sliceEnd)
}

// schedule finds what c does next and returns the thread to resume. It runs
// guests and idles inside.
func schedule(c *CPU) *Thread {
	if c.wants != 0 {
		c.passSoftirqs()
	}
	if c.turn != turnOrdinary {
		c.endBackgroundTurn(reg.ReadTSC())
	}
	for {
		if c.interleaving.displaced != 0 {
			c.interleave(reg.ReadTSC())
		}
		c.reserveTurn()
		c.resched.Store(0)
		c.busy.Store(0)
		c.sliceEnd, c.reviewAt = 0, 0
		tlbPoll()
		if t := c.popThread(); t != nil {
			return c.dispatch(t)
		}
		if t := c.steal(); t != nil {
			return c.dispatch(t)
		}
		if c.runsGuests() {
			if t := c.runGuests(); t != nil {
				return c.dispatch(t)
			}
		}
		if c.interleaving.until != 0 {
			c.releaseThreads()
		} else if c.runCount.Load() == 0 && c.guestCount.Load() == 0 {
			if t := c.spareThread(); t != nil {
				return c.dispatch(t)
			}
			c.idleOnce()
		}
	}
}

// steal takes a host thread that waits on another CPU, unless a pinned guest waits for c.
func (c *CPU) steal() *Thread {
	if c.interleaving.until != 0 || c.pinnedCount.Load() != 0 {
		return nil
	}
	for i := nextQueued(c.number + 1); i < MaxCPUs; i = nextQueued(i + 1) {
		if t := cpus[i].popThread(); t != nil {
			return t
		}
	}
	for i := nextQueued(0); i < c.number; i = nextQueued(i + 1) {
		if t := cpus[i].popThread(); t != nil {
			return t
		}
	}
	return nil
}

// idleOnce halts until something comes, and handles it. If there is something that c
// could do, it lets the interrupts in without that, and returns false.
func (c *CPU) idleOnce() bool {
	start := reg.ReadTSC()
	c.stats.IdleSince = start
	halts := c.mayHalt()
	if halts {
		if clearsBuffers {
			clearBuffers()
		}
		if deepIdle.ticks != 0 && c.idlesDeep(start) {
			c.stats.DeepIdles++
			mwaitWindow(uintptr(unsafe.Pointer(&c.gdt)), deepIdle.hint) // nothing writes that line
		} else {
			haltWindow()
		}
	} else {
		openWindow()
	}
	clearIdle(c.number)
	c.idle.Store(0)
	tlbPoll()
	c.stats.IdleSince = 0
	c.stats.IdleTicks += reg.ReadTSC() - start
	c.handlePending()
	return halts
}

// mayHalt announces that c idles, and reports whether there still is nothing that it could do.
func (c *CPU) mayHalt() bool {
	c.idle.Store(1)
	return c.offerIdle() && background.waiting.Load() == 0
}

// offerIdle lets others claim c, and reports whether still no host thread waits on any CPU, and no guest that can move.
func (c *CPU) offerIdle() bool {
	setIdle(c.number)
	if c.resched.Load() != 0 || c.runsGuests() && movableWaits() || c.anyPending() {
		return false
	}
	return nextQueued(0) == MaxCPUs
}

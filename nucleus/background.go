package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// The background class: threads that do management work (SetBackground), and the garbage collector's.
// They wait in one queue, and get two kinds of turns.
//
// A spare turn is time that nobody else wants. The CPU still counts as idle, and the first thread or guest
// that claims it ends the turn.
//
// A reserved turn is a short slice of a busy CPU, so that guests cannot stall management, nor a thread that
// waits for one of its locks. Host threads that wait go first.

const (
	reservedMicros = 100
	// Reserved turns take at most 1/reservedParts of a CPU.
	reservedParts = 8
	// A reserved turn is due at most maxGapSlices slices after the last background turn.
	maxGapSlices = 64
)

// reservedSlice is the length of a reserved turn, in ticks.
func reservedSlice() uint64 { return reservedMicros * ticksPerUs << slowdown }

// Kinds of turns.
const (
	turnOrdinary uint32 = iota
	turnSpare
	turnReserved
)

var background struct {
	lock       spinlock
	head, tail uint32
	waiting    atomic.Uint32
	// spare has the CPUs that are in a spare turn.
	spare cpuSet
	// lockWaiters counts the ordinary threads that sleep for a lock of the runtime (inheritance.go).
	lockWaiters atomic.Uint32
}

// inBackground reports whether t is in the background class now. No thread is while the runtime stops the world, since
// everything then waits for every thread.
func (t *Thread) inBackground() bool { return t.hasBackgroundWork() && !worldStops() && !t.inherits() }

func (t *Thread) hasBackgroundWork() bool { return t.background != 0 || t.collects() }

func pushBackground(t *Thread) {
	b := &background
	t.next = 0
	t.state.Store(threadRunnable)
	b.lock.lock()
	if b.head != 0 {
		threadAt(b.tail).next = t.id
	} else {
		b.head = t.id
	}
	b.tail = t.id
	b.waiting.Add(1)
	b.lock.unlock()
}

// popBackground takes the first thread for a turn of that kind, or returns nil.
func popBackground(turn uint32) (t *Thread) {
	b := &background
	b.lock.lock()
	if b.head != 0 {
		t = threadAt(b.head)
		b.head, t.turn = t.next, turn
		b.waiting.Add(^uint32(0))
	}
	b.lock.unlock()
	return t
}

// readyBackground queues t and wakes an idle CPU for it. If none is idle, the calling CPU c runs it in a reserved turn.
func (c *CPU) readyBackground(t *Thread) {
	pushBackground(t)
	n, ok := takeIdle(t.cpu, &background.spare)
	if ok {
		poke(&cpus[n], c)
	}
	if !ok || n == c.number {
		c.reserveTurn()
	}
}

// reserveTurn moves a background thread to c's queue if a reserved turn is due, and sets the timer for the
// next. A CPU calls it whenever it schedules or its timer fires.
func (c *CPU) reserveTurn() {
	if background.waiting.Load() != 0 && c.turn == turnOrdinary {
		c.reserveTurnAt(reg.ReadTSC())
	}
}

func (c *CPU) reserveTurnAt(now uint64) {
	due := c.reservedAt
	if s := &c.interleaving; c.runCount.Load() != 0 || s.displaced|s.until != 0 {
		due += maxGapSlices * reservedSlice()
	}
	switch {
	case now >= due || worldStops():
		c.promoteBackground(now)
		if background.waiting.Load() != 0 {
			c.armBy(c.reservedAt)
		}
	case now < c.reservedAt:
		c.armBy(c.reservedAt)
	default:
		c.armBy(now + reservedSlice())
	}
}

// promoteBackground queues a reserved turn on c, the calling CPU.
func (c *CPU) promoteBackground(now uint64) {
	c.reservedAt = now + reservedParts*reservedSlice()
	if t := popBackground(turnReserved); t != nil {
		c.lock.lock()
		c.pushThread(t)
		c.lock.unlock()
		c.resched.Store(1)
	}
}

// spareThread returns a background thread for c, which has found nothing else to do, or nil.
func (c *CPU) spareThread() *Thread {
	if background.waiting.Load() == 0 || !c.offerIdle() {
		return nil
	}
	return popBackground(turnSpare)
}

// beginBackgroundTurn completes the dispatch of a thread from popBackground.
func (c *CPU) beginBackgroundTurn(t *Thread) {
	c.turn, t.turn, c.turnStart = t.turn, turnOrdinary, t.started
	if c.turn == turnSpare {
		background.spare[c.number/64].Or(1 << (c.number % 64))
		c.sliceEnd = t.started + c.spareSlice(t.started)
	} else {
		c.reservedAt = t.started
		c.sliceEnd = t.started + reservedSlice()
		c.noteDisplacement(t.started)
	}
	c.armBy(c.sliceEnd)
}

// spareSlice returns the length of a spare turn that begins now.
//
// If a vCPU's thread has just blocked here, c may only be spare because the vCPU waits for a background thread: for a
// worker that scans its stack, or for the holder of a lock. Short turns let that thread come up soon.
func (c *CPU) spareSlice(now uint64) uint64 {
	slice := sliceMicros * ticksPerUs
	if now-c.vcpuBlocked < slice {
		return reservedSlice()
	}
	return slice
}

// endBackgroundTurn postpones the next reserved turn. Spare time counts towards the share, but builds up no debt.
func (c *CPU) endBackgroundTurn(now uint64) {
	if c.interleaving.displaced == 0 { // else it is part of that
		c.chargeBackground(c.reservedAt, now-c.turnStart)
	}
	if c.turn == turnSpare {
		clearIdle(c.number)
		background.spare[c.number/64].And(^uint64(1 << (c.number % 64)))
		c.reservedAt = min(c.reservedAt, now+(reservedParts-1)*reservedSlice())
	}
	c.turn = turnOrdinary
}

// chargeBackground charges ticks of background work: the next reserved turn is due once they are no more than the
// class's share of the time since from.
func (c *CPU) chargeBackground(from, ticks uint64) {
	c.reservedAt = min(from+reservedParts*ticks, c.turnStart+maxGapSlices*reservedSlice())
}

// scheduleReview makes c check, at doubling intervals, whether its thread has joined the class. The runtime can make
// any thread a GC worker without a system call.
func (c *CPU) scheduleReview(now uint64) {
	c.reviewAt, c.staleTimer = now+c.reviewAfter, 1
	c.reviewAfter = min(2*c.reviewAfter, sliceMicros*ticksPerUs)
	c.noteDisplacement(now)
	c.armBy(c.reviewAt)
}

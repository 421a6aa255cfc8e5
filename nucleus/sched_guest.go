package nucleus

import (
	"sync/atomic"
	"unsafe"

	"ringo/nucleus/reg"
)

// The guest class: a queue per CPU, ordered by weighted run time. Each CPU
// takes the guest that has had least, wherever it waits (share.go).

const guestSliceMicros = 3000

// States of a Guest. Whoever takes it from guestHalted to guestClaimed makes
// it runnable.
const (
	guestIdle uint32 = iota // its owner runs Go
	guestRunnable
	guestRunning
	guestHalted
	guestClaimed
	guestResting // has used up its cap, or is slowed down: cap.go
)

// guestRunFn is the backend's run function.
var guestRunFn func(*Guest, *VendorWords) Verdict

// SetGuestRun sets the backend's run function, a plain top-level one, before
// the first Enter. It gets the backend's own words of the calling CPU.
func SetGuestRun(run func(*Guest, *VendorWords) Verdict) { guestRunFn = run }

func guestAt(p uintptr) *Guest { return (*Guest)(unsafe.Pointer(p)) }

func (g *Guest) addr() uintptr { return uintptr(unsafe.Pointer(g)) }

// Seen takes the kicked flag. The run function calls it before it looks at
// what a kick may be about, so that a later kick is seen the next time.
func (g *Guest) Seen() bool {
	return g.kicked.Load() != 0 && g.kicked.Swap(0) != 0
}

// PreemptOn reports whether the run function must return VerdictPreempt. words are the backend's own of
// the calling CPU.
func PreemptOn(words *VendorWords) bool {
	c := cpuOf(words)
	return c.runCount.Load()|c.guestOver != 0
}

// EndTurn makes PreemptOn true until the guest has left the CPU.
func EndTurn(words *VendorWords) { cpuOf(words).guestOver = 1 }

// cpuOf is the CPU that has a backend's words.
func cpuOf(words *VendorWords) *CPU {
	return (*CPU)(unsafe.Add(unsafe.Pointer(words), -int(unsafe.Offsetof(CPU{}.Vendor))))
}

// TakeInterrupts lets the interrupts in that the host has pending, and
// serves them.
func TakeInterrupts() {
	c := thisCPU()
	openWindow()
	c.handlePending()
}

// ForceExit ends the next entry of a guest on this CPU as soon as its injected event is delivered.
func ForceExit() { sendIPI(thisCPU(), vectorPosted) }

// TakeInterrupt serves an interrupt that the processor has acknowledged for the
// host: the local APIC counts it as in service, and no stub has run for it.
func TakeInterrupt(vector uint32) { thisCPU().interrupt(vector) }

// Wake makes g look at its memory again: from a halt, or out of the guest if
// it runs on another CPU. Nucleus code only.
func (g *Guest) Wake() {
	g.kicked.Store(1)
	switch g.state.Load() {
	case guestRunning:
		self := thisCPU()
		if c := &cpus[g.cpu.Load()]; c != self && c.polls.Load() == 0 {
			sendIPI(c, vectorResched)
		}
	case guestHalted:
		if g.state.CompareAndSwap(guestHalted, guestClaimed) {
			cancelTimer(threadAt(g.thread))
			guestReady(g)
		}
	case guestResting:
		if g.endRest() {
			guestReady(g)
		}
	case guestRunnable:
		if guestWantedFn(g) {
			g.hurry()
		}
	}
}

// guestReady queues a claimed guest: on its own CPU if that idles, else on an idle
// one, else on its own again. But it goes to the calling one if that has nothing to do,
// or if its own has a host thread to run: only the calling one can set its timer so
// that the guest does not wait behind such a thread for long (startSlice).
func guestReady(g *Guest) {
	self := thisCPU()
	if g.pin != 0 {
		pinnedReady(g, self)
		return
	}
	n := g.cpu.Load()
	if !cpus[n].runsGuests() {
		n = firstGuestCPU
	}
	ok := n == self.number && self.looks()
	if !ok {
		if i, found := takeIdle(n, &guestFree); found {
			n, ok = i, true
		}
	}
	if !ok && self.runsGuests() && (self.busy.Load() == 0 && self.guest == 0 || atomic.LoadUintptr(&cpus[n].guest) == 0) {
		n = self.number
	}
	c := &cpus[n]
	g.state.Store(guestRunnable)
	g.expected = 0
	if ok {
		g.expected = 1
	}
	c.lock.lock()
	c.pushGuest(g)
	c.lock.unlock()
	switch {
	case c.turn == turnSpare:
		poke(c, self)
	case ok && c == self: // and looks at its queues next
	case ok || c != self && atomic.LoadUintptr(&c.guest) != 0:
		poke(c, self) // it wakes up, or looks whether g comes before its guest
	case c == self:
		c.preferWaiting()
		c.armGuest()
		if c.busy.Load() != 0 && c.sliceEnd == 0 {
			c.startSlice(reg.ReadTSC())
		}
	default: // a host thread runs there, and the calling CPU runs no guests
		self.askOther()
	}
	if !ok {
		wakeIdle(n, &guestFree, self)
	}
}

// looks reports whether c, the calling CPU, does nothing and has nothing to do: what
// is queued now is what it does next.
func (c *CPU) looks() bool {
	return c.busy.Load() == 0 && c.guest == 0 && c.runCount.Load() == 0 && c.guestCount.Load() == 0
}

// pushGuest enters g by its virtual time. c.lock is held.
func (c *CPU) pushGuest(g *Guest) {
	now := reg.ReadTSC()
	g.clampTime(now)
	g.beginWait(now)
	if since := waitSince[c.number].Load(); since == 0 || g.waits.Load() < since {
		waitSince[c.number].Store(g.waits.Load())
	}
	link := &c.guestHead
	for *link != 0 && guestAt(*link).vtime <= g.vtime {
		link = &guestAt(*link).next
	}
	g.next = *link
	*link = g.addr()
	c.guestCount.Store(c.guestCount.Load() + 1)
	c.publishHead()
	if g.pin != 0 {
		c.pinnedCount.Add(1)
	}
	if g.reserves() {
		c.addReserved(g, now)
	}
	if g.expected != 0 {
		c.expects.Store(c.expects.Load() + 1)
	} else {
		addWaiting(g.waitUnit(), now)
	}
}

// preferMicros keeps guests from changing places all the time.
const preferMicros = 250

// preferWaiting ends the turn of the guest that runs here if one that waits
// comes before it: by a reservation, or else because it has had clearly less.
func (c *CPU) preferWaiting() {
	if c.guest == 0 || c.guestCount.Load() == 0 || guestAt(c.guest).owed != 0 {
		return
	}
	g, now := guestAt(c.guest), reg.ReadTSC()
	if c.quick != 0 || c.blocksPinned(g) && anyIdleGuestCPU() {
		c.guestOver = 1
		return
	}
	if c.preferDue(g, now) {
		return
	}
	c.lock.lock()
	least := uint64(1<<64 - 1)
	if c.guestHead != 0 {
		least = guestAt(c.guestHead).vtime + preferMicros*ticksPerUs
	}
	c.lock.unlock()
	if least < g.vtime+g.weighted(now-c.guestStart) {
		c.guestOver = 1
	}
}

// popGuest takes the guest that is owed most, or returns nil.
func (c *CPU) popGuest() *Guest {
	if c.guestCount.Load() == 0 {
		return nil
	}
	c.lock.lock()
	var g *Guest
	if c.guestHead != 0 {
		g = c.takeGuest(&c.guestHead)
	}
	c.lock.unlock()
	return g
}

// takeGuest takes the guest out of c's queue that link names. c.lock is held.
func (c *CPU) takeGuest(link *uintptr) *Guest {
	g := guestAt(*link)
	*link = g.next
	c.guestCount.Store(c.guestCount.Load() - 1)
	c.publishHead()
	if g.pin != 0 {
		c.pinnedCount.Add(^uint32(0))
	}
	if g.reserves() {
		c.removeReserved()
	}
	if g.expected != 0 {
		c.expects.Store(c.expects.Load() - 1)
	} else if guestsWaiting.Add(-g.waitUnit()) == 0 {
		calm.Store(reg.ReadTSC())
	}
	return g
}

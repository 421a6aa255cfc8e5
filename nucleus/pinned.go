package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// Pinned guests. Such a guest runs on one CPU only, and so waits only in that CPU's queue, among the others and by the
// same rules. It does not own the CPU. But whatever else is there can move and it cannot, so that makes way: another
// guest or a host thread goes to an idle CPU at once, and a host thread to a busy one when its time slice is over.
//
// SetPin also sets g.cpu. A quick entry therefore looks at the pin only when a guest changes its CPU.

// pinnedUnit is what a pinned guest adds to guestsWaiting. The low half thus counts the guests that any CPU may
// take, and one load reads both counts. There are fewer threads than a half can count.
const pinnedUnit = 1 << 16

// movableTime has, for each CPU whose first waiting guest is pinned, the virtual time plus 1 of the first one that is
// not, or noMovable. It is 0 for other CPUs, so it is never written on a node without pins.
var movableTime [MaxCPUs]atomic.Uint64

const noMovable = 1<<64 - 1

// SetPin makes g run only on one of the GuestCPUs. They are numbered from 1 here, and 0 stands for any. The owner
// calls it outside Enter.
func (g *Guest) SetPin(guestCPU uint32) {
	if guestCPU == 0 || guestCPU > uint32(GuestCPUs()) {
		g.pin = 0
		return
	}
	g.pin = sparedCPUs + guestCPU
	g.cpu.Store(g.pin - 1)
}

// isPinnedElsewhere reports whether g may not run on c.
func (g *Guest) isPinnedElsewhere(c *CPU) bool { return g.pin != 0 && g.pin != c.number+1 }

// waitUnit is what g adds to guestsWaiting.
func (g *Guest) waitUnit() uint32 {
	if g.pin != 0 {
		return pinnedUnit
	}
	return 1
}

// movableWaits reports whether a guest waits that any CPU may take.
func movableWaits() bool { return guestsWaiting.Load()%pinnedUnit != 0 }

// allWaiting is the number of guests that wait.
func allWaiting() uint32 {
	n := guestsWaiting.Load()
	return n/pinnedUnit + n%pinnedUnit
}

// firstMovable returns the link to the first guest in c's queue that is not pinned, or to the end. c.lock is held.
func (c *CPU) firstMovable() *uintptr {
	link := &c.guestHead
	for *link != 0 && guestAt(*link).pin != 0 {
		link = &guestAt(*link).next
	}
	return link
}

// publishMovable keeps movableTime up to date. c.lock is held.
func (c *CPU) publishMovable() {
	v := uint64(0)
	if link := c.firstMovable(); link != &c.guestHead {
		v = noMovable
		if *link != 0 {
			v = guestAt(*link).vtime + 1
		}
	}
	if movableTime[c.number].Load() != v {
		movableTime[c.number].Store(v)
	}
}

// offeredTime is the virtual time plus 1 of the guest that another CPU would take from CPU n, or 0.
func offeredTime(n uint32) uint64 {
	switch v := movableTime[n].Load(); v {
	case 0:
		return headTime[n].Load()
	case noMovable:
		return 0
	default:
		return v
	}
}

// popMovable takes the first guest that another CPU may run, or returns nil.
func (c *CPU) popMovable() *Guest {
	c.lock.lock()
	var g *Guest
	if link := c.firstMovable(); *link != 0 {
		g = c.takeGuest(link)
	}
	c.lock.unlock()
	return g
}

// pinnedReady queues a claimed guest that is pinned.
func pinnedReady(g *Guest, self *CPU) {
	n := g.pin - 1
	c := &cpus[n]
	bit := uint64(1) << (n % 64)
	g.state.Store(guestRunnable)
	g.expected = 0
	if c == self && c.looks() || idleMask[n/64].And(^bit)&bit != 0 {
		g.expected = 1
	}
	c.lock.lock()
	c.pushGuest(g)
	c.lock.unlock()
	poke(c, self)
	if c == self {
		c.preferWaiting()
		c.armGuest()
	}
}

// anyIdleGuestCPU reports whether a CPU that runs guests is idle.
func anyIdleGuestCPU() bool {
	for i := uint32(0); i*64 < nCPU.Load(); i++ {
		if idleMask[i].Load()&^guestFree[i].Load() != 0 {
			return true
		}
	}
	return false
}

// blocksPinned reports whether g, which can move, keeps a pinned guest waiting for c.
func (c *CPU) blocksPinned(g *Guest) bool { return c.pinnedCount.Load() != 0 && g.pin == 0 }

// makeWay moves t, the host thread that runs on c, to another CPU because a pinned guest waits here. It returns the
// thread to resume, which is t if that stays.
func (c *CPU) makeWay(t *Thread) *Thread {
	n, ok := uint32(0), false
	if t.lends == 0 || c.sliceOver != 0 { // a vCPU's thread is about to enter its guest again
		n, ok = takeIdle(c.number, &noCPUs)
	}
	if !ok && c.sliceOver != 0 {
		n, ok = c.otherWithoutPins()
	}
	if !ok {
		c.sliceOver = 0
		if c.sliceEnd == 0 {
			c.startSlice(reg.ReadTSC())
		}
		return t
	}
	c.account(t)
	to := &cpus[n]
	t.state.Store(threadRunnable)
	to.lock.lock()
	to.pushThread(t)
	to.lock.unlock()
	poke(to, c)
	return schedule(c)
}

// otherWithoutPins finds another CPU that has no host thread, and for which no pinned guest waits.
func (c *CPU) otherWithoutPins() (uint32, bool) {
	for i := uint32(1); i < nCPU.Load(); i++ {
		other := &cpus[(c.number+i)%nCPU.Load()]
		if other.free() && other.pinnedCount.Load() == 0 {
			return other.number, true
		}
	}
	return 0, false
}

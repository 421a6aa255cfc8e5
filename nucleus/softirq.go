package nucleus

import (
	"math/bits"
	"sync/atomic"
	"syscall"
	"unsafe"

	"ringo/nucleus/reg"
)

// What a driver does after a message-signalled interrupt is done by the thread of a
// guest, if one is at hand on the CPU that got it: its guest runs or halts there, or it
// works for its guest and is about to enter it again. So Enter is to such work what the
// end of an interrupt is to Linux' softirqs. Otherwise the driver's goroutine does it,
// for which the poller, a thread for the goroutine, and the guest's thread take turns:
// that costs several times as much as most completions.

const (
	maxSoftirqs = 256
	// softMicros is how long a guest's thread may work on before the driver's goroutine
	// is woken after all.
	softMicros = 100
)

// What a CPU wants of the guest's thread that is at hand.
const (
	wantsSoftirqs = 1 << iota // to serve interrupts
	wantsPoller               // to give up its P
)

var (
	// softCounter has the counter of each handler, 0 where there is none.
	softCounter [maxSoftirqs]atomic.Uint32
	// softDue has a bit for each handler that is to be called.
	softDue [maxSoftirqs / 64]atomic.Uint64
)

// lends reports whether a guest's thread will soon be where it can serve an interrupt.
func (c *CPU) lends() bool {
	if c.guest != 0 || c.dozes != 0 {
		return true
	}
	return c.busy.Load() != 0 && (*Thread)(unsafe.Pointer(c.current)).lends != 0
}

// raiseSoftirq leaves an interrupt of c to the guest's thread that is at hand.
func (c *CPU) raiseSoftirq(n uint32) {
	softDue[n/64].Or(1 << (n % 64))
	c.wants |= wantsSoftirqs
	if c.guest != 0 {
		c.guestOver = 1
	} else if c.dozes == 0 {
		c.armBy(reg.ReadTSC() + softMicros*ticksPerUs)
		c.staleTimer = 1
	}
}

// signal adds one to a counter of Go's. If no thread waits for events, a guest's thread
// that keeps a P on c gives it up: one that gets it will look.
func (c *CPU) signal(fd uint32) {
	signalEvent(fd, 1)
	if pollHead != 0 {
		return
	}
	if c.quick != 0 {
		c.guestOver = 1
	} else if c.guest != 0 || !c.lends() {
		return
	}
	c.wants |= wantsPoller
}

// serve sends t, which is or was in Enter, to do what c wants.
func (c *CPU) serve(t *Thread) *Thread {
	e := syscall.EAGAIN
	if c.wants&wantsSoftirqs != 0 {
		e = syscall.EINTR
	}
	c.wants = 0
	return t.ret(errno(e))
}

// passSoftirqs wakes the drivers: the guest's thread has left c, or works on.
func (c *CPU) passSoftirqs() {
	for w := range softDue {
		for due := softDue[w].Swap(0); due != 0; due &= due - 1 {
			c.signal(softCounter[w*64+bits.TrailingZeros64(due)].Load())
		}
	}
	c.wants = 0
}

// bindSoftirq lets a message-signalled interrupt be served by handler n; or by the
// goroutine alone if there is none of that number.
func bindSoftirq(irq, n uint64) uint64 {
	v := errno(syscall.EINVAL)
	irqLock.lock()
	if b := bindingOf(irq); b != nil && b.gsi == noGSI {
		v, b.soft = 0, 0
		if n < maxSoftirqs {
			softCounter[n].Store(b.fd)
			b.soft = uint16(n) + 1
		}
	}
	irqLock.unlock()
	return v
}

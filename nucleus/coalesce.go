package nucleus

import "sync/atomic"

// Interrupt coalescing. A device model's interrupt for a guest that runs on another CPU costs an IPI and an
// exit. While they come in quick succession, senders leave the IPI out, and the guest's CPU collects them by its
// timer. A guest that halts is woken at once, so only one that has other work waits.

const (
	coalesceMicros = 50
	// Coalescing begins after coalesceAfter interrupts in a row, each within half a period of the one before.
	coalesceAfter = 4
)

// coalescing is the per-CPU state of interrupt coalescing.
type coalescing struct {
	guest  atomic.Uintptr // whose interrupts are collected, or 0
	until  uint64         // TSC at which that happens next, or 0
	last   uint64         // TSC of the last interrupt that came by an IPI
	streak uint32
}

// coalesced counts an interrupt for g, which runs and is marked as kicked, and reports whether its CPU will
// collect it. Go code may call it.
func (g *Guest) coalesced() bool {
	g.interrupts.Add(1)
	c := &cpus[g.cpu.Load()]
	return c.coalescing.guest.Load() == g.addr() && atomic.LoadUintptr(&c.guest) == g.addr()
}

// noteInterrupts is called after an IPI has forced an exit of g on c.
func (c *CPU) noteInterrupts(g *Guest, now uint64) {
	s := &c.coalescing
	if s.until != 0 || g.interrupts.Load() == 0 {
		return
	}
	g.interrupts.Store(0)
	s.streak++
	if now-s.last > coalesceMicros/2*ticksPerUs {
		s.streak = 0
	}
	s.last = now
	if s.streak >= coalesceAfter {
		s.until = now + coalesceMicros*ticksPerUs
		c.armBy(s.until)
		s.guest.Store(g.addr())
	}
}

// collectInterrupts ends a period, and begins another if that has saved an exit. The run function then looks for
// kicks.
func (c *CPU) collectInterrupts(now uint64) {
	s := &c.coalescing
	if c.guest == s.guest.Load() && guestAt(c.guest).interrupts.Swap(0) > 1 {
		s.until = now + coalesceMicros*ticksPerUs
		return
	}
	s.until, s.streak = 0, 0
	s.guest.Store(0)
}

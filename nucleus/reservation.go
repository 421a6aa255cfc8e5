package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// Reservations. A guest with one has a clock of its own, which its run time advances: at a reservation of a quarter
// of a CPU, by 4 ms for each millisecond. While that clock is behind the real one the guest is due, and runs before
// all guests that are not. Of several that are due, the one whose clock is furthest behind comes first.
//
// All its time counts, also what it gets by its weight. So a guest gets the greater of its reservation and its share,
// not their sum, and what it leaves goes to the others. Only host threads, background turns and starved guests come
// before it. Whoever admits guests must leave room for those.

const (
	// creditMicros is how far a guest's clock may be behind. It catches up on a wait of that length, but saves
	// nothing for later by sleeping.
	creditMicros = 100_000
	// debtMicros is the run time by which a guest may be ahead. It exceeds any turn that a guest gets for being due,
	// and bounds how long time on an idle machine is held against it.
	debtMicros = 4 * guestSliceMicros
)

var (
	// reservedWaiting is how many guests with a reservation are in all queues.
	reservedWaiting atomic.Uint32
	// dueAt is the earliest clock of those in a CPU's queue, or 0.
	dueAt [MaxCPUs]atomic.Uint64
)

// reservation is a guest's part of its VM's: percent of one CPU, divided into parts.
type reservation struct {
	percent, parts uint64
	clock          uint64 // as a TSC
	counted        uint64 // the guest's allUsed that clock includes
}

// SetReservation guarantees g one of parts equal parts of percent of a CPU. The owner calls it outside Enter.
func (g *Guest) SetReservation(percent, parts uint32) {
	r := &g.reservation
	if r.percent != uint64(percent) || r.parts != uint64(parts) {
		*r = reservation{percent: uint64(percent), parts: uint64(parts), clock: reg.ReadTSC(), counted: g.allUsed()}
	}
}

func (g *Guest) reserves() bool { return g.reservation.percent != 0 }

// allUsed is all time that was ever charged to g.
func (g *Guest) allUsed() uint64 { return g.capUsed + g.capPaid }

// clockAt returns the clock of g, which reserves, after it has run for ticks that are not charged yet.
func (g *Guest) clockAt(now, ticks uint64) uint64 {
	r := &g.reservation
	whole := 100 * max(r.parts, 1)
	ran := min(g.allUsed()-r.counted+ticks, 1<<48) // so that the product fits
	earliest := now - min(now-1, creditMicros*ticksPerUs)
	latest := now + debtMicros*ticksPerUs*whole/r.percent
	return min(max(r.clock+ran*whole/r.percent, earliest), latest)
}

// isDue reports whether g has had less than its reservation. It must not be in a queue.
func (g *Guest) isDue() bool {
	if !g.reserves() {
		return false
	}
	now := reg.ReadTSC()
	return g.clockAt(now, 0) <= now
}

// addReserved notes that g, which reserves, has entered c's queue. c.lock is held.
func (c *CPU) addReserved(g *Guest, now uint64) {
	g.reservation.clock = g.clockAt(now, 0)
	g.reservation.counted = g.allUsed()
	reservedWaiting.Add(1)
	c.publishDue()
}

// removeReserved notes that a guest that reserves has left c's queue. c.lock is held.
func (c *CPU) removeReserved() {
	reservedWaiting.Add(^uint32(0))
	c.publishDue()
}

func (c *CPU) publishDue() {
	v := uint64(0)
	if link := c.firstDue(c); link != nil {
		v = guestAt(*link).reservation.clock
	}
	dueAt[c.number].Store(v)
}

// firstDue returns the link to the guest in c's queue with the earliest clock that taker may run, or nil. c.lock is
// held.
func (c *CPU) firstDue(taker *CPU) (first *uintptr) {
	for link := &c.guestHead; *link != 0; link = &guestAt(*link).next {
		g := guestAt(*link)
		if !g.reserves() || g.isPinnedElsewhere(taker) {
			continue
		}
		if first == nil || g.reservation.clock < guestAt(*first).reservation.clock {
			first = link
		}
	}
	return first
}

// dueFor returns the earliest clock of the guests in c's queue that taker may run, or 0.
func (c *CPU) dueFor(taker *CPU) uint64 {
	v := dueAt[c.number].Load()
	if v == 0 || c == taker || c.pinnedCount.Load() == 0 {
		return v
	}
	v = 0
	c.lock.lock()
	if link := c.firstDue(taker); link != nil {
		v = guestAt(*link).reservation.clock
	}
	c.lock.unlock()
	return v
}

// nextDue takes the guest that is furthest behind its reservation, on c or a sample of the CPUs, or returns nil. It
// prefers c's own, unless another is clearly further behind.
func (c *CPU) nextDue(now uint64) *Guest {
	from, limit := (*CPU)(nil), now
	if own := dueAt[c.number].Load(); own != 0 && own <= now {
		from, limit = c, own-min(own, preferMicros*ticksPerUs)
	}
	for i, to := sample(now); i < to; i++ {
		if v := cpus[i].dueFor(c); v != 0 && v < limit {
			from, limit = &cpus[i], v
		}
	}
	if from == nil {
		return nil
	}
	from.lock.lock()
	var g *Guest
	if link := from.firstDue(c); link != nil && guestAt(*link).reservation.clock <= now {
		g = from.takeGuest(link)
	}
	from.lock.unlock()
	return g
}

// preferDue decides whether g, which runs on c, gives way to a waiting guest, if either is due. It reports false if
// neither is, and leaves the decision to their virtual times.
func (c *CPU) preferDue(g *Guest, now uint64) (decided bool) {
	limit := now
	if g.reserves() {
		if own := g.clockAt(now, now-min(now, c.guestStart)); own <= now {
			limit, decided = own-min(own, preferMicros*ticksPerUs), true
		}
	}
	if waits := dueAt[c.number].Load(); waits != 0 && waits <= limit {
		c.guestOver = 1
		return true
	}
	return decided
}

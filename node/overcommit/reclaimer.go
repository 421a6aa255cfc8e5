package overcommit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/memory"
)

const (
	// One worker takes batchPages from a VM before the next is chosen. Several take sharedBatches each,
	// so that they end at nearly the same time.
	batchPages, sharedBatches = 512, 8
	maxWorkers                = 16
	// After a round without progress the reclaimer rests: briefly while swap is written, longer
	// while a VM waits for pages that are fresh or pinned, longest while none waits.
	writeRest  = 2 * time.Millisecond
	waiterRest = 50 * time.Millisecond
	idleRest   = 250 * time.Millisecond
)

// workersFor is a quarter of the CPUs, and two where there are two: a worker displaces a vCPU.
func workersFor(cpus int) int { return min(max(cpus/4, 2), cpus, maxWorkers) }

// batch is the most pages of one eviction.
func (m *Manager) batch() int {
	if m.workers == 1 {
		return batchPages
	}
	return m.workers * sharedBatches * batchPages
}

// A step evicts pages of at least an age to a tier.
type step struct {
	to  memory.Tier
	age memory.Age
}

// coldSteps are taken in turn, each with all VMs.
var coldSteps = []step{
	{memory.DropZeros, memory.ColdAge},
	{memory.Compress, memory.ColdAge},
	{memory.SwapIncompressible, memory.ColdAge},
	{memory.SwapCompressed, memory.ColdAge},
	{memory.SwapResident, memory.ColdAge},
}

// stepsOf returns the steps from one tier to another, for pages of at least each age. Compressed pages go to swap only
// after resident pages of the same age were compressed, since a refault from swap costs most.
func stepsOf(first, last memory.Tier, ages ...memory.Age) (steps []step) {
	for _, age := range ages {
		for to := first; to <= last; to++ {
			steps = append(steps, step{to, age})
		}
	}
	return steps
}

// These are taken with one VM after the other. Idle pages were not accessed between the last two scans.
var (
	zeroSteps = []step{{memory.DropZeros, 0}}

	compressOlder = stepsOf(memory.Compress, memory.Compress, memory.ColdAge/2, memory.WarmAge)
	compressIdle  = stepsOf(memory.Compress, memory.Compress, 1)
	swapOlder     = stepsOf(memory.SwapIncompressible, memory.SwapResident, memory.ColdAge/2, memory.WarmAge)
	idleSteps     = stepsOf(memory.Compress, memory.SwapResident, 1)
	hotSteps      = stepsOf(memory.Compress, memory.SwapResident, 0)
	warmSteps     = slices.Concat(zeroSteps, compressOlder, swapOlder, idleSteps, hotSteps)
)

// idlePasses take idle pages, the older first. They begin with memory beyond the VMs' targets, and then go within the
// targets of VMs that do not refault. Such VMs compress all their idle pages before any go to swap, which may be slow.
var idlePasses = []struct {
	allowed excess
	steps   []step
}{
	{target, compressOlder}, {unclaimed, compressOlder}, {unclaimed, compressIdle},
	{target, swapOlder}, {unclaimed, swapOlder},
	{target, idleSteps}, {unclaimed, idleSteps},
}

// reclaim keeps the pool's free memory between its marks until ctx ends.
func (m *Manager) reclaim(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.pool.short:
		}
		for ctx.Err() == nil {
			r := m.newRound()
			if r.done() {
				break
			}
			m.reclaiming.Store(true)
			r.run()
			if r.taken > 0 {
				continue
			}
			rest := idleRest
			if r.writing() > 0 && m.swap.problem() == nil {
				rest = writeRest
			} else if m.pool.waiting.Load() {
				rest = waiterRest
			}
			wait.Sleep(ctx, rest)
		}
	}
}

// round is one pass over the steps.
type round struct {
	*Manager
	guests []*Guest
	taken  int // pages
}

func (m *Manager) newRound() *round { return &round{Manager: m, guests: m.attached()} }

// writing is the memory that will be free when its writes to swap have completed.
func (r *round) writing() (n int64) {
	for _, g := range r.guests {
		n += int64(g.space().Usage().Writing)
	}
	return n
}

// lack is what is missing up to the high mark. A VM that waits needs some in any case.
func (r *round) lack() int64 {
	lack := r.pool.mark(highPercent) - r.pool.free()
	if r.pool.waiting.Load() {
		return max(lack, 64<<10)
	}
	return lack
}

func (r *round) done() bool { return r.lack() <= 0 }

// run takes memory in the order of its cost, until there is enough.
func (r *round) run() {
	for _, s := range coldSteps {
		r.takeFrom(reservation, s)
	}
	r.takeFrom(target, zeroSteps...)
	if r.takeIdle() {
		r.takeFrom(target, hotSteps...)
		if r.mayUndercut() {
			r.takeFrom(reservation, warmSteps...)
		}
	}
	// If the pool has nothing to give, a VM with swap makes room within its own reservation.
	// Swap has buffers for a few at a time, so the VMs take turns.
	if r.taken > 0 || r.writing() > 0 {
		return
	}
	slices.SortStableFunc(r.guests, func(a, b *Guest) int { return a.lastTurn.Compare(b.lastTurn) })
	for _, g := range r.guests {
		if g.account.starving.Load() && !r.swap.busy() {
			g.lastTurn = time.Now()
			r.evictOldest(g)
		}
	}
}

// takeIdle is false if more idle pages are about to come, so that pages in use should stay.
func (r *round) takeIdle() (exhausted bool) {
	for _, p := range idlePasses {
		if !r.takeFrom(p.allowed, p.steps...) {
			return false
		}
	}
	// A chunk has one write at a time, so it gives its other pages only when that has ended.
	return !r.swap.moving() || !slices.ContainsFunc(r.guests, func(g *Guest) bool { return g.writesIdle() })
}

// mayUndercut reports whether VMs may lose warm pages within their targets. They must not for one that is
// beyond its own, and only faults faster than its pages can be evicted.
func (r *round) mayUndercut() bool {
	beyond := false
	for _, g := range r.guests {
		over := g.overTarget() >= int64(memory.Page4K)
		if !over && g.account.starving.Load() {
			return true
		}
		beyond = beyond || over && g.account.debt() > 0
	}
	return !beyond
}

// An excess is how much of the pool a step may take from a VM.
type excess func(g *Guest, s step) int64

// reservation leaves a VM what is reserved for it.
func reservation(g *Guest, s step) int64 {
	if s.to == memory.SwapCompressed {
		return int64(g.space().Usage().Compressed)
	}
	return g.account.debt() - int64(g.space().Usage().Writing)
}

// target also leaves it its share. Its compressed pages count against that.
func target(g *Guest, s step) int64 {
	return min(reservation(g, s), g.overTarget())
}

// unclaimed takes of its share too, unless it has lately needed evicted pages back.
func unclaimed(g *Guest, s step) int64 {
	if g.claimsShare() {
		return 0
	}
	return reservation(g, s)
}

// writesIdle reports whether the guest's last eviction was of idle pages, and writes to swap are under way.
func (g *Guest) writesIdle() bool { return g.evictedIdle && g.space().Usage().Writing > 0 }

func (g *Guest) overTarget() int64 {
	u := g.space().Usage()
	return int64(u.Resident-min(u.Resident, u.Writing)+g.store.Bytes()) - g.account.target.Load()
}

// takeFrom takes batches from the VM that is furthest above its target for its weight, each by the first
// step that yields. It is false if it has stopped to wait for swap.
func (r *round) takeFrom(allowed excess, steps ...step) bool {
	type candidate struct {
		*Guest
		steps []step // that are left
		over  int64
	}
	rate := func(c *candidate) { c.over = c.overTarget() / int64(c.definition().Weight) }
	all := make([]candidate, len(r.guests))
	for i, g := range r.guests {
		all[i] = candidate{Guest: g, steps: steps}
		rate(&all[i])
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(b.over, a.over) })
	for len(all) > 0 && !r.done() {
		c := &all[0]
		for len(c.steps) > 0 && r.evict(c.Guest, c.steps[0], allowed(c.Guest, c.steps[0])) == 0 {
			if c.steps[0].to >= memory.SwapIncompressible && r.swap.busy() {
				return false // for its buffers, rather than going on to warmer pages
			}
			c.steps = c.steps[1:]
		}
		rate(c)
		if len(c.steps) == 0 {
			all = all[1:]
			continue
		}
		for i := 1; i < len(all) && all[i-1].over < all[i].over; i++ {
			all[i-1], all[i] = all[i], all[i-1]
		}
	}
	return true
}

// evict takes one batch of at most so many bytes, and returns the number of pages.
func (r *round) evict(g *Guest, s step, most int64) int {
	pages := int(min(most, r.lack()+1<<20) / int64(memory.Page4K))
	if pages <= 0 || s.to == memory.Compress && r.store.Full() {
		return 0
	}
	before := r.pool.lent.Load()
	n := g.space().Reclaimer().Evict(s.to, s.age, min(pages, r.batch()))
	r.taken += n
	if n > 0 {
		r.pool.repay(max(before-r.pool.lent.Load(), int64(n)<<10))
		g.evictedIdle = s.age > 0
		if s.age == 0 && s.to != memory.DropZeros {
			r.blind.Store(true)
		}
	}
	return n
}

func (r *round) evictOldest(g *Guest) {
	for _, age := range []memory.Age{memory.ColdAge, memory.WarmAge, 0} {
		if r.evict(g, step{memory.SwapResident, age}, 1<<20) > 0 {
			return
		}
	}
}

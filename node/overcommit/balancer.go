package overcommit

import (
	"context"
	"time"

	"ringo/hv"
	"ringo/internal/wait"
	"ringo/node/overcommit/balance"
)

const (
	balanceTime = time.Second
	// statsLife is how long a guest's statistics count as fresh.
	statsLife = 5 * time.Second
	// refusalTime passes before a refused hot-add is tried again.
	refusalTime = 10 * time.Second
)

// balance runs the balancer until ctx ends.
func (m *Manager) balance(ctx context.Context) {
	began := time.Now()
	for last := began; wait.Sleep(ctx, balanceTime); {
		m.refresh()
		guests, now := m.attached(), time.Now()
		vms := make([]balance.VM, len(guests))
		for i, g := range guests {
			g.account.settle()
			vms[i] = g.observe(now, now.Sub(last))
		}
		n := balance.Node{
			Now: now.Sub(began), Pool: uint64(m.pool.capacity.Load() - m.pool.mark(highPercent)), Free: uint64(max(m.pool.free(), 0)),
			Reclaiming: m.reclaiming.Swap(false),
		}
		n.Reclaiming = n.Reclaiming || m.pool.free() < m.pool.mark(2*highPercent) // so that balloons come before host paging
		for i, p := range balance.Balance(n, vms) {
			guests[i].apply(p, vms[i].Requested)
		}
		last = now
	}
}

// observe returns the balancer's view of a guest, and notes whether it has mostly waited for memory
// since the last time.
func (g *Guest) observe(now time.Time, elapsed time.Duration) balance.VM {
	s := g.machine.Memory()
	g.mu.Lock()
	defer g.mu.Unlock()
	w := &g.watch
	if s.Balloon.Reports != w.reports {
		w.reports, w.reportedAt = s.Balloon.Reports, now
	}
	if waiting := s.Stalled-w.stalled > elapsed/2; waiting != w.waiting || s.Size != w.size && g.defined != 0 {
		w.waiting, w.size = waiting, s.Size
		g.manager.env.Changed()
	}
	w.stalled = s.Stalled
	stats := s.Balloon.Stats
	return balance.VM{
		Reserved: g.grant.ram - min(g.grant.ram, g.spec.Device), Size: s.Size, Max: g.spec.Max, Buffer: g.spec.Buffer, Weight: g.spec.Weight,
		Resident: s.Resident, Active: s.Active, Swapped: s.Swapped, Refaulted: s.Refaulted, Stalled: s.Stalled,
		Fresh: stats.Total != 0 && now.Sub(w.reportedAt) < statsLife, Available: max(stats.Available, stats.Free), SwapIn: stats.SwapIn,
		Balloon: s.Balloon.Actual, Deflates: s.Balloon.Deflates, CanHotAdd: s.CanHotAdd, Requested: s.Requested,
		Last: g.lastPlan(s),
	}
}

// lastPlan has the balloon that the device has: a reset, a migration or a pause may have changed or kept it.
func (g *Guest) lastPlan(s hv.MemoryStatus) balance.Plan {
	p := g.plan
	p.Balloon = s.Balloon.Target
	return p
}

// apply carries a plan out. requested is the size that the plan was made for.
func (g *Guest) apply(p balance.Plan, requested uint64) {
	t := hv.MemoryTargets{Balloon: p.Balloon}
	if size := g.wantedSize(p); size > requested && g.mayGrow(size) {
		t.Size = size
	}
	g.mu.Lock()
	g.plan = p
	g.account.target.Store(int64(p.Target + g.spec.Device))
	g.mu.Unlock()

	g.steering.Lock()
	defer g.steering.Unlock()
	if s := g.machine.Memory(); s.Requested == requested && (t.Size != 0 || t.Balloon != s.Balloon.Target) {
		g.machine.SetMemoryTargets(t)
	}
}

// wantedSize is the size of a plan, or the definition's if that is more.
func (g *Guest) wantedSize(p balance.Plan) (size uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.spec.Manual {
		size = p.Size
	}
	if g.keeps {
		size = max(size, g.defined)
	}
	return size
}

// mayGrow asks canGrow on behalf of the balancer, and logs the first of a row of refusals. A refusal may cost a garbage
// collection, so the question is not repeated at once.
func (g *Guest) mayGrow(size uint64) bool {
	if time.Since(g.refusedAt) < refusalTime {
		return false
	}
	err := g.canGrow(size)
	switch {
	case err == nil:
		g.refusedAt = time.Time{}
		return true
	case g.refusedAt.IsZero():
		g.manager.env.Log.Warnf("VM %s gets no more memory by hot-add: it %v", g.definition().Name, err)
	}
	g.refusedAt = time.Now()
	return false
}

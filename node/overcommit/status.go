package overcommit

import "ringo/node/health"

// Status is the memory of a dynamic VM, in bytes.
type Status struct {
	Size uint64 // the guest's RAM, with what is hot-added
	// Reserved, Swap and Unbacked are what admission has granted.
	Reserved, Swap, Unbacked uint64
	// Buffer and Weight are the memory-buffer and memory-weight in effect.
	Buffer, Weight      uint64
	Demand, Target      uint64
	Active, ActiveLarge uint64 // the working set, and its part in large pages

	// Where the guest's pages are. Shared ones were in the store already, and are not among Compressed.
	Assigned, Ballooned, Compressed, Shared, Swapped uint64
	// Stored is the RAM that Compressed takes.
	Stored uint64

	// Counters since the VM's start.
	Evicted, Refaulted uint64
	StalledSeconds     float64

	// Waiting says that it has spent most of the last second waiting for memory.
	Waiting bool
}

// Status may be called at any time.
func (g *Guest) Status() Status {
	m := g.machine.Memory()
	shared := g.store.Shared()
	g.mu.Lock()
	defer g.mu.Unlock()
	return Status{
		Size: g.size, Reserved: g.grant.ram, Swap: g.grant.swap, Unbacked: g.grant.unbacked, Buffer: g.spec.Buffer, Weight: g.spec.Weight,
		Demand: max(g.plan.Demand, g.spec.Min), Target: max(g.plan.Target, g.spec.Min), Active: m.Active, ActiveLarge: m.ActiveLarge,
		Assigned: m.Resident, Ballooned: min(m.Balloon.Actual, g.size), Compressed: m.Compressed - min(m.Compressed, shared), Shared: shared,
		Swapped: m.Swapped, Stored: g.store.Bytes(),
		Evicted: m.Evicted, Refaulted: m.Refaulted, StalledSeconds: m.Stalled.Seconds(), Waiting: g.watch.waiting,
	}
}

// NodeStatus is the dynamic memory of a node, in bytes.
type NodeStatus struct {
	// VMs adds up the dynamic VMs, but for Stored, which is all that the store takes.
	VMs Status
	// Pool is the RAM that nobody has reserved, Lent what dynamic VMs and the store have of it, and
	// Wanted what their demands would take.
	Pool, Lent, Wanted uint64
	// needed is the part of Wanted that paging cannot spare: working sets, and what swap does not back.
	needed        uint64
	SwapSize      uint64
	UnbackedLimit uint64
}

// Status may be called at any time.
func (m *Manager) Status() NodeStatus {
	n := NodeStatus{
		Pool: m.env.Memory.Usage().Free, Lent: uint64(max(m.pool.lent.Load(), 0)), SwapSize: m.swap.size(), UnbackedLimit: m.env.Settings().Unbacked,
	}
	for _, g := range m.list() {
		s := g.Status()
		n.VMs.add(s)
		n.Wanted += s.Demand - min(s.Demand, s.Reserved)
		needed := max(s.Active, s.Demand-min(s.Demand, s.Swap))
		n.needed += needed - min(needed, s.Reserved)
	}
	n.VMs.Stored = m.store.Usage().Frames
	return n
}

func (s *Status) add(o Status) {
	for _, f := range [][2]*uint64{
		{&s.Size, &o.Size}, {&s.Reserved, &o.Reserved}, {&s.Swap, &o.Swap}, {&s.Unbacked, &o.Unbacked}, {&s.Demand, &o.Demand},
		{&s.Target, &o.Target}, {&s.Active, &o.Active}, {&s.ActiveLarge, &o.ActiveLarge}, {&s.Assigned, &o.Assigned},
		{&s.Ballooned, &o.Ballooned}, {&s.Compressed, &o.Compressed}, {&s.Shared, &o.Shared}, {&s.Swapped, &o.Swapped},
		{&s.Evicted, &o.Evicted}, {&s.Refaulted, &o.Refaulted},
	} {
		*f[0] += *f[1]
	}
	s.StalledSeconds += o.StalledSeconds
	s.Waiting = s.Waiting || o.Waiting
}

// warnPercent of the pool may be needed without a warning.
const warnPercent = 90

// Problems lists what an administrator should know.
func (m *Manager) Problems() (all []health.Problem) {
	if err := m.swap.problem(); err != nil {
		all = append(all, health.Warningf(health.Swap, "", "%v", err))
	}
	if len(m.list()) == 0 {
		return all
	}
	const advice = "; migrate a VM away, or stop one"
	switch n := m.Status(); {
	case n.needed > n.Pool:
		all = append(all, health.Criticalf(health.MemoryShort, "", "dynamic VMs need more memory than the node has, and are slowed%s", advice))
	case n.needed > n.Pool/100*warnPercent:
		all = append(all, health.Warningf(health.MemoryShort, "", "dynamic VMs need over %d %% of the memory that they share%s", warnPercent, advice))
	}
	for _, g := range m.list() {
		if g.Status().Waiting {
			all = append(all, health.Criticalf(health.MemoryWait, "vm "+g.definition().Name, "the VM %s is waiting for memory", g.definition().Name))
		}
	}
	return all
}

package overcommit

import (
	"fmt"
	"sync"
	"time"

	"ringo/hv"
	"ringo/memory"
	"ringo/memory/zpool"
	"ringo/node/overcommit/balance"
	"ringo/storage/swap"
)

// Machine is what a Guest needs of an hv.VM.
type Machine interface {
	Memory() hv.MemoryStatus
	SetMemoryTargets(hv.MemoryTargets) bool
}

// Guest is one run of a dynamic VM, and its hv.Pager.
type Guest struct {
	manager *Manager
	machine Machine
	account account
	store   *zpool.Client
	area    *swap.Area // nil if the node had no swap when it started

	refusedAt   time.Time // when hot-add last found no backing; the balancer alone uses it
	evictedIdle bool      // its last eviction took no pages in use; the reclaimer alone uses it
	lastTurn    time.Time // when the reclaimer last made room within its reservation

	steering sync.Mutex // makes reading the machine and setting its targets one step

	mu    sync.Mutex // guards what follows
	spec  Spec
	size  uint64 // with what is hot-added
	grant grant
	plan  balance.Plan
	watch watch

	defined uint64 // see Define
	keeps   bool   // the balancer keeps the guest at that size, also after a reset
}

var _ hv.Pager = (*Guest)(nil)

// watch is what the balancer has seen of a guest's counters.
type watch struct {
	reports    uint64
	reportedAt time.Time
	stalled    time.Duration
	waiting    bool
	size       uint64
}

// Backing implements hv.Pager.
func (g *Guest) Backing() memory.Backing {
	b := memory.Backing{Frames: &g.account, Records: g.manager.records, Store: g.store, Resize: g.plugged, PinQuota: g.pinQuota(), Workers: g.manager.workers}
	if g.area != nil {
		b.Swap = g.area
	}
	return b
}

func (g *Guest) pinQuota() uint64 { return g.definition().Min / 2 }

// Attach implements hv.Pager.
func (g *Guest) Attach(s *memory.Space) { g.account.space.Store(s) }

func (g *Guest) space() *memory.Space { return g.account.space.Load() }

// Close implements hv.Pager.
func (g *Guest) Close() {
	m := g.manager
	m.admitting.Lock()
	defer m.admitting.Unlock()
	old := g.granted()
	g.setGrant(g.definition(), 0, grant{})
	m.remove(g)
	g.store.Close()
	m.swap.closeArea(g.area)
	m.env.Memory.Release(old.ram, old.overhead, m.heap)
	m.refresh()
}

func (g *Guest) granted() grant {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.grant
}

func (g *Guest) definition() Spec {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.spec
}

func (g *Guest) claimsShare() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.plan.ClaimsShare
}

func (g *Guest) setGrant(s Spec, size uint64, now grant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.account.reserve(int64(now.ram))
	if g.area != nil {
		g.area.SetQuota(now.swap)
	}
	g.spec, g.size, g.grant = s, size, now
}

// Update applies a changed minimum, buffer and weight. It fails as Admit does.
func (g *Guest) Update(min, buffer, weight uint64) error {
	g.manager.admitting.Lock()
	defer g.manager.admitting.Unlock()
	g.mu.Lock()
	s, size := g.spec, g.size
	g.mu.Unlock()
	if size == 0 {
		return nil // it has ended
	}
	s.Min, s.Buffer, s.Weight = min, buffer, weight
	err := g.regrant(s, size)
	if space := g.space(); space != nil {
		space.SetPinQuota(g.pinQuota())
	}
	return err
}

// plugged backs hot-added memory.
func (g *Guest) plugged(n uint64) error {
	g.manager.admitting.Lock()
	defer g.manager.admitting.Unlock()
	s := g.definition()
	if g.granted().ram == 0 {
		return memory.ErrClosed
	}
	if err := g.regrant(s, s.Size+n); err != nil {
		return fmt.Errorf("VM %s %w", s.Name, err)
	}
	return nil
}

// canGrow says why the guest could not be backed at that size.
func (g *Guest) canGrow(size uint64) error {
	s := g.definition()
	now := g.backed(&s, size)
	ram, overhead := now.beyond(g.granted())
	if ram+overhead == 0 {
		return nil
	}
	return g.manager.explain(&s, size, now, g.manager.env.Memory.Fits(ram, overhead))
}

// Resize asks the guest to have so much RAM, by hot-add or by unplugging. The balancer may add more
// later. It is false if the VM does not run or is busy.
func (g *Guest) Resize(size uint64) (bool, error) {
	set, err := g.request(size)
	if set {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.keeps = size >= g.defined
	}
	return set, err
}

// Define sets the memory of a changed definition, from the size at boot to the maximum. The guest is asked for it
// now if that is possible, and else by the balancer.
func (g *Guest) Define(size uint64) {
	g.mu.Lock()
	last := max(g.defined, g.spec.Size)
	if size != last {
		g.defined, g.keeps = size, true
	}
	g.mu.Unlock()
	if size < last || size > last && size > g.machine.Memory().Requested {
		_, _ = g.request(size) // the balancer logs why it cannot grow
	}
}

func (g *Guest) request(size uint64) (bool, error) {
	if err := g.canGrow(size); err != nil {
		return false, err
	}
	g.steering.Lock()
	defer g.steering.Unlock()
	return g.machine.SetMemoryTargets(hv.MemoryTargets{Balloon: g.machine.Memory().Balloon.Target, Size: size}), nil
}

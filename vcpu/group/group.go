package group

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/memory"
	"ringo/vcpu"
)

// ErrInUse is returned by Close of a VM that has vCPUs.
var ErrInUse = errors.New("the VM still has vCPUs")

// Member is what a group asks of a vCPU.
type Member interface {
	comparable
	Area() *vcpu.Area
	Kick()
	// Behind reports whether the vCPU may be using translations that are older
	// than a generation of the stage-2 table. It may not if it is outside of the
	// guest: it takes the new generation over before it enters.
	Behind(generation uint64) bool
}

// Group are the vCPUs that share a stage-2 table.
type Group[V Member] struct {
	stage2 memory.Stage2
	area   *vcpu.VMArea

	lock    sync.RWMutex
	members []V
}

// Open begins a group without vCPUs. area is zeroed memory that stays until
// Close, tscHz the frequency of the host's time stamp counter.
func (g *Group[V]) Open(s2 memory.Stage2, area *vcpu.VMArea, tscHz uint64) {
	g.stage2, g.area = s2, area
	area.TSCPerSec = tscHz
	area.Stage2Generation.Store(s2.Generation())
	s2.OnFlush(g.flush)
	area.Memory = s2.Walker()
	groups.Store(area, g.ask)
}

// Area is what the vCPUs share, nil after Close.
func (g *Group[V]) Area() *vcpu.VMArea { return g.area }

// Stage2 is their stage-2 table.
func (g *Group[V]) Stage2() memory.Stage2 { return g.stage2 }

// Vacant says why there can be no new vCPU with number id, or nil.
func (g *Group[V]) Vacant(id uint32) error {
	switch {
	case id >= vcpu.MaxVCPUs:
		return fmt.Errorf("vCPU %d: a VM has at most %d", id, vcpu.MaxVCPUs)
	case g.area.Vcpu(id) != nil:
		return fmt.Errorf("vCPU %d exists already", id)
	}
	return nil
}

// Add takes a new vCPU in, whose Area is complete.
func (g *Group[V]) Add(v V) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.members = append(g.members, v)
	g.area.Put(v.Area())
}

// Remove lets a vCPU go. When it returns no flush waits for the vCPU any more.
func (g *Group[V]) Remove(v V) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.area.Remove(v.Area())
	g.members = slices.DeleteFunc(g.members, func(x V) bool { return x == v })
}

// Each calls f for every vCPU. f neither adds nor removes one.
func (g *Group[V]) Each(f func(V)) {
	g.lock.RLock()
	defer g.lock.RUnlock()
	for _, v := range g.members {
		f(v)
	}
}

// Close ends a group whose vCPUs are gone. Nobody uses its area afterwards.
func (g *Group[V]) Close() error {
	g.lock.Lock()
	defer g.lock.Unlock()
	if n := len(g.members); n != 0 {
		return fmt.Errorf("%d left: %w", n, ErrInUse)
	}
	if g.area == nil {
		return vcpu.ErrClosed
	}
	groups.Delete(g.area)
	g.area = nil
	g.stage2.OnFlush(nil)
	return nil
}

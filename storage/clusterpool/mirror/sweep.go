package mirror

import (
	"errors"
	"iter"
	"math"
)

// Sweep ends the activity of the groups that were not written since its last call. It first makes their data and their
// checksums stable. Unless the mirror is degraded, it also clears their marks.
func (m *Mirror) Sweep() error {
	if !m.tracking.Load() {
		return nil
	}
	b := &m.bitmap
	b.sweeping.Lock()
	defer b.sweeping.Unlock()
	unstored := m.StoreSomeChecksums(math.MaxInt) // after an error their groups stay active
	degraded := ask(m.c.Degraded)
	idle := b.idleGroups()
	if len(idle) > 0 {
		if err := m.Flush(); err != nil {
			return errors.Join(unstored, err)
		}
	}
	degraded = degraded || ask(m.c.Degraded) // a leg that has failed the flush lacks their writes
	b.deactivate(idle, degraded)
	return errors.Join(unstored, b.flush())
}

// groupOf names a group by its page, and by its first bit there.
type groupOf struct {
	page  *page
	first uint64
	bit   uint64 // in the page of activity
}

// activeGroups yields the groups that have an active region. The caller holds mu.
func (b *bitmap) activeGroups() iter.Seq[groupOf] {
	return func(yield func(groupOf) bool) {
		for i, p := range b.pages {
			if p == nil || p.active == (pageOfBits{}) {
				continue
			}
			for first := uint64(0); first < pageBits; first += b.group {
				if p.active.hasAny(first, b.group) && !yield(groupOf{p, first, b.activityBit(uint64(i)*pageBits + first)}) {
					return
				}
			}
		}
	}
}

// idleGroups returns the active groups for which a flush is all that is left to do, and starts a new period.
func (b *bitmap) idleGroups() (idle []groupOf) {
	m := b.mirror
	b.mu.Lock()
	defer b.mu.Unlock()
	keep := func(offset, length uint64) {
		size := m.Size()
		for region, end := m.regions(offset, min(length, size-min(size, offset))); region < end; region++ {
			p, bit := b.find(region)
			p.touched.set(bit)
		}
	}
	// The order matters. A write that fails makes its blocks unequal before it unlocks them. Their checksums, like those
	// of any write, are recorded before either ends.
	m.locks.each(keep)
	for _, region := range m.unequal.list() {
		keep(region*m.c.Region, 1)
	}
	if c := m.checksums.Load(); c != nil {
		c.table.EachPending(func(offset uint64) { keep(offset, 1) })
	}
	for g := range b.activeGroups() {
		if !g.page.touched.hasAny(g.first, b.group) {
			idle = append(idle, g)
		}
	}
	for _, p := range b.pages {
		if p != nil {
			p.touched = pageOfBits{}
		}
	}
	return idle
}

// deactivate ends the activity of the groups that are still idle, and derives what the legs have to store.
func (b *bitmap) deactivate(idle []groupOf, degraded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, g := range idle {
		if g.page.touched.hasAny(g.first, b.group) {
			continue
		}
		for bit := g.first; bit < g.first+b.group; bit++ {
			g.page.active.clear(bit)
		}
	}
	bits := new(pageOfBits)
	for _, p := range b.pages {
		if p == nil {
			continue
		}
		for at, active := range p.active {
			if !degraded {
				p.changed[at] &= active
			}
			bits[at] = active | p.changed[at]
		}
		p.replace(bits)
	}
	*bits = allBits
	if degraded && ask(b.mirror.c.RecordsActivity) {
		*bits = pageOfBits{}
		for g := range b.activeGroups() {
			bits.set(g.bit)
		}
	}
	b.activity.replace(bits)
}

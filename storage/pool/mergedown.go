package pool

import (
	"math/bits"
	"slices"

	"ringo/storage/layer"
)

// A partial extent usually has few granules, and its parent many. So if only this child needs the parent, the merger
// copies the child into the parent, and puts the parent in the child's place in all maps.
//
// This overwrites granules of the parent, which is safe across a power cut: a parent counts as kept until the deletion
// of its last snapshot is stable, so the journal on the disk does not refer to those granules either.

// referrers lists the volumes and the partial extents that refer to an extent.
type referrers struct {
	volumes  []*volume // the volumes that map the extent
	children []uint32
}

// prefersDown reports whether copying the child into its parent is allowed, and moves fewer granules than the opposite
// direction. The caller holds metadata.mu.
func (mg *merger) prefersDown(x partial) bool {
	s := mg.meta.state
	present, wanted := mg.allGranules()&^x.missing, x.missing&^s.partials.get(x.parent-1).missing
	return bits.OnesCount64(present) < bits.OnesCount64(wanted) && !s.all.shared(x.parent-1)
}

// mergeDown copies an extent into its parent, replaces it by the parent, and returns the parent. It fails if the extent
// is busy or has references that cannot be replaced. Readers then see no change. The caller holds merger.mu.
func (mg *merger) mergeDown(extent uint32) (parent uint32, ok bool) {
	m, s := mg.meta, mg.meta.state
	var x partial
	m.locked(func() {
		x = s.partials.get(extent)
		ok = hasExtent(x.parent) && mg.prefersDown(x)
	})
	if !ok {
		return 0, false
	}
	mg.indexPartials()
	n, release := mg.pin(extent, x)
	if release == nil {
		return 0, false
	}
	defer release()
	parent = x.parent - 1
	defer mg.filling.Release(mg.filling.Acquire(uint64(parent), uint64(parent), nil))
	err := mg.fill(parent, extent+1, mg.allGranules()&^x.missing)
	var gone pendingFree
	m.record(nil, func(*pendingChanges) {
		r, all := s.referrersOf(extent, n, 1)
		if ok = err == nil && all && mg.fits(r, n, extent, parent); !ok {
			s.unrefer(extent)
			return
		}
		m.merged.Store(m.commitNumber)
		if below := s.partials.get(parent); below.missing != 0 {
			m.changePartial(parent, partial{below.missing & x.missing, below.parent}, &gone)
		}
		m.replace(r, n, extent, parent)
	})
	if !ok {
		return 0, false
	}
	mg.freeReplaced(extent, gone)
	return parent, true
}

// freeReplaced has the next commit free a pinned extent that no map names any more, together with gone.
func (mg *merger) freeReplaced(extent uint32, gone pendingFree) {
	m := mg.meta
	mg.awaitRequests()
	m.record(nil, func(*pendingChanges) {
		m.merged.Store(m.commitNumber)
		m.state.markReplaced(extent) // before the next commit, so that its parent can already be written in place
		gone.parents = append(gone.parents, extent)
		m.pendingFree.add(gone)
	})
}

// awaitRequests waits for the requests in flight, which may still use the old mapping.
func (mg *merger) awaitRequests() {
	for _, d := range mg.meta.openDisks() {
		d.gate.Wait()
	}
}

// pin calls pinIf for a partial extent that is about to be merged down. It returns the extent's index in the volumes.
func (mg *merger) pin(extent uint32, x partial) (n uint32, release func()) {
	s := mg.meta.state
	mg.meta.locked(func() { n = s.partials.position(extent) })
	return n, mg.pinIf(mappedExtent{extent, n}, func(r referrers) bool {
		return s.partials.get(extent) == x && mg.fits(r, n, extent, x.parent-1)
	})
}

// pinIf stops all writes to an extent and takes a reference to it. It returns a function that lets the writes continue,
// or nil on failure. allowed is asked with metadata.mu held.
func (mg *merger) pinIf(x mappedExtent, allowed func(referrers) bool) (release func()) {
	s, extent, n := mg.meta.state, x.extent, x.index
	var writers []*Disk
	var held []*layer.Range
	unlock := func() {
		for i, r := range held {
			writers[i].change.Release(r)
		}
	}
	mg.meta.locked(func() {
		r, all := s.referrersOf(extent, n, 0)
		if !all || !allowed(r) {
			return
		}
		for _, v := range r.volumes {
			if !v.writer {
				continue
			}
			// Do not wait: the holder of the lock may be waiting for this merger.
			lock := v.disk.change.TryAcquire(uint64(n), uint64(n))
			if lock == nil {
				unlock()
				return
			}
			writers, held = append(writers, v.disk), append(held, lock)
		}
		s.all.add(extent)
		for _, v := range r.volumes {
			if l := v.leaf(n); !l.frozen.Load() {
				s.preserve(l)
				l.slots[n%leafSize].Store((extent + 1) | shared)
			}
		}
		release = unlock
	})
	for i := 0; release != nil && i < len(writers); i++ {
		writers[i].gate.Wait()
	}
	return release
}

// referrersOf finds the references to an extent that is mapped at index n of the volumes. own is how many references
// the caller holds. all is false if further references exist, which captures and pending frees can hold.
func (s *state) referrersOf(extent, n uint32, own int) (r referrers, all bool) {
	type use struct {
		leaf  *leaf
		users int32
	}
	var leaves []use
	visit := func(v *volume) {
		slot := v.slot(n)
		if slot == extent+1 {
			i := slices.IndexFunc(leaves, func(u use) bool { return u.leaf == v.leaf(n) })
			if i < 0 {
				i, leaves = len(leaves), append(leaves, use{leaf: v.leaf(n)})
			}
			r.volumes = append(r.volumes, v)
			leaves[i].users++
		}
		for ; hasExtent(slot) && slot != extent+1; slot = s.partials.get(slot - 1).parent {
			if s.partials.get(slot-1).parent == extent+1 && !slices.Contains(r.children, slot-1) {
				r.children = append(r.children, slot-1)
			}
		}
	}
	for _, v := range s.volumes {
		visit(v)
	}
	for _, v := range s.trash {
		visit(v)
	}
	slices.SortFunc(r.volumes, func(a, b *volume) int { return int(a.id) - int(b.id) })
	slices.Sort(r.children)
	found := len(leaves) + len(r.children)
	return r, found > 0 && s.all.count(extent) == found+own && !slices.ContainsFunc(leaves, func(u use) bool { return u.users != u.leaf.users })
}

// fits reports whether the parent can replace an extent: it must be unshared, and the journal must have room for the
// runs that the change adds. The caller holds metadata.mu.
func (mg *merger) fits(r referrers, n, extent, parent uint32) bool {
	s, more := mg.meta.state, r.addedRuns(n, extent, parent)
	switch {
	case s.all.shared(parent):
		return false
	case more <= runsPerMap: // the runs fit into the room that the partial extent's record frees
		return true
	case mg.elastic != nil:
		return mg.grower.worstCase(0, more) <= mg.below.Info().Size
	}
	return s.partials.count+s.partials.reserved-1 <= s.partials.limit-mapsFor(more)
}

// runsPerMap is how many packed runs fit into the record of a partial extent.
const runsPerMap = mapSize / runSize

func mapsFor(runs int) int { return (runs + runsPerMap - 1) / runsPerMap }

// addedRuns returns how many runs the snapshots gain if extent is replaced by another. Writable volumes do not count,
// because the journal already has room for their worst case.
func (r referrers) addedRuns(n, extent, by uint32) (runs int) {
	for _, v := range r.volumes {
		if v.flags != 0 || v.trashed {
			runs += v.joinsWith(n, extent) - v.joinsWith(n, by)
		}
	}
	return max(runs, 0)
}

// joinsWith returns how many of the two neighbours of index n would be contiguous with extent, if it were mapped there.
func (v *volume) joinsWith(n, extent uint32) (joins int) {
	if n > 0 && extent > 0 && v.slot(n-1) == extent {
		joins++
	}
	if v.slot(n+1) == extent+2 {
		joins++
	}
	return joins
}

// replace moves all references from one extent to another with the same content. The caller holds metadata.mu.
func (m *metadata) replace(r referrers, n, extent, by uint32) {
	s, more := m.state, r.addedRuns(n, extent, by)
	s.addedRuns, s.partials.limit = s.addedRuns+more, s.partials.limit-mapsFor(more)
	for _, v := range r.volumes {
		v.joins += v.joinsWith(n, by) - v.joinsWith(n, extent)
		m.pending.unmapped(v.id, n, 1)
		m.pending.mapped(recordShare, v.id, n, by, 1)
	}
	for _, v := range r.volumes {
		old := v.leaf(n)
		if v.slot(n) == extent+1 { // otherwise an earlier volume with the same leaf has already changed it
			l := s.withSlot(old, n%leafSize, (by+1)|shared)
			for _, user := range r.volumes {
				user.leaves()[n/leafSize].CompareAndSwap(old, l)
			}
			s.all.add(by)
			if l.keepers > 0 {
				s.kept.add(by)
				s.kept.drop(extent)
			}
			s.all.drop(extent)
		}
	}
	for _, child := range r.children {
		x := partial{s.partials.get(child).missing, by + 1}
		s.setPartial(child, x)
		m.pending.partial(child, x)
		s.all.add(by)
		s.all.drop(extent)
	}
	for _, v := range s.volumes {
		v.epoch.Load().replaceOrigin(n, extent+1, by+1)
	}
}

// withSlot changes a slot of a leaf and returns the leaf. A frozen leaf is copied first, and the copy takes over its
// references.
func (s *state) withSlot(l *leaf, i, slot uint32) *leaf {
	if l.frozen.Load() {
		next := &leaf{users: l.users, keepers: l.keepers, used: l.used, slots: l.slots}
		next.frozen.Store(true)
		l = next
	} else {
		s.preserve(l)
	}
	l.slots[i].Store(slot)
	return l
}

// indexPartials finds the index at which each partial extent is mapped in its volumes. The journal does not record
// that, so it is computed once after the pool is opened. The caller holds merger.mu.
func (mg *merger) indexPartials() {
	if mg.indexed {
		return
	}
	mg.indexed = true
	s := mg.meta.state
	var volumes []*volume
	mg.meta.locked(func() { volumes = append(s.sorted(), s.trash...) })
	for i, more := uint32(0), true; more; i += leafSize {
		more = false
		var last *leaf // snapshots are sorted after their volume, and often share its leaves
		for _, v := range volumes {
			more = more || int(i/leafSize) < len(v.leaves())
			if l := v.leaf(i); l != nil && l != last {
				last = l
				mg.meta.locked(func() { s.partials.indexLeaf(v, i) })
			}
		}
	}
}

// indexLeaf records the positions of all partial extents that one leaf reads from. first is the index of the leaf's
// first extent.
func (t *partials) indexLeaf(v *volume, first uint32) {
	for n := first; n < first+leafSize && !v.forgotten; n++ {
		for slot := v.slot(n); hasExtent(slot) && t.get(slot-1).missing != 0; slot = t.get(slot - 1).parent {
			t.setPosition(slot-1, n)
		}
	}
}

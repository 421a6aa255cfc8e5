package pool

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"ringo/memory/budget"
)

// state is the content of the journal: the volumes, and which extents are in use.
type state struct {
	charge
	extent  uint64 // bytes
	count   uint32 // extents of the pool
	elastic bool   // count is only a limit, and the bitmaps grow with the extents in use
	volumes map[uint32]*volume
	named   []*volume // the same, in the order of their names
	trash   []*volume // the oldest first; they are not in volumes
	idHint  uint32    // no ID below it is free

	all  refs   // by leaves, pending frees and requests
	kept refs   // the same without the references of the trash
	hint uint32 // where to look for a free extent; in an elastic pool none is below it
	// unmapped lists the extents of an elastic pool that writes in flight have allocated but not yet mapped.
	unmapped []uint32
	// replaced holds the extents that mergeDown has replaced and the next commit will free. They are no longer listed
	// as partial, but still lack granules.
	replaced map[uint32]bool

	stale  []uint64 // a bit for each extent that was freed and not trimmed; nil if nothing is trimmed
	stales int

	partials partials
	// addedRuns counts the runs that merges have added to snapshots.
	addedRuns int
	tracking  int64 // bytes of heap that the epochs use

	replaying    bool // until endReplay
	sharing      bool // the journal may have recordShares
	inconsistent bool // a change has panicked
	view         *view
	staged       staging
}

// newState makes an empty state, if the account has room for it.
func newState(l *layout, account *budget.Account) (*state, error) {
	s := &state{
		account: account, heap: l.fixedBytes(),
		extent: l.extent, count: l.extents, volumes: map[uint32]*volume{}, sharing: l.version >= versionSnapshots,
		elastic: l.group != 0, replaying: true,
	}
	if err := s.chargeFor(0); err != nil {
		return nil, err
	}
	if !s.elastic {
		s.all, s.kept = newRefs(l.extents), newRefs(l.extents)
	}
	return s, nil
}

// position returns where a name is in named, or would be.
func (s *state) position(name string) (int, bool) {
	return slices.BinarySearchFunc(s.named, name, func(v *volume, name string) int { return strings.Compare(v.name, name) })
}

// byName finds a volume.
func (s *state) byName(name string) *volume {
	if i, ok := s.position(name); ok {
		return s.named[i]
	}
	return nil
}

// sorted gives the volumes in the order of their names.
func (s *state) sorted() []*volume { return slices.Clone(s.named) }

// enter lists a volume whose ID and name are free.
func (s *state) enter(v *volume) {
	i, _ := s.position(v.name)
	s.named = slices.Insert(s.named, i, v)
	s.volumes[v.id] = v
}

// leave undoes enter.
func (s *state) leave(v *volume) {
	if i, ok := s.position(v.name); ok && s.named[i] == v {
		s.named = slices.Delete(s.named, i, i+1)
		delete(s.volumes, v.id)
	}
}

// rename gives a listed volume a name that is free.
func (s *state) rename(v *volume, name string) {
	s.leave(v)
	v.name = name
	s.enter(v)
}

// define makes a volume or changes v.
func (s *state) define(v *volume, id uint32, size uint64, flags uint8, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	if other := s.byName(name); other != nil && other != v {
		return fmt.Errorf("there are two volumes %q", name)
	}
	if size%512 != 0 || size > maxExtents*s.extent {
		return fmt.Errorf("volume %q has an impossible size of %d bytes", name, size)
	}
	growth := volumeBytes + tableBytes(s.tableLength(size))
	if v != nil {
		growth = s.growth(v, s.tableLength(size), v.private)
	} else if len(s.volumes) == maxVolumes {
		return fmt.Errorf("there are more than %d volumes", maxVolumes)
	}
	if err := s.chargeFor(growth); err != nil {
		return err
	}
	if v == nil {
		v = &volume{id: id, name: name}
		s.enter(v)
		s.heap += volumeBytes
	} else if v.name != name {
		s.rename(v, name)
	}
	v.flags = flags
	var gone pendingFree // only a replay makes a volume smaller here
	s.resize(v, size, &gone)
	s.releaseAll(&gone)
	return nil
}

// freeID is the first number that no volume has.
func (s *state) freeID() uint32 {
	trashed := map[uint32]bool{}
	for _, v := range s.trash {
		trashed[v.id] = true
	}
	id := max(s.idHint, 1)
	for s.volumes[id] != nil || trashed[id] {
		id++
	}
	s.idHint = id
	return id
}

// forget releases a volume that is in no list any more. Its leaves go to gone.
func (s *state) forget(v *volume, gone *pendingFree) {
	s.retire(v, gone)
	s.untrack(v)
	s.heap -= volumeBytes
	v.forgotten = true
	s.idHint = min(s.idHint, v.id)
}

// isLargest reports whether a volume has a size that versions 1 and 2 do not allow.
func (s *state) isLargest(v *volume) bool { return v.size == maxExtents*s.extent }

func (s *state) hasLargest() bool {
	return slices.ContainsFunc(append(s.sorted(), s.trash...), s.isLargest)
}

// refer counts a reference to an extent that is not the trash's.
func (s *state) refer(e uint32) {
	s.all.add(e)
	s.kept.add(e)
}

// release drops such a reference.
func (s *state) release(e uint32) {
	s.unkeep(e)
	s.unrefer(e)
}

// unkeep has a reference no longer count as kept.
func (s *state) unkeep(e uint32) {
	if s.kept.drop(e) && s.partials.count > 0 && s.all.shared(e) {
		s.partials.unmerged = true
	}
}

// unrefer drops a reference that is not counted as kept.
func (s *state) unrefer(e uint32) {
	if s.drop(e) && s.stale != nil && s.stale[e/64]>>(e%64)&1 == 0 {
		s.stale[e/64] |= 1 << (e % 64)
		s.stales++
	}
}

// drop drops a reference, and reports whether it was the last one.
func (s *state) drop(e uint32) bool {
	last := s.all.drop(e)
	if last && s.elastic {
		s.hint = min(s.hint, e)
	}
	if last {
		s.dropPartial(e)
		delete(s.replaced, e)
		if len(s.replaced) == 0 {
			s.replaced = nil // a map does not shrink
		}
	}
	return last
}

// markReplaced ends a partial extent's reference to its parent before the extent is freed.
func (s *state) markReplaced(e uint32) {
	s.dropPartial(e)
	if s.replaced == nil {
		s.replaced = map[uint32]bool{}
	}
	s.replaced[e] = true
}

// endAllocation removes a run of extents from unmapped.
func (s *state) endAllocation(first, count uint32) {
	s.unmapped = slices.DeleteFunc(s.unmapped, func(e uint32) bool { return e-first < count })
}

// cover extends the bitmaps of an elastic pool to a number of extents at least.
func (s *state) cover(extents uint32) {
	have := uint32(len(s.all.taken)) * 64
	if extents <= have {
		return
	}
	extents = (min(max(extents, have+have/4), maxExtents) + 63) / 64 * 64
	s.all.extend(extents)
	s.kept.extend(extents)
	if s.stale != nil {
		s.stale = extended(s.stale, len(s.all.taken))
	}
	s.heap += bitmapBytes(extents) - bitmapBytes(have)
}

// lowestFree returns the lowest free extent of an elastic pool, which the disk may not have yet.
func (s *state) lowestFree() uint32 {
	for word := s.hint / 64; int(word) < len(s.all.taken); word++ {
		if s.hint = word*64 + uint32(bits.TrailingZeros64(^s.all.taken[word])); s.hint/64 == word {
			break
		}
	}
	return s.hint
}

// find allocates a free extent, the next after the last one if it can.
func (s *state) find() (uint32, bool) {
	if s.all.used == s.count {
		return 0, false
	}
	for i := range len(s.all.taken) + 1 {
		word := (int(s.hint/64) + i) % len(s.all.taken)
		free := ^s.all.taken[word]
		if i == 0 {
			free &= ^uint64(0) << (s.hint % 64)
		}
		e := uint32(word*64 + bits.TrailingZeros64(free))
		if free != 0 && e < s.count {
			s.refer(e)
			s.hint = (e + 1) % s.count
			return e, true
		}
	}
	return 0, false
}

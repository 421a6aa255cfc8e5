package pool

import (
	"fmt"
	"slices"
)

// The journal has the map of each snapshot in full. To share leaves again, a replay stages a new
// leaf of recordShares without counting its references, and when it is complete looks for a volume
// that has the same one.

// staging is that leaf, if volume is not nil.
type staging struct {
	volume *volume
	index  uint32
	spare  *leaf   // an unused leaf from an earlier staging
	twin   *volume // where the last one was found
}

// claim gives a volume a run of extents that must be free, or that it may share.
func (s *state) claim(v *volume, first, extent, count uint32, mayShare bool) error {
	if err := v.within(s, first, count); err != nil {
		return err
	}
	switch {
	case s.elastic && extent == storedMark:
		extent = zeroMark + first
	case count > s.count || extent > s.count-count:
		return fmt.Errorf("volume %q has extents %d to %d of %d", v.name, extent, uint64(extent)+uint64(count), s.count)
	case s.elastic:
		s.cover(extent + count)
	}
	for count > 0 {
		n := min(count, leafSize-first%leafSize)
		if err := s.claimIn(v, first, extent, n, mayShare); err != nil {
			return err
		}
		first, extent, count = first+n, extent+n, count-n
	}
	return nil
}

// claimIn is claim for a range of one leaf.
func (s *state) claimIn(v *volume, first, extent, count uint32, mayShare bool) error {
	staged := mayShare && s.staged.volume == v && s.staged.index == first/leafSize
	if !staged {
		s.seal()
	}
	for i := range count {
		if v.slot(first+i) != 0 || !mayShare && !isMark(extent) && s.all.has(extent+i) {
			return fmt.Errorf("extent %d of volume %q or %d of the pool is given twice", first+i, v.name, extent+i)
		}
	}
	if mayShare && v.leaves()[first/leafSize].Load() == nil && (isMark(extent) || s.all.has(extent)) {
		s.stage(v, first/leafSize)
		staged = true
	}
	for i := uint32(0); i < count && !staged && !isMark(extent); i++ {
		s.sharing = s.sharing || s.all.has(extent+i)
		s.refer(extent + i)
	}
	s.assign(v, first, extent, count, nil)
	return s.chargeFor(0)
}

func (s *state) stage(v *volume, index uint32) {
	l := s.staged.spare
	if l == nil {
		l = &leaf{users: 1, keepers: 1}
	}
	s.staged.volume, s.staged.index, s.staged.spare = v, index, nil
	v.leaves()[index].Store(l)
	v.private++
	s.heap += leafBytes
	s.sharing = true
}

// seal ends the staging of a leaf.
func (s *state) seal() {
	v, index := s.staged.volume, s.staged.index
	if v == nil {
		return
	}
	s.staged.volume = nil
	l := v.leaves()[index].Load()
	twin := s.findTwin(l, index)
	if twin == nil {
		l.each(s.refer)
		return
	}
	same := twin.leaves()[index].Load()
	s.shareLeaf(twin, same)
	v.leaves()[index].Store(same)
	v.private--
	s.heap -= leafBytes
	clear(l.slots[:])
	l.used = 0
	s.staged.spare, s.staged.twin = l, twin
}

// findTwin finds a volume that has another leaf with the same content at an index.
func (s *state) findTwin(l *leaf, index uint32) *volume {
	has := func(v *volume) bool {
		if int(index) >= len(v.leaves()) {
			return false
		}
		other := v.leaves()[index].Load()
		return other != nil && other != l && other.used == l.used && slices.Equal(other.slots[:], l.slots[:])
	}
	if v := s.staged.twin; v != nil && s.volumes[v.id] == v && has(v) {
		return v
	}
	for _, v := range s.volumes {
		if has(v) {
			return v
		}
	}
	return nil
}

// endReplay tells the maps which extents several leaves name.
func (s *state) endReplay() {
	s.seal()
	s.staged = staging{}
	if s.all.pages == 0 {
		return
	}
	for _, v := range s.volumes {
		for _, l := range v.leafList() {
			if l != nil && !l.frozen.Load() {
				s.markShared(l)
			}
		}
	}
}

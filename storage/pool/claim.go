package pool

import (
	"fmt"
)

// The journal has the map of each snapshot in full. To share leaves again, a replay collects a new
// leaf of recordShares apart from its volume, and when it is complete looks for a volume that has the
// same one.

// staging is that leaf, if volume is not nil.
type staging struct {
	volume *volume
	index  uint32
	slots  *[leafSize]uint32
	used   int32
	known  bool    // its first extent is a mark or has a reference, so that it may have a twin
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
	for i := uint32(0); i < count && !mayShare && !isMark(extent) && s.partials.count > 0; i++ {
		s.setPartial(extent+i, partial{})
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
	st := &s.staged
	if !mayShare || st.volume != v || st.index != first/leafSize {
		s.seal()
		if err := s.chargeFor(0); err != nil {
			return err
		}
		if mayShare && v.leaf(first) == nil {
			st.volume, st.index, st.known = v, first/leafSize, isMark(extent) || s.all.has(extent)
			if st.slots == nil {
				st.slots = new([leafSize]uint32)
			}
		}
	}
	if st.volume != nil {
		return st.add(first, extent, count)
	}
	for i := range count {
		if v.slot(first+i) != 0 || !mayShare && !isMark(extent) && s.all.has(extent+i) {
			return givenTwice(v, first+i, extent+i)
		}
	}
	for i := uint32(0); i < count && !isMark(extent); i++ {
		s.referShared(extent + i)
	}
	s.assign(v, first, extent, count, nil)
	return s.chargeFor(0)
}

func givenTwice(v *volume, n, extent uint32) error {
	return fmt.Errorf("extent %d of volume %q or %d of the pool is given twice", n, v.name, extent)
}

func (s *state) referShared(e uint32) {
	s.sharing = s.sharing || s.all.has(e)
	s.refer(e)
}

func (st *staging) add(first, extent, count uint32) error {
	v, at := st.volume, first%leafSize
	run := st.slots[at:][:count]
	for i := range run {
		if run[i] != 0 {
			return givenTwice(v, first+uint32(i), extent+uint32(i))
		}
		run[i] = extent + uint32(i) + 1
	}
	st.used += int32(count)
	v.used += int(count)
	v.joins += int(count) - 1
	if isMark(extent) {
		v.zeroes += int(count)
	}
	if first > 0 && extent > 0 && st.slot(first-1) == extent {
		v.joins++
	}
	if st.slot(first+count) == extent+count+1 {
		v.joins++
	}
	return nil
}

func (st *staging) slot(n uint32) uint32 {
	if i := n - st.index*leafSize; i < leafSize {
		return st.slots[i]
	}
	return st.volume.slot(n)
}

// seal gives the staged leaf to its volume.
func (s *state) seal() {
	st := &s.staged
	v := st.volume
	if v == nil {
		return
	}
	if twin := s.findTwin(); twin != nil {
		same := twin.leaves()[st.index].Load()
		s.shareLeaf(twin, same)
		v.leaves()[st.index].Store(same)
		st.twin, s.sharing = twin, true
	} else {
		l := s.own(v, st.index)
		for i, slot := range st.slots {
			if slot != 0 {
				l.slots[i].Store(slot)
			}
		}
		l.used = st.used
		l.each(s.referShared)
	}
	clear(st.slots[:])
	st.volume, st.used = nil, 0
}

// findTwin finds a volume that has a leaf like the staged one.
func (s *state) findTwin() *volume {
	st := &s.staged
	if !st.known {
		return nil
	}
	has := func(v *volume) bool {
		other := v.leaf(st.index * leafSize)
		if other == nil || other.used != st.used {
			return false
		}
		for i, slot := range st.slots {
			if other.slots[i].Load() != slot {
				return false
			}
		}
		return true
	}
	if v := st.twin; v != nil && s.volumes[v.id] == v && has(v) {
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
func (s *state) endReplay() error {
	s.seal()
	s.staged, s.replaying = staging{}, false
	if err := s.referParents(); err != nil || s.all.pages == 0 {
		return err
	}
	for _, v := range s.volumes {
		for _, l := range v.leafList() {
			if l != nil && !l.frozen.Load() {
				s.markShared(l)
			}
		}
	}
	return nil
}

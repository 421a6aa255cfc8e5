package pool

import (
	"encoding/binary"
	"fmt"
)

// The journal has the map of each snapshot in full. To share leaves again, a replay collects a new
// leaf of recordShares apart from its volume, and when it is complete looks for a volume that has the
// same one.

// staging holds the leaf being collected. It is empty if volume is nil.
type staging struct {
	volume *volume
	index  uint32
	slots  *[leafSize]word
	used   int32
	end    uint32  // no slot from here on is used
	limit  uint32  // of the slots: the end of the leaf or of the volume
	pool   uint32  // extents that the bitmaps have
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

// claimIn does the work of claim within one leaf.
func (s *state) claimIn(v *volume, first, extent, count uint32, mayShare bool) error {
	st := &s.staged
	if !mayShare || st.volume != v || st.index != first/leafSize {
		s.seal()
		if err := s.chargeFor(0); err != nil {
			return err
		}
		if mayShare && v.leaf(first) == nil {
			st.volume, st.index, st.known = v, first/leafSize, isMark(extent) || s.all.has(extent)
			st.limit, st.pool = min(leafSize, v.extents(s.extent)-st.index*leafSize), min(s.count, uint32(len(s.all.taken))*64)
			if st.slots == nil {
				st.slots = new([leafSize]word)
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
	if !isMark(extent) {
		s.referRun(extent, count)
	}
	s.assign(v, first, extent, count, nil)
	return s.chargeFor(0)
}

func givenTwice(v *volume, n, extent uint32) error {
	return fmt.Errorf("extent %d of volume %q or %d of the pool is given twice", n, v.name, extent)
}

// referRun adds a reference to each extent of a run, which other leaves may map too.
func (s *state) referRun(first, count uint32) {
	s.kept.addRun(first, count)
	s.sharing = s.all.addRun(first, count) || s.sharing
}

func (st *staging) add(first, extent, count uint32) error {
	v, at := st.volume, first%leafSize
	run := st.slots[at:][:count]
	for i := range run {
		if run[i] != 0 {
			return givenTwice(v, first+uint32(i), extent+uint32(i))
		}
		run[i] = word(extent + uint32(i) + 1)
	}
	st.used, st.end = st.used+int32(count), max(st.end, at+count)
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

// addRecords is the fast path of a replay. It takes the recordShares that continue the staged leaf in
// order and end before its last slot, and returns the records after them.
func (st *staging) addRecords(b []byte) []byte {
	v := st.volume
	if v == nil {
		return b
	}
	end, used, joins := st.end, uint32(0), uint32(0)
	for ; len(b) >= mapSize && b[0] == recordShare && binary.LittleEndian.Uint32(b[1:]) == v.id; b = b[mapSize:] {
		at := binary.LittleEndian.Uint32(b[5:]) - st.index*leafSize
		extent, count := binary.LittleEndian.Uint32(b[9:]), binary.LittleEndian.Uint32(b[13:])
		if at < end || count == 0 || uint64(at)+uint64(count) >= uint64(st.limit) || uint64(extent)+uint64(count) > uint64(st.pool) {
			break
		}
		if extent > 0 && st.slots[at-1] == word(extent) {
			joins++
		}
		run := st.slots[at:][:count]
		for i := range run {
			run[i] = word(extent + uint32(i) + 1)
		}
		end, used, joins = at+count, used+count, joins+count-1
	}
	st.end = end
	st.used = st.used + int32(used)
	v.used = v.used + int(used)
	v.joins = v.joins + int(joins)
	return b
}

func (st *staging) slot(n uint32) uint32 {
	if i := n - st.index*leafSize; i < leafSize {
		return uint32(st.slots[i])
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
		l.slots, l.used = *st.slots, st.used
		for rest := l.slots[:]; len(rest) > 0; {
			n := 1
			if slot := uint32(rest[0]); hasExtent(slot) {
				n = consecutive(rest)
				s.referRun(slot-1, uint32(n))
			}
			rest = rest[n:]
		}
	}
	clear(st.slots[:])
	st.volume, st.used, st.end = nil, 0, 0
}

// findTwin finds a volume that has a leaf like the staged one. It searches only among similar names, where snapshots and
// their origin are, so that opening a pool does not take the square of its volumes. A twin that it misses costs a leaf.
func (s *state) findTwin() *volume {
	st := &s.staged
	if !st.known {
		return nil
	}
	has := func(v *volume) bool {
		other := v.leaf(st.index * leafSize)
		return other != nil && other.used == st.used && other.slots == *st.slots
	}
	if v := st.twin; v != nil && s.volumes[v.id] == v && has(v) {
		return v
	}
	at, _ := s.position(st.volume.name)
	for distance := 1; distance < min(baseVolumes, len(s.named)); distance++ {
		for _, i := range [2]int{at - distance, at + distance} {
			if i >= 0 && i < len(s.named) && has(s.named[i]) {
				return s.named[i]
			}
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

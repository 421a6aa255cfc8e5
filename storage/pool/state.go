package pool

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"sync/atomic"
)

// state is what the journal tells: the volumes, and which extents are in use.
type state struct {
	extent  uint64 // bytes
	count   uint32 // extents of the pool
	volumes map[uint32]*volume
	taken   []uint64          // a bit for each extent
	others  map[uint32]uint32 // extents that several volumes have: how many besides the first
	free    uint32
	hint    uint32 // where to look for a free one

	trash       []*volume         // the oldest first; they are not in volumes
	trashUsers  map[uint32]uint32 // how many of them have an extent, if it was shared when they came
	reclaimable uint32            // extents that only they have
}

func newState(l *layout) *state {
	return &state{
		extent: l.extent, count: l.extents, free: l.extents,
		volumes: map[uint32]*volume{}, taken: make([]uint64, (l.extents+63)/64), others: map[uint32]uint32{},
		trashUsers: map[uint32]uint32{},
	}
}

// named finds a volume.
func (s *state) named(name string) *volume {
	for _, v := range s.volumes {
		if v.name == name {
			return v
		}
	}
	return nil
}

// sorted gives the volumes in the order of their names.
func (s *state) sorted() []*volume {
	return slices.SortedFunc(maps.Values(s.volumes), func(a, b *volume) int {
		if a.name < b.name {
			return -1
		}
		return 1
	})
}

// define makes a volume or changes v.
func (s *state) define(v *volume, id uint32, size uint64, flags uint8, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	if other := s.named(name); other != nil && other != v {
		return fmt.Errorf("there are two volumes %q", name)
	}
	if size%512 != 0 || size/s.extent >= maxExtents {
		return fmt.Errorf("volume %q has an impossible size of %d bytes", name, size)
	}
	if v == nil {
		if len(s.volumes) == maxVolumes {
			return fmt.Errorf("there are more than %d volumes", maxVolumes)
		}
		v = &volume{id: id}
		s.volumes[id] = v
	}
	v.name, v.flags = name, flags
	if before := v.extents(s.extent); v.table.Load() != nil && size < v.size {
		left := uint32((size + s.extent - 1) / s.extent)
		s.forget(v, left, before-left)
	}
	v.resize(size, s.extent)
	return nil
}

// claim gives a volume a run of extents that must be free, or that it may share.
func (s *state) claim(v *volume, first, extent, count uint32, mayShare bool) error {
	if err := v.within(s, first, count); err != nil {
		return err
	}
	if count > s.count || extent > s.count-count {
		return fmt.Errorf("volume %q has extents %d to %d of %d", v.name, extent, uint64(extent)+uint64(count), s.count)
	}
	for i := range count {
		taken := s.isTaken(extent + i)
		if _, ok := v.find(first + i); ok || taken && !mayShare {
			return fmt.Errorf("extent %d of volume %q or %d of the pool is given twice", first+i, v.name, extent+i)
		}
		if taken {
			s.others[extent+i]++
		} else {
			s.take(extent + i)
		}
		v.set(first+i, extent+i, 0)
	}
	return nil
}

// mark tells the maps which extents several volumes have.
func (s *state) mark() {
	if len(s.others) == 0 {
		return
	}
	for _, v := range s.volumes {
		v.each(0, v.extents(s.extent), func(_, extent uint32, slot *atomic.Uint32) {
			if s.others[extent] > 0 {
				slot.Or(shared)
			}
		})
	}
}

// forget takes extents of a volume away and frees them at once.
func (s *state) forget(v *volume, first, count uint32) {
	for _, e := range v.unset(first, count) {
		s.release(e)
	}
}

func (s *state) isTaken(e uint32) bool { return s.taken[e/64]>>(e%64)&1 != 0 }

func (s *state) take(e uint32) {
	s.taken[e/64] |= 1 << (e % 64)
	s.free--
}

// release takes an extent from one of the volumes that have it.
func (s *state) release(e uint32) {
	if !s.leave(e) {
		s.taken[e/64] &^= 1 << (e % 64)
		s.free++
	}
}

// leave tells whether other volumes have the extent, which are one fewer then.
func (s *state) leave(e uint32) bool {
	n := s.others[e]
	if n > 1 {
		s.others[e] = n - 1
	} else {
		delete(s.others, e)
	}
	if n > 0 && s.onlyTrash(e) {
		s.reclaimable++
	}
	return n > 0
}

// find takes a free extent, the next behind the last one if it can.
func (s *state) find() (uint32, bool) {
	if s.free == 0 {
		return 0, false
	}
	for i := range len(s.taken) + 1 {
		word := (int(s.hint/64) + i) % len(s.taken)
		free := ^s.taken[word]
		if i == 0 {
			free &= ^uint64(0) << (s.hint % 64)
		}
		e := uint32(word*64 + bits.TrailingZeros64(free))
		if free != 0 && e < s.count {
			s.take(e)
			s.hint = (e + 1) % s.count
			return e, true
		}
	}
	return 0, false
}

// dump encodes all of it. A run is one record, whichever of its extents are shared, so the
// state does not grow when a snapshot is deleted.
func (s *state) dump() *records {
	return s.encode(func(r *records, id, first, extent, count uint32) {
		kind := byte(recordMap)
		if s.anyShared(extent, count) {
			kind = recordShare
		}
		r.mapped(kind, id, first, extent, count)
	})
}

// pack is dump in less than half of the room, for version 3.
func (s *state) pack() *records { return s.encode((*records).run) }

// encode writes the volumes, and has add write their runs.
func (s *state) encode(add func(r *records, id, first, extent, count uint32)) *records {
	r := new(records)
	volumes := append(s.sorted(), s.trash...)
	for _, v := range volumes {
		r.volume(v)
	}
	for _, v := range volumes {
		v.runs(s.extent, func(first, extent, count uint32) { add(r, v.id, first, extent, count) })
	}
	return r
}

// anyShared tells whether several volumes have one of the extents of a run.
func (s *state) anyShared(extent, count uint32) bool {
	for i := uint32(0); i < count && len(s.others) > 0; i++ {
		if s.others[extent+i] > 0 {
			return true
		}
	}
	return false
}

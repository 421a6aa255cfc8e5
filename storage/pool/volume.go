package pool

import (
	"fmt"
	"sync/atomic"

	"ringo/internal/lazyregexp"
)

const maxExtents = 1 << 26 // of the pool, and of one volume

// volume is a name, a size, and where its extents lie.
type volume struct {
	id    uint32
	name  string
	size  uint64
	flags uint8
	table atomic.Pointer[table]
	disk  *Disk // while it is in use; changed under both Pool.admin and Pool.mu

	changed atomic.Uint64         // the number of the commit that has its last change
	epoch   atomic.Pointer[epoch] // the current one; nil if its changes are not tracked

	// Under metadata.mu.
	used      int   // extents
	zeroes    int   // how many of them are zero marks
	joins     int   // extents that are contiguous with the one before them
	private   int   // leaves that are not frozen
	writer    bool  // its disk may be written
	reserved  int64 // bytes charged for the leaves that its disk may add
	trashed   bool  // it is no keeper of its leaves
	forgotten bool  // it was deleted, or its capture dropped
}

// names matches VOLUME and VOLUME@SNAPSHOT.
var names = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]*(@[A-Za-z0-9][A-Za-z0-9._+-]*)?$`)

// MaxSize is the size of the largest volume in a pool with such extents.
func MaxSize(extent uint64) uint64 { return maxExtents * extent }

// CheckName returns an error if name is not valid for a volume or a snapshot.
func CheckName(name string) error {
	if len(name) > maxName || !names.MatchString(name) {
		return fmt.Errorf("%q cannot name a volume: a name has at most %d letters, digits, dots, dashes and underscores, and begins with a letter or digit", name, maxName)
	}
	return nil
}

// extents is how many extents of a size the volume has, rounded up.
func (v *volume) extents(size uint64) uint32 { return uint32((v.size + size - 1) / size) }

// within checks a range of extents.
func (v *volume) within(s *state, first, count uint32) error {
	if all := v.extents(s.extent); count > all || first > all-count {
		return fmt.Errorf("volume %q has %d extents, not %d from %d on", v.name, all, count, first)
	}
	return nil
}

func (v *volume) leaves() table { return *v.table.Load() }

// leafList is a copy of the table.
func (v *volume) leafList() []*leaf {
	t := v.leaves()
	list := make([]*leaf, len(t))
	for i := range t {
		list[i] = t[i].Load()
	}
	return list
}

// leaf gives the leaf of an extent, or nil.
func (v *volume) leaf(n uint32) *leaf {
	if t := v.leaves(); int(n/leafSize) < len(t) {
		return t[n/leafSize].Load()
	}
	return nil
}

// slot returns the pool extent to which an extent is mapped, plus one; 0 if it is unmapped.
func (v *volume) slot(n uint32) uint32 {
	if l := v.leaf(n); l != nil {
		return l.slots[n%leafSize].Load() &^ shared
	}
	return 0
}

// lookup is slot, and reports whether the extent can be written in place.
func (v *volume) lookup(n uint32) (slot uint32, writable bool) {
	l := v.leaf(n)
	if l == nil {
		return 0, false
	}
	e := l.slots[n%leafSize].Load()
	return e &^ shared, e != 0 && e&(shared|zeroMark) == 0 && !l.frozen.Load()
}

// find returns the pool extent to which an extent is mapped.
func (v *volume) find(n uint32) (extent uint32, ok bool) {
	e := v.slot(n)
	return e - 1, e != 0
}

// nextMapped returns the first range of mapped extents from n on, within one leaf.
func (v *volume) nextMapped(n uint32) (first, count uint32) {
	for t := *v.table.Load(); int(n/leafSize) < len(t); n++ {
		l := t[n/leafSize].Load()
		if l == nil {
			n += leafSize - 1 - n%leafSize // the loop goes on behind the leaf
			continue
		}
		for n%leafSize+count < leafSize && l.slots[n%leafSize+count].Load() != 0 {
			count++
		}
		if count > 0 {
			break
		}
	}
	return n, count
}

// each visits the mapped extents of a range. f may change the map.
func (v *volume) each(first, count uint32, f func(n, extent uint32)) {
	for n, end := first, first+count; n < end; n++ {
		if l := v.leaf(n); l == nil {
			n += leafSize - 1 - n%leafSize // the loop goes on behind the leaf
		} else if e := l.slots[n%leafSize].Load(); e != 0 {
			f(n, e&^shared-1)
		}
	}
}

// joinsAround counts the joins within a range and at both of its ends.
func (v *volume) joinsAround(first, count uint32) (joins int) {
	last := uint32(0)
	if first > 0 {
		last = v.slot(first - 1)
	}
	for n := first; n <= first+count; n++ {
		e := v.slot(n)
		if last != 0 && e == last+1 {
			joins++
		}
		last = e
	}
	return joins
}

// runs returns the number of contiguous runs in the volume.
func (v *volume) runs() int { return v.used - v.joins }

// packedRuns is how many runs the volume has in packed records, at most.
func (v *volume) packedRuns() int { return v.runs() + v.joins/maxRun }

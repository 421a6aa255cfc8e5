package pool

import (
	"fmt"
	"regexp"
	"sync/atomic"
)

const (
	maxExtents = 1 << 26 // of the pool, and of one volume
	maxVolumes = 1024
	leafSize   = 1024
)

// volume is a name, a size, and where its extents lie.
type volume struct {
	id    uint32
	name  string
	size  uint64
	flags uint8
	table atomic.Pointer[table]
	used  atomic.Int64 // extents
	disk  *Disk        // while it is in use

	frozenRuns int // of a snapshot, once they were counted, and in the trash; see packedRuns
}

// table holds the place of each extent of a volume. Leaves exist where
// something is; those who read and write look without a lock.
type table []atomic.Pointer[leaf]

// leaf holds numbers of extents of the pool plus one, some with the bit shared; 0 is none.
type leaf [leafSize]atomic.Uint32

// shared marks an extent that other volumes may have too, so that nobody writes to it.
const shared = 1 << 31

// names are those of volumes, and of snapshots: what it is one of, and which one.
var names = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*(@[A-Za-z0-9][A-Za-z0-9._+-]*)?$`)

func checkName(name string) error {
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

// slot gives what the map says of an extent.
func (v *volume) slot(n uint32) uint32 {
	t := *v.table.Load()
	if int(n/leafSize) >= len(t) {
		return 0
	}
	l := t[n/leafSize].Load()
	if l == nil {
		return 0
	}
	return l[n%leafSize].Load()
}

// find gives the place of an extent.
func (v *volume) find(n uint32) (extent uint32, ok bool) {
	e := v.slot(n)
	return e&^shared - 1, e != 0
}

// nextMapped gives the first extents from n on that have a place, as far as they are in one leaf.
func (v *volume) nextMapped(n uint32) (first, count uint32) {
	for t := *v.table.Load(); int(n/leafSize) < len(t); n++ {
		l := t[n/leafSize].Load()
		if l == nil {
			n |= leafSize - 1 // the loop goes on behind the leaf
			continue
		}
		for n%leafSize+count < leafSize && l[n%leafSize+count].Load() != 0 {
			count++
		}
		if count > 0 {
			break
		}
	}
	return n, count
}

// set gives an extent its place, with the bit shared or without, and returns the place that
// it had. The caller is the only one who changes the map.
func (v *volume) set(n, extent, bit uint32) (last uint32, had bool) {
	slot := &(*v.table.Load())[n/leafSize]
	if slot.Load() == nil {
		slot.Store(new(leaf))
	}
	e := slot.Load()[n%leafSize].Swap((extent + 1) | bit)
	if e == 0 {
		v.used.Add(1)
	}
	return e&^shared - 1, e != 0
}

// share marks all extents of the volume.
func (v *volume) share() {
	v.each(0, uint32(len(*v.table.Load())*leafSize), func(_, _ uint32, slot *atomic.Uint32) { slot.Or(shared) })
}

// each goes through those extents of a range that have a place.
func (v *volume) each(first, count uint32, f func(n, extent uint32, slot *atomic.Uint32)) {
	t := *v.table.Load()
	for n, end := uint64(first), uint64(first)+uint64(count); n < end; n++ {
		l := t[n/leafSize].Load()
		if l == nil {
			n |= leafSize - 1 // the loop goes on behind the leaf
		} else if e := l[n%leafSize].Load(); e != 0 {
			f(uint32(n), e&^shared-1, &l[n%leafSize])
		}
	}
}

// unset takes the places of a range away and gives them.
func (v *volume) unset(first, count uint32) []uint32 {
	var gone []uint32
	v.each(first, count, func(_, extent uint32, slot *atomic.Uint32) {
		gone = append(gone, extent)
		slot.Store(0)
	})
	v.used.Add(-int64(len(gone)))
	return gone
}

// resize makes the table as long as a new size needs. Leaves stay the same, so
// that those who still look at the old table miss nothing.
func (v *volume) resize(size, extent uint64) {
	v.size = size
	next := make(table, (uint64(v.extents(extent))+leafSize-1)/leafSize)
	if old := v.table.Load(); old != nil {
		for i := range min(len(next), len(*old)) {
			next[i].Store((*old)[i].Load())
		}
	}
	v.table.Store(&next)
}

// runs tells what lies in one piece, in order.
func (v *volume) runs(size uint64, f func(first, extent, count uint32)) {
	var first, extent, count uint32
	v.each(0, v.extents(size), func(n, e uint32, _ *atomic.Uint32) {
		if count > 0 && n == first+count && e == extent+count {
			count++
			return
		}
		if count > 0 {
			f(first, extent, count)
		}
		first, extent, count = n, e, 1
	})
	if count > 0 {
		f(first, extent, count)
	}
}

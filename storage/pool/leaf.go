package pool

import "sync/atomic"

// A volume's map is a table of leaves. A snapshot copies the table and freezes the leaves, which
// never change again; a volume that has to change one replaces it by a private copy. An extent
// has one reference for each leaf that names it, however many volumes have that leaf.
//
// Requests read maps without a lock. The methods of state here need metadata.mu.

const (
	leafSize  = 1020 // with the other fields a leaf is one size class of the heap
	leafBytes = 4096
)

// shared marks an extent that other leaves may name too, so that it is not written in place.
const shared = 1 << 31

// zeroMark plus n is the extent to which extent n of a volume is mapped if it reads as zeroes in
// spite of a base. Marks form runs as other extents do, but have no place and no references.
const zeroMark = 1 << 30

func isMark(extent uint32) bool { return extent&zeroMark != 0 }

// table has a leaf wherever a volume has extents.
type table []atomic.Pointer[leaf]

type leaf struct {
	frozen  atomic.Bool
	users   int32 // volumes, captures and pending frees that have it
	keepers int32 // the users that are not in the trash
	used    int32 // slots
	// slots are numbers of extents of the pool plus one, some with the bit shared; 0 is none.
	slots [leafSize]word
}

// word is an atomic.Uint32 that can also be used plainly, while nobody else changes or sees it.
type word uint32

func (w *word) Load() uint32         { return atomic.LoadUint32((*uint32)(w)) }
func (w *word) Store(v uint32)       { atomic.StoreUint32((*uint32)(w), v) }
func (w *word) Swap(v uint32) uint32 { return atomic.SwapUint32((*uint32)(w), v) }

// each goes through the extents that a leaf names.
func (l *leaf) each(f func(extent uint32)) {
	for i := range l.slots {
		if e := l.slots[i].Load(); e != 0 && !isMark(e) {
			f(e&^shared - 1)
		}
	}
}

// own gives a leaf of a volume that may be changed.
func (s *state) own(v *volume, i uint32) *leaf {
	old := v.leaves()[i].Load()
	if old != nil && !old.frozen.Load() {
		s.preserve(old)
		return old
	}
	l := &leaf{users: 1, keepers: 1}
	if old == nil || old.users > 1 { // else it takes the place of the old one, with its references
		s.heap += leafBytes
	}
	if old != nil {
		if old.users > 1 {
			old.each(s.refer)
			s.dropLeaf(old, false)
		}
		l.used = old.used
		copy(l.slots[:], old.slots[:])
		s.markShared(l)
	}
	v.leaves()[i].Store(l)
	v.private++
	s.reserve(v)
	return l
}

// markShared sets or clears the bit shared in each slot of a private leaf.
func (s *state) markShared(l *leaf) {
	for i := range l.slots {
		if e := l.slots[i].Load(); e != 0 && !isMark(e) && s.all.shared(e&^shared-1) != (e&shared != 0) {
			l.slots[i].Store(e ^ shared)
		}
	}
}

// dropLeaf takes a user from a leaf. The last one releases its extents.
func (s *state) dropLeaf(l *leaf, trashed bool) {
	if !trashed {
		s.keepLeaf(l, -1)
	}
	l.users--
	if l.users == 0 {
		l.each(s.unrefer)
		s.heap -= leafBytes
	}
}

// keepLeaf gives a leaf one keeper more or less.
func (s *state) keepLeaf(l *leaf, delta int32) {
	l.keepers += delta
	switch {
	case l.keepers == 0:
		l.each(s.unkeep)
	case l.keepers == 1 && delta > 0:
		l.each(s.kept.add)
		s.partials.unmerged = s.partials.count > 0
	}
}

// shareLeaf freezes a leaf of a volume for one more user.
func (s *state) shareLeaf(v *volume, l *leaf) {
	if !l.frozen.Load() {
		l.frozen.Store(true)
		v.private--
	}
	l.users++
	s.keepLeaf(l, 1)
}

// share gives a volume the size and the leaves of another one. The caller must release its old
// leaves.
func (s *state) share(v, from *volume) {
	t := make(table, len(from.leaves()))
	for i := range t {
		if l := from.leaves()[i].Load(); l != nil {
			s.shareLeaf(from, l)
			t[i].Store(l)
		}
	}
	s.reserve(from)
	v.size = from.size
	v.used = from.used
	v.zeroes = from.zeroes
	v.joins = from.joins
	v.private = 0
	s.heap += tableBytes(len(t))
	v.table.Store(&t)
}

// assign maps extents of a volume to consecutive extents of the pool, whose references the caller
// has counted. The replaced extents go to gone.
func (s *state) assign(v *volume, first, extent, count uint32, gone *pendingFree) {
	v.joins -= v.joinsAround(first, count)
	var l *leaf
	for i := range count {
		n := first + i
		if l == nil || n%leafSize == 0 {
			l = s.own(v, n/leafSize)
		}
		if old := l.slots[n%leafSize].Swap(extent + i + 1); old == 0 {
			l.used++
			v.used++
		} else if isMark(old) {
			v.zeroes--
		} else {
			gone.extents = append(gone.extents, old&^shared-1)
		}
	}
	if isMark(extent) {
		v.zeroes += int(count)
	}
	v.joins += v.joinsAround(first, count)
}

// unassign unmaps a range. Its extents go to gone.
func (s *state) unassign(v *volume, first, count uint32, gone *pendingFree) {
	for end := first + count; first < end; {
		n := min(end-first, leafSize-first%leafSize)
		if l := v.leaves()[first/leafSize].Load(); l != nil {
			s.unassignIn(v, l, first, n, gone)
		}
		first += n
	}
}

// unassignIn does the work of unassign within one leaf.
func (s *state) unassignIn(v *volume, l *leaf, first, count uint32, gone *pendingFree) {
	mapped := int32(0)
	v.each(first, count, func(_, extent uint32) {
		mapped++
		if isMark(extent) {
			v.zeroes--
		}
	})
	if mapped == 0 {
		return
	}
	v.joins -= v.joinsAround(first, count)
	v.used -= int(mapped)
	if mapped == l.used && (count == leafSize || l.frozen.Load()) {
		gone.leaves = append(gone.leaves, l)
	} else {
		l = s.own(v, first/leafSize)
		v.each(first, count, func(n, extent uint32) {
			if !isMark(extent) {
				gone.extents = append(gone.extents, extent)
			}
			l.slots[n%leafSize].Store(0)
		})
		l.used -= mapped
		if l.used > 0 {
			return
		}
		s.heap -= leafBytes
	}
	v.leaves()[first/leafSize].Store(nil)
	if !l.frozen.Load() {
		v.private--
		s.reserve(v)
	}
}

// resize makes the table as long as a new size needs. Extents beyond a smaller size go to gone.
// Leaves stay the same, so that readers of the old table miss nothing.
func (s *state) resize(v *volume, size uint64, gone *pendingFree) {
	before := v.extents(s.extent)
	v.size = size
	if after := v.extents(s.extent); after < before {
		s.unassign(v, after, before-after, gone)
	}
	var old table
	if t := v.table.Load(); t != nil {
		if old = *t; len(old) == s.tableLength(size) {
			return
		}
	}
	next := make(table, s.tableLength(size))
	for i := range min(len(next), len(old)) {
		next[i].Store(old[i].Load())
	}
	v.table.Store(&next)
	s.heap += tableBytes(len(next)) - tableBytes(len(old))
	s.reserve(v)
}

// tableLength is how many leaves a volume of a size can have.
func (s *state) tableLength(size uint64) int {
	return int(((size+s.extent-1)/s.extent + leafSize - 1) / leafSize)
}

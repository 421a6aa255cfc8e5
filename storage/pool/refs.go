package pool

import (
	"math"
	"math/bits"
)

// refs counts the references to each extent: the first one in a bitmap, the others in pages that
// exist only where extents are shared.
type refs struct {
	taken  []uint64
	others []*countPage
	used   uint32 // extents with a reference
	pages  int
}

const (
	pageCounts = 1023
	pageBytes  = 2 * (pageCounts + 1)
)

// countPage has the references besides the first. A count that reaches its maximum stays there,
// so the extent is not free before the pool is opened again.
type countPage struct {
	counts [pageCounts]uint16
	used   uint16 // counts that are not 0
}

func newRefs(extents uint32) refs {
	return refs{taken: make([]uint64, (extents+63)/64), others: make([]*countPage, extents/pageCounts+1)}
}

// extend makes room for more extents.
func (r *refs) extend(extents uint32) {
	r.taken, r.others = extended(r.taken, int(extents+63)/64), extended(r.others, int(extents/pageCounts+1))
}

// extended returns a longer copy of a slice, without spare capacity.
func extended[T any](s []T, length int) []T {
	longer := make([]T, length)
	copy(longer, s)
	return longer
}

// end returns the number of extents up to the last one that has a reference.
func (r *refs) end() uint32 {
	for word := len(r.taken) - 1; word >= 0; word-- {
		if r.taken[word] != 0 {
			return uint32(word*64 + bits.Len64(r.taken[word]))
		}
	}
	return 0
}

func (r *refs) has(e uint32) bool { return r.taken[e/64]>>(e%64)&1 != 0 }

// shared reports whether an extent has several references.
func (r *refs) shared(e uint32) bool {
	page := r.others[e/pageCounts]
	return page != nil && page.counts[e%pageCounts] > 0
}

// count returns the number of references to an extent.
func (r *refs) count(e uint32) int {
	switch {
	case !r.has(e):
		return 0
	case r.shared(e):
		return 1 + int(r.others[e/pageCounts].counts[e%pageCounts])
	}
	return 1
}

func (r *refs) add(e uint32) {
	if !r.has(e) {
		r.taken[e/64] |= 1 << (e % 64)
		r.used++
		return
	}
	page := r.others[e/pageCounts]
	if page == nil {
		page = new(countPage)
		r.others[e/pageCounts] = page
		r.pages++
	}
	n := &page.counts[e%pageCounts]
	if *n == 0 {
		page.used++
	}
	*n = min(*n, math.MaxUint16-1) + 1
}

// addRun adds a reference to each of some consecutive extents. It reports whether one of them had a reference already.
func (r *refs) addRun(first, count uint32) (had bool) {
	for end := first + count; first < end; {
		n := min(end-first, 64-first%64)
		mask := ^uint64(0) >> (64 - n) << (first % 64)
		taken := r.taken[first/64] & mask
		r.taken[first/64] |= mask
		r.used += n - uint32(bits.OnesCount64(taken))
		for ; taken != 0; taken &= taken - 1 {
			had = true
			r.add(first/64*64 + uint32(bits.TrailingZeros64(taken)))
		}
		first += n
	}
	return had
}

// drop reports whether that was the last reference.
func (r *refs) drop(e uint32) bool {
	if !r.shared(e) {
		r.taken[e/64] &^= 1 << (e % 64)
		r.used--
		return true
	}
	page := r.others[e/pageCounts]
	n := &page.counts[e%pageCounts]
	if *n == math.MaxUint16 {
		return false
	}
	*n--
	if *n == 0 {
		page.used--
		if page.used == 0 {
			r.others[e/pageCounts] = nil
			r.pages--
		}
	}
	return false
}

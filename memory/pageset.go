package memory

import (
	"iter"
	"math/bits"
)

// PageSet has a bit for each 4 KiB page of an aligned 2 MiB.
type PageSet [wordsPerChunk]uint64

var allPages = PageSet{}.not()

// Has reports whether page number i is in the set.
func (s *PageSet) Has(i uint64) bool { return s[i/64%wordsPerChunk]>>(i%64)&1 != 0 }

func (s *PageSet) add(i uint64)    { s[i/64%wordsPerChunk] |= 1 << (i % 64) }
func (s *PageSet) remove(i uint64) { s[i/64%wordsPerChunk] &^= 1 << (i % 64) }
func (s *PageSet) empty() bool     { return *s == PageSet{} }

func (s PageSet) count() (n int) {
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

func (s PageSet) not() PageSet {
	for i := range s {
		s[i] = ^s[i]
	}
	return s
}

func (s PageSet) and(o PageSet) PageSet {
	for i := range s {
		s[i] &= o[i]
	}
	return s
}

func (s PageSet) without(o PageSet) PageSet { return s.and(o.not()) }

// all returns the page numbers in ascending order.
func (s PageSet) all() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i, w := range s {
			for ; w != 0; w &= w - 1 {
				if !yield(uint64(i*64 + bits.TrailingZeros64(w))) {
					return
				}
			}
		}
	}
}

// first returns the lowest n pages.
func (s PageSet) first(n int) (pages PageSet) {
	for i := range s.all() {
		n--
		if n < 0 {
			break
		}
		pages.add(i)
	}
	return pages
}

// runs calls f for each run of pages, as addresses in the chunk at base.
func (s *PageSet) runs(base GPA, f func(g GPA, n uint64) error) error {
	var start, end uint64
	for i := range s.all() {
		if i != end {
			if end > start {
				if err := f(pageAt(base, start), (end-start)<<pageShift); err != nil {
					return err
				}
			}
			start = i
		}
		end = i + 1
	}
	if end == start {
		return nil
	}
	return f(pageAt(base, start), (end-start)<<pageShift)
}

// pageAt is the address of page i of the chunk at base.
func pageAt(base GPA, i uint64) GPA { return base + GPA(i)<<pageShift }

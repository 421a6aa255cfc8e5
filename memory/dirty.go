package memory

import (
	"math/bits"
	"sync/atomic"
)

// Range is a stretch of guest-physical memory.
type Range struct {
	GPA  GPA
	Size uint64
}

// wordsPerChunk is the size of a bitmap of a chunk's pages.
const wordsPerChunk = entryCount / 64

// logView is the bitmaps of a dirty log that runs. The list of them is
// replaced, never changed, so that marking takes no lock.
type logView struct {
	name  string
	parts []logPart
	batch []dirtyChunk // taken by Harvest and not reported yet
}

// logPart is the bitmap of a range inside one slot. It begins at a chunk's
// start, so that a chunk's bits are whole words.
type logPart struct {
	slot     *slot
	gpa, end GPA
	words    []atomic.Uint64
	// summary has a bit for each chunk, which is set after one of the chunk's bits and
	// cleared before them. Harvest reads only the words of those chunks.
	summary []atomic.Uint64
	limit   *dirtyLimit // or nil
}

// dirtyChunk is the dirty pages of the chunk at gpa.
type dirtyChunk struct {
	gpa   GPA
	pages PageSet
}

func newLogPart(sl *slot, g, end GPA) logPart {
	first, last := uint64(g)>>largeShift, uint64(end-1)>>largeShift
	chunks := last - first + 1
	return logPart{sl, g, end, make([]atomic.Uint64, chunks*wordsPerChunk), make([]atomic.Uint64, (chunks+63)/64), nil}
}

// chunkIndex is the number in the part of the chunk that holds g.
func (p *logPart) chunkIndex(g GPA) uint64 { return uint64(g)>>largeShift - uint64(p.gpa)>>largeShift }

// chunkWords are the words of the chunk that holds g.
func (p *logPart) chunkWords(g GPA) []atomic.Uint64 {
	i := p.chunkIndex(g) * wordsPerChunk
	return p.words[i : i+wordsPerChunk]
}

// mark sets the bits of the pages that [g, end) touches.
func (p *logPart) mark(g, end GPA) {
	g, end = max(g&^pageMask, p.gpa), min(end, p.end)
	for ; g < end; g += GPA(Page4K) {
		fresh := setBit(p.chunkWords(g), pageIndex(g))
		setBit(p.summary, p.chunkIndex(g))
		if fresh && p.limit != nil {
			p.limit.count()
		}
	}
}

// setBit writes only if the bit is clear: most writes hit a page that is marked, and
// they share the cache line. It reports whether it did.
func setBit(words []atomic.Uint64, i uint64) bool {
	if word, bit := &words[i/64], uint64(1)<<(i%64); word.Load()&bit == 0 {
		word.Or(bit)
		return true
	}
	return false
}

// eachMarked calls f for every chunk that was marked since the last call, in ascending
// order. A chunk for which f fails stays marked, as do those after it.
func (p *logPart) eachMarked(f func(g GPA) error) error {
	for i := range p.summary {
		word := &p.summary[i]
		for left := word.Load(); left != 0; left &= left - 1 {
			n := bits.TrailingZeros64(left)
			word.And(^(uint64(1) << n))
			if err := f(p.gpa&^largeMask + GPA(i*64+n)<<largeShift); err != nil {
				word.Or(1 << n)
				return err
			}
		}
	}
	return nil
}

// each calls f for every chunk of the log, with the part of it that is logged.
func (v *logView) each(f func(p *logPart, g, end GPA) error) error {
	for i := range v.parts {
		p := &v.parts[i]
		for g := p.gpa; g < p.end; {
			end := min(p.end, g&^largeMask+GPA(Page2M))
			if err := f(p, g, end); err != nil {
				return err
			}
			g = end
		}
	}
	return nil
}

// each calls f for every page of the chunk that is set, in ascending order.
func (d *dirtyChunk) each(f func(GPA)) {
	for i := range d.pages.all() {
		f(pageAt(d.gpa, i))
	}
}

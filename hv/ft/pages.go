package ft

import (
	"fmt"

	"ringo/memory"
	"ringo/memory/budget"
)

const (
	pageSize = 4096
	// cachePages is how many pages the primary keeps as the secondary has them, so that it can send only their changes.
	cachePages = 8192
	// A page becomes hot when it is dirty twice within hotAge checkpoints. It then stays writable until it has not
	// changed for hotAge checkpoints. That many needless copies cost about as much as one write fault.
	hotAge = 3
	// coldAge is the number of checkpoints without a change after which a page may be evicted from the cache.
	coldAge = 16
	// sparePages is how many unused buffers are kept, beyond the number that the last checkpoint needed.
	sparePages = 256
)

type page = [pageSize]byte

var zeroPage page

// cachedPage is a copy of a page as the secondary has it.
type cachedPage struct {
	gpa     memory.GPA
	content *page
	written uint64 // the last checkpoint before which it has faulted or changed
	copied  uint64 // the last checkpoint in which it was dirty
	hot     bool   // it was left writable then
}

// dirtyPage is a page of the present checkpoint.
type dirtyPage struct {
	gpa     memory.GPA
	content *page
}

// pages is a Sender's hv.PageSink. It copies the dirty pages during the pause, and sends their changes afterwards.
type pages struct {
	heap       *buffers
	checkpoint uint64
	dirty      []dirtyPage
	zeros      []memory.Range // of the present checkpoint; none of them is cached
	spare      []*page

	cache map[memory.GPA]*cachedPage
	clock []*cachedPage // the same, for eviction
	hand  int
}

func newPages(heap *buffers) *pages {
	return &pages{heap: heap, cache: map[memory.GPA]*cachedPage{}}
}

// IsHot implements hv.PageSink.
func (s *pages) IsHot(g memory.GPA) bool {
	c := s.cache[g]
	if c == nil {
		return false
	}
	if c.hot {
		c.hot = s.checkpoint-c.written <= hotAge
	} else {
		c.hot, c.written = s.checkpoint-c.copied <= hotAge, s.checkpoint
	}
	c.copied = s.checkpoint
	return c.hot
}

// CopyPage implements hv.PageSink.
func (s *pages) CopyPage(space *memory.Space, g memory.GPA) error {
	if len(s.spare) == 0 && !s.addSpare() {
		return fmt.Errorf("%w: the primary has no memory for a checkpoint of over %d MiB", budget.ErrExceeded, len(s.dirty)*pageSize>>20)
	}
	last := len(s.spare) - 1
	p := s.spare[last]
	if err := space.ReadAt(p[:], g); err != nil {
		return err
	}
	n := len(s.zeros)
	if s.cache[g] != nil || *p != zeroPage {
		s.dirty, s.spare[last], s.spare = append(s.dirty, dirtyPage{g, p}), nil, s.spare[:last]
	} else if n > 0 && s.zeros[n-1].GPA+memory.GPA(s.zeros[n-1].Size) == g {
		s.zeros[n-1].Size += pageSize
	} else {
		s.zeros = append(s.zeros, memory.Range{GPA: g, Size: pageSize})
	}
	return nil
}

// addSpare allocates a buffer, or takes one from the cache if the node is short of memory.
func (s *pages) addSpare() bool {
	if s.heap.take(pageSize) {
		s.spare = append(s.spare, new(page))
	} else if last := len(s.clock) - 1; last >= 0 {
		delete(s.cache, s.clock[last].gpa)
		s.spare = append(s.spare, s.clock[last].content)
		s.clock = resize(s.clock, last)
	}
	return len(s.spare) > 0
}

// send writes the changes of the present checkpoint.
func (s *pages) send(w *writer) {
	for _, r := range s.zeros {
		w.record(tagZero, uint64(r.GPA/pageSize), r.Size/pageSize)
	}
	for _, d := range s.dirty {
		unused := d.content
		if c := s.cache[d.gpa]; c == nil {
			w.record(tagPage, uint64(d.gpa/pageSize))
			w.data(d.content[:], 0, pageSize)
			unused = s.remember(d)
		} else if changed := compareLines(c.content[:], d.content[:]); changed != 0 {
			w.record(tagPage, uint64(d.gpa/pageSize))
			w.lines(d.content[:], 0, changed)
			unused, c.content = c.content, d.content
			c.written = s.checkpoint
		}
		if unused != nil {
			s.spare = append(s.spare, unused)
		}
	}
	s.trim(len(s.dirty))
	clear(s.dirty)
	s.dirty, s.zeros = s.dirty[:0], s.zeros[:0]
	s.checkpoint++
}

// remember caches a page if there is room, and returns the buffer that is left over, if any.
func (s *pages) remember(d dirtyPage) (unused *page) {
	var c *cachedPage
	if len(s.clock) < cachePages {
		c = new(cachedPage)
		s.clock = append(s.clock, c)
	} else {
		s.hand = (s.hand + 1) % len(s.clock)
		if c = s.clock[s.hand]; s.checkpoint-c.written < coldAge {
			return d.content
		}
		delete(s.cache, c.gpa)
	}
	unused, *c = c.content, cachedPage{gpa: d.gpa, content: d.content, written: s.checkpoint, copied: s.checkpoint}
	s.cache[d.gpa] = c
	return unused
}

// trim frees some of the buffers that a checkpoint of n pages does not need.
func (s *pages) trim(n int) {
	if excess := (len(s.spare) - n - sparePages) / 16; excess > 0 {
		keep := len(s.spare) - excess
		clear(s.spare[keep:])
		s.spare = s.spare[:keep]
		s.heap.give(uint64(excess) * pageSize)
	}
}

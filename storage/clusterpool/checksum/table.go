package checksum

import (
	"slices"
	"sync"

	"ringo/memory/budget"
)

// The memory that a table may use for each segment of its volume. The sum is under 64 MiB for each TiB.
const (
	recordBytes  = 600
	cacheBytes   = 1400
	pendingBytes = 1900
	// A smaller volume gets as much memory as a volume of leastSegments.
	leastSegments = 128
)

// Table has the checksums of one volume that are not stored yet, and caches pages of the stored ones. Any
// goroutine may use it. The caller serializes Load, Seal and Stored for each segment.
type Table struct {
	Salt
	// OnDirty, unless it is nil, is called when a clean table gets a dirty segment. It must not use the table.
	OnDirty func()
	account *budget.Account

	mu       sync.Mutex // protects the fields below, and the segments
	segments []*segment // nil for a segment that was not used yet
	cache    cache
	pending  int    // bytes of all updates
	dirty    int    // segments that have to be stored
	cursor   int    // the last segment that NextDirty has looked at
	covered  uint64 // segments for which memory is charged
}

// segment is what the table knows about one segment.
type segment struct {
	// updates take precedence over what is stored. Each list is sorted.
	updates [pagesPerSegment][]update
	cached  [pagesPerSegment]*cached
	// loaded says that the legs' copies were compared. From then on, a sector with a generation below oldest is the
	// result of a lost write.
	loaded         bool
	oldest, newest uint64
	changed        sectorSet // the sectors in which this table has stored updates
	blank          bool      // it was never written: no leg has a valid sector of it, or an unreadable one
	dirty          bool
}

// update is the checksum of a page's nth block.
type update struct {
	n   uint32
	sum Sum
}

const updateBytes = 8

// NewTable returns the table of a volume of size 0. account may be nil.
func NewTable(salt Salt, account *budget.Account) *Table { return &Table{Salt: salt, account: account} }

// Grow raises the table's memory limit to suit a volume of the given size, and charges the account.
func (t *Table) Grow(size uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := max((size+SegmentData-1)/SegmentData, leastSegments); n > t.covered {
		t.account.Force((n - t.covered) * (recordBytes + cacheBytes + pendingBytes))
		t.covered, t.cache.limit = n, int(n*cacheBytes/(PageSize+cachedBytes))
	}
}

// UseIdleMemory lets the cache grow beyond its share, into memory that the account lends.
func (t *Table) UseIdleMemory() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cache.borrow = func() bool { return t.account.Lend(t, loanPages*(PageSize+cachedBytes)) }
}

// Shrink implements budget.Cache.
func (t *Table) Shrink() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cache.shrink()
	t.account.Repay(t)
}

// Close returns the table's memory to the account.
func (t *Table) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cache.shrink()
	t.account.Repay(t)
	t.account.Give(t.covered * (recordBytes + cacheBytes + pendingBytes))
	t.covered, t.account = 0, nil
}

// segment returns the segment with a number, and creates its record if necessary. The caller holds mu.
func (t *Table) segment(number uint64) *segment {
	if number >= uint64(len(t.segments)) {
		t.segments = append(t.segments, make([]*segment, number+1-uint64(len(t.segments)))...)
	}
	if t.segments[number] == nil {
		t.segments[number] = new(segment)
	}
	return t.segments[number]
}

// locate returns a block's segment, its page in the segment, and its index in the page. The caller holds mu.
func (t *Table) locate(block uint64) (s *segment, page int, n uint32) {
	return t.segment(block / perSegment), int(block % perSegment / perPage), uint32(block % perPage)
}

// search returns the index of the first update from a page's nth block on.
func search(list []update, n uint32) int {
	low, high := 0, len(list)
	for low < high {
		if middle := (low + high) / 2; list[middle].n < n {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Record sets the checksums of consecutive blocks, starting with block number first.
func (t *Table) Record(first uint64, sums []Sum) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(sums) > 0 {
		s, page, n := t.locate(first)
		list, count := s.updates[page], min(perPage-n, uint32(len(sums)))
		from, to := search(list, n), search(list, n+count)
		if more := int(count) - (to - from); more > 0 {
			t.pending -= cap(list) * updateBytes
			list = slices.Grow(list, more)[:len(list)+more]
			t.pending += cap(list) * updateBytes
			copy(list[to+more:], list[to:])
		}
		for i, sum := range sums[:count] {
			list[from+i] = update{n + uint32(i), sum}
		}
		s.updates[page], first, sums = list, first+uint64(count), sums[count:]
		t.setDirty(s, true)
	}
}

func (t *Table) setDirty(s *segment, dirty bool) {
	if dirty && !s.dirty {
		t.dirty++
		if t.dirty == 1 && t.OnDirty != nil {
			t.OnDirty()
		}
	} else if s.dirty && !dirty {
		t.dirty--
	}
	s.dirty = dirty
}

// A Miss names the page that Lookup has not found in memory.
type Miss struct {
	Offset uint64 // of the page, in the volume's checksums
	// Single says that reading this one page may be enough. Otherwise its whole segment has to be loaded.
	Single bool
}

// Lookup fills in the checksums of consecutive blocks, starting with block number first. It fails unless all are in
// memory.
func (t *Table) Lookup(first uint64, sums []Sum) (m Miss, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lookup(first, sums)
}

func (t *Table) lookup(first uint64, sums []Sum) (m Miss, ok bool) {
	for len(sums) > 0 {
		s, page, n := t.locate(first)
		count := min(perPage-n, uint32(len(sums)))
		var stored *Page
		if c := s.cached[page]; c != nil {
			stored, c.used = c.page, true
		}
		if !overlay(sums[:count], n, stored, s.updates[page]) {
			return Miss{first / perPage * PageSize, s.loaded && s.oldest > 0}, false
		}
		first, sums = first+uint64(count), sums[count:]
	}
	return Miss{}, true
}

// overlay fills in the checksums of a page's blocks from the nth on. Pending updates take precedence over the stored
// page. It fails if it needs the stored page and that is nil.
func overlay(sums []Sum, n uint32, stored *Page, list []update) bool {
	list = list[search(list, n):]
	for i := range sums {
		switch at := n + uint32(i); {
		case len(list) > 0 && list[0].n == at:
			sums[i], list = list[0].sum, list[1:]
		case stored == nil:
			return false
		default:
			sums[i] = stored.get(at)
		}
	}
	return true
}

// LookupWith repeats a Lookup after the caller has read the page of its Miss. It caches the page unless it is damaged
// or outdated. It takes ownership of p, which is from NewPage.
func (t *Table) LookupWith(first uint64, sums []Sum, m Miss, p *Page) bool {
	generation := t.oldest(m.Offset, p[:])
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.segment(m.Offset / SegmentSize); generation >= s.oldest {
		p = t.cache.put(&s.cached[m.Offset%SegmentSize/PageSize], p)
	}
	FreePage(p)
	_, ok := t.lookup(first, sums)
	return ok
}

// Known returns whether a segment was loaded, and whether it was found to have no valid sector.
func (t *Table) Known(number uint64) (loaded, blank bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.segment(number)
	return s.loaded, s.blank
}

// Current reports whether one copy of a loaded segment is whole and up to date, so that no other need be read.
func (t *Table) Current(number uint64, c *Segment) bool {
	generation := t.oldest(number*SegmentSize, c[:])
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.segment(number)
	return s.loaded && generation > 0 && generation >= s.oldest
}

// Load merges the legs' copies of a segment into to. If the copies differ, the segment becomes dirty, so that the next
// store repairs them.
func (t *Table) Load(number uint64, to *Segment, copies []Copy) {
	t.mu.Lock()
	s := t.segment(number)
	changed, least := s.changed, s.oldest
	t.mu.Unlock()
	m := t.merge(number, to, copies, changed, least)
	t.mu.Lock()
	defer t.mu.Unlock()
	s.blank = s.newest == 0 && m.newest == 0 && !m.uneven
	s.loaded, s.oldest, s.newest = true, max(s.oldest, m.oldest), max(s.newest, m.newest)
	t.setDirty(s, s.dirty || m.uneven)
	s.refresh(to)
}

// refresh updates the cached pages of a segment from its content.
func (s *segment) refresh(content *Segment) {
	for page, c := range s.cached {
		if c != nil {
			*c.page = *content.page(page)
		}
	}
}

// LookupIn fills in the checksums of consecutive blocks from a segment that was just read, and caches their pages.
func (t *Table) LookupIn(first uint64, sums []Sum, content *Segment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(sums) > 0 {
		s, page, n := t.locate(first)
		count, p := min(perPage-n, uint32(len(sums))), NewPage()
		*p = *content.page(page)
		overlay(sums[:count], n, p, s.updates[page])
		FreePage(t.cache.put(&s.cached[page], p))
		first, sums = first+uint64(count), sums[count:]
	}
}

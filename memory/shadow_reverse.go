package memory

// This file has the reverse map, which leads from a page of the VM to the shadow entries that map it. The Table uses it
// to pass its own changes on to the shadows.

import "sync/atomic"

// shadowLink names the neighbours of an entry in its list, each by its table's id and its index; 0 is none.
type shadowLink struct{ previous, next uint32 }

// maxChunkEntries bounds the work for a change of one chunk, however often L1 maps its pages. When a chunk reaches that
// many shadow entries, all of them are dropped.
const maxChunkEntries = 32 * entryCount

// shadowChunk is the reverse map for 2 MiB of the VM's memory.
type shadowChunk struct {
	entries int                 // in all its lists
	large   uint32              // the first entry that maps all of it
	small   *[entryCount]uint32 // the first for each page; nil until there is one
	// protected has a bit for each of L1's tables that Sync has write-protected. Devices read it without a lock.
	protected [wordsPerChunk]atomic.Uint64
	tables    PageSet // all of L1's tables
}

// shadowIndex finds chunks without a lock. It has only the chunks that the Table has mapped at some time.
type (
	radix[T any] [entryCount]atomic.Pointer[T]
	shadowIndex  struct {
		top radix[radix[radix[shadowChunk]]]
	}
)

// find returns the chunk of g, or nil.
func (x *shadowIndex) find(g GPA) *shadowChunk {
	if upper := x.top[index(g, 4)].Load(); upper != nil {
		if lower := upper[index(g, 3)].Load(); lower != nil {
			return lower[index(g, 2)].Load()
		}
	}
	return nil
}

// get finds or makes the chunk of g. Table.change is held.
func (x *shadowIndex) get(g GPA) *shadowChunk {
	if c := x.find(g); c != nil {
		return c
	}
	return x.top.get(index(g, 4)).get(index(g, 3)).get(index(g, 2))
}

func (r *radix[T]) get(i uint64) *T {
	if r[i].Load() == nil {
		r[i].Store(new(T))
	}
	return r[i].Load()
}

// head returns the start of the list to which entry i belongs, and its chunk.
func (s *Shadow) head(n *shadowTable, i uint64) (*uint32, *shadowChunk) {
	g := guestAddress(n.sources[i], n.level)
	c := s.chunks.get(g)
	if n.level > 1 {
		return &c.large, c
	}
	if c.small == nil {
		c.small = new([entryCount]uint32)
	}
	return &c.small[pageIndex(g)], c
}

func (s *Shadow) linkOf(entry uint32) *shadowLink {
	return &s.pool.tables[entry>>levelBits].links[entry%entryCount]
}

func (s *Shadow) link(n *shadowTable, i uint64) {
	head, c := s.head(n, i)
	if c.entries >= maxChunkEntries {
		s.restrict(guestAddress(n.sources[i], 2), 2, 0)
	}
	c.entries++
	entry := n.id<<levelBits | uint32(i)
	n.links[i] = (shadowLink{next: *head})
	if *head != 0 {
		s.linkOf(*head).previous = entry
	}
	*head = entry
}

func (s *Shadow) unlink(n *shadowTable, i uint64) {
	head, c := s.head(n, i)
	c.entries--
	l := n.links[i]
	if l.next != 0 {
		s.linkOf(l.next).previous = l.previous
	}
	if l.previous != 0 {
		s.linkOf(l.previous).next = l.next
	} else {
		*head = l.next
	}
}

// each calls f for the entries of a list. f may drop the one that it is given.
func (s *Shadow) each(entry uint32, f func(n *shadowTable, i uint64)) {
	for entry != 0 {
		n, i := s.pool.tables[entry>>levelBits], uint64(entry%entryCount)
		entry = n.links[i].next
		f(n, i)
	}
}

// restrict is called after a change of the Table's entry for the page of level l at g. The page's shadow entries keep
// at most the rights of the new entry. They stay writable only if that entry is dirty.
func (s *Shadow) restrict(g GPA, l int, entry uint64) {
	f := &s.table.format
	rights := f.prot(entry)
	if f.Dirty&^entry != 0 {
		rights &^= Write
	}
	restrict := func(n *shadowTable, i uint64) {
		e := n.entries[i].Load()
		switch lost := f.prot(e) &^ rights; lost {
		case 0:
		case Write:
			n.entries[i].And(^f.writeBit())
		default:
			s.dropEntry(n, i)
		}
	}
	for end := g + GPA(span(l)); g < end; g += GPA(Page2M) {
		c := s.chunks.find(g)
		if c == nil {
			continue
		}
		s.each(c.large, restrict)
		if c.small != nil {
			for _, head := range c.small[pageIndex(g):][:min(span(l)>>pageShift, entryCount)] {
				s.each(head, restrict)
			}
		}
	}
}

// split drops the shadow entries that map the Table's large page at g, after that page was split.
func (s *Shadow) split(g GPA) {
	if c := s.chunks.find(g); c != nil {
		s.each(c.large, s.dropEntry)
	}
}

// accessed returns the pages of the chunk at g that L2 has used, and L1's tables in it. If the processor sets no
// accessed flags, a reset drops the entries instead, and Fill reports their next use.
func (s *Shadow) accessed(g GPA, reset bool) (pages PageSet) {
	c, t := s.chunks.find(g), s.table
	if c == nil {
		return pages
	}
	t.change.Lock()
	defer t.change.Unlock()
	var used, changed bool
	test := func(n *shadowTable, i uint64) {
		switch {
		case n.flags == 0 && reset:
			s.dropEntry(n, i)
			changed = true
		case n.entries[i].Load()&t.format.Accessed != 0:
			used = true
			if reset {
				t.resetAccessed(&n.entries[i])
				changed = true
			}
		}
	}
	pages = c.tables
	s.each(c.large, test)
	if used {
		pages = allPages
	}
	for i := uint64(0); c.small != nil && i < entryCount; i++ {
		used = false
		s.each(c.small[i], test)
		if used {
			pages.add(i)
		}
	}
	if changed {
		t.Outdate()
	}
	return pages
}

package memory

// This file keeps the shadows in step with L1's changes of its tables.

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// staleSet holds the tables of L1 that may have changed since they were last compared. Its lock is
// the innermost one, since devices take it.
type staleSet struct {
	mu    sync.Mutex
	pages map[GPA]struct{}
	flag  *atomic.Uint32 // ShadowState.Stale; nil when closed
}

func (s *staleSet) add(g GPA) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flag != nil {
		s.pages[g] = struct{}{}
		s.flag.Store(1)
	}
}

func (s *staleSet) remove(g GPA) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pages, g)
}

// take empties the set. The flag stays until settle, so that another vCPU's flush waits for this one.
func (s *staleSet) take() []GPA {
	s.mu.Lock()
	defer s.mu.Unlock()
	pages := slices.Collect(maps.Keys(s.pages))
	s.pages = map[GPA]struct{}{}
	return pages
}

func (s *staleSet) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pages) == 0 {
		s.flag.Store(0)
	}
}

func (s *staleSet) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flag = nil
}

// track makes n a mirror of L1's table at g. A new table begins as stale, so a fault needs no flush.
func (s *Shadow) track(n *shadowTable, g GPA) {
	n.mirrors, n.source = true, g
	if s.sources[g] == nil {
		s.sources[g] = map[*shadowTable]struct{}{}
		s.chunks.get(g).tables.add(pageIndex(g))
		s.stale.add(g)
	}
	s.sources[g][n] = struct{}{}
}

// untrack undoes track. The page's next write removes its protection.
func (s *Shadow) untrack(n *shadowTable) {
	if !n.mirrors {
		return
	}
	g := n.source
	delete(s.sources[g], n)
	if len(s.sources[g]) == 0 {
		delete(s.sources, g)
		c := s.chunks.get(g)
		c.tables.remove(pageIndex(g))
		c.unprotect(g)
		s.stale.remove(g)
	}
}

func (c *shadowChunk) isProtected(g GPA) bool {
	return c.protected[pageIndex(g)/64].Load()>>(pageIndex(g)%64)&1 != 0
}

func (c *shadowChunk) unprotect(g GPA) {
	c.protected[pageIndex(g)/64].And(^(uint64(1) << (pageIndex(g) % 64)))
}

// written marks L1's tables in [g, g+n) as stale. It is called after a device's write, and before any change of the
// Table that would let the guest write without a fault.
func (s *Shadow) written(g GPA, n uint64) {
	for end := g + GPA(n); g < end; {
		c, next := s.chunks.find(g), min(end, g&^largeMask+GPA(Page2M))
		for g &^= pageMask; c != nil && g < next; g += GPA(Page4K) {
			if c.isProtected(g) {
				s.stale.add(g)
			}
		}
		g = next
	}
}

// Sync drops the shadow entries that L1's tables no longer justify. It is the part of L1's TLB flush that all vCPUs
// share; the caller also flushes its own TLB. The caller holds no lock that an exit needs.
func (s *Shadow) Sync() {
	s.flushing.Lock()
	defer s.flushing.Unlock()
	defer s.stale.settle()
	pages := s.stale.take()
	if len(pages) == 0 {
		return
	}
	for _, g := range pages {
		s.locked(func() { s.protect(g) })
	}
	s.locked(s.flush)
	var mirrors []*shadowTable
	for _, g := range pages {
		s.locked(func() { mirrors = slices.AppendSeq(mirrors[:0], maps.Keys(s.sources[g])) })
		for _, n := range mirrors {
			s.locked(func() { s.compare(n) })
		}
	}
	s.dropOrphans()
}

// protect write-protects one of L1's tables. If it cannot, the table stays stale.
func (s *Shadow) protect(g GPA) {
	if s.sources[g] == nil {
		return
	}
	t := s.table
	readOnly := func(e uint64) uint64 { return e &^ t.format.writeBit() }
	if t.walker.leaf(g).slot == nil || t.editLocked(g, uint64(Page4K), readOnly) != nil {
		s.stale.add(g)
		return
	}
	setBit(s.chunks.get(g).protected[:], pageIndex(g))
}

// compare drops the entries of a mirror that differ from L1's table. It drops the whole mirror if L1's table cannot be
// read, or if no entry is left, since L1 may use the page for data now.
func (s *Shadow) compare(n *shadowTable) {
	table := s.table.walker.ram(n.source)
	for i, left := uint64(0), n.used; table != nil && left > 0; i++ {
		if n.entries[i].Load() == 0 {
			continue
		}
		left--
		if !n.agrees(i, table[i].Load()) {
			s.dropEntry(n, i)
		}
	}
	if table == nil || n.used == 0 {
		s.dropTable(n)
	}
}

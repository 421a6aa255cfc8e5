package memory

// Fill serves a stage-2 fault of L2. If the outcome is Translated, L2 repeats its access under root.
// The caller holds no lock that an exit needs.
//
// A page at exclude is reported as missing although the Table maps it.
func (s *Shadow) Fill(key uint64, g GPA, access Prot, exclude GPA) (Translation, ShadowRoot) {
	t, root, full := s.tryFill(key, g, access, exclude)
	if full {
		s.recycle()
		if t, root, full = s.tryFill(key, g, access, exclude); full {
			t.Outcome = NoFrames
		}
	}
	return t, root
}

func (s *Shadow) tryFill(key uint64, g GPA, access Prot, exclude GPA) (_ Translation, root ShadowRoot, full bool) {
	t := s.table
	t.change.Lock()
	defer t.change.Unlock()
	var w guestWalk
	s.walk(&w, key, g, access)
	if w.Outcome != Translated {
		return w.Translation, root, false
	}
	host := t.walker.leaf(w.GPA)
	rights := w.Rights & t.format.prot(host.entry)
	if host.slot == nil || access&^rights != 0 || w.GPA&^pageMask == exclude {
		w.Outcome = MissingPage
		return w.Translation, root, false
	}
	if access&Write == 0 && w.dirty&^w.entries[w.level]|t.format.Dirty&^host.entry != 0 {
		rights &^= Write // the first write must set both dirty flags
	}
	top, level := s.root(key, &w), min(w.level, 2)
	if host.shift == pageShift {
		level = 1
	}
	n := top
	for n != nil && n.level > level {
		n = s.child(n, g, &w)
	}
	if n == nil {
		return w.Translation, root, true
	}
	memoryType := WriteBack
	if !t.walker.isRAM(host) {
		memoryType = Uncacheable
	}
	s.use(host, w.GPA, rights)
	s.setPage(n, index(g, level), w.source(level), t.format.page(t.walker.frame(host, w.GPA)&^HPA(span(level)-1), level, rights, memoryType))
	return w.Translation, ShadowRoot{key, s.state.Epoch.Load(), top.frames[0]}, false
}

// source returns what a shadow entry of level l is derived from. That is L1's entry of the same level, or, inside one
// of L1's large pages, the address of the part that the shadow entry covers.
func (w *guestWalk) source(l int) uint64 {
	if l < w.level {
		return uint64(w.GPA) &^ (span(l) - 1)
	}
	return w.entries[l]
}

// root finds or makes the top table for a key; nil if the budget is used up.
func (s *Shadow) root(key uint64, w *guestWalk) *shadowTable {
	n := s.roots[key]
	if n == nil {
		if n = s.newTable(levels, w); n != nil {
			n.key, s.roots[key] = key, n
		}
	}
	return n
}

// child finds or makes the table below n on the way to g; nil if the budget is used up.
func (s *Shadow) child(n *shadowTable, g GPA, w *guestWalk) *shadowTable {
	i, source := index(g, n.level), w.source(n.level)
	if e := n.entries[i].Load(); e != 0 {
		if !s.table.format.isPage(e, n.level) && n.agrees(i, source) {
			n.sources[i] = source
			return s.pool.tables[n.links[i].next]
		}
		s.dropEntry(n, i)
	}
	c := s.newTable(n.level-1, w)
	if c == nil {
		return nil
	}
	c.parent, c.index = n, i
	n.used++
	n.children++
	n.sources[i], n.links[i].next = source, c.id
	n.entries[i].Store(s.table.format.table(c.frames[0]))
	return c
}

func (s *Shadow) newTable(level int, w *guestWalk) *shadowTable {
	n := s.pool.take()
	if n == nil {
		return nil
	}
	n.level, n.flags = level, w.accessed|w.dirty
	if level >= w.level {
		s.track(n, w.tables[level])
	}
	return n
}

// setPage replaces entry i by one for a page.
func (s *Shadow) setPage(n *shadowTable, i, source, entry uint64) {
	if n.entries[i].Load() != 0 {
		s.dropEntry(n, i)
	}
	n.used++
	n.sources[i] = source
	s.link(n, i)
	s.table.noteMapped(entry, n.level)
	n.entries[i].Store(entry)
}

// dropEntry removes the page of entry i, or makes its table an orphan.
//
// It needs no flush. A TLB may keep L1's old translation until L1 flushes. And the Table's entry still allows all that
// was cached, because a change of that entry raises the generation.
func (s *Shadow) dropEntry(n *shadowTable, i uint64) {
	e := n.entries[i].Load()
	if !s.table.format.isPage(e, n.level) {
		c := s.pool.tables[n.links[i].next]
		c.detach()
		s.orphans = append(s.orphans, c)
		return
	}
	n.entries[i].Store(0)
	n.used--
	s.unlink(n, i)
	s.table.noteUnmapped(e, n.level)
}

// dropTable retires a table. A CPU may walk it until the next flush, so it is emptied too.
func (s *Shadow) dropTable(n *shadowTable) {
	n.detach()
	if n.level == levels {
		delete(s.roots, n.key)
		s.state.Epoch.Add(1)
	}
	for i := uint64(0); n.used > 0; i++ {
		if n.entries[i].Load() != 0 {
			s.dropEntry(n, i)
		}
	}
	s.untrack(n)
	s.pool.retire(n)
}

// locked runs one bounded step of a longer task under Table.change. The node's reclaimer needs that lock between the
// steps.
func (s *Shadow) locked(step func()) {
	s.table.change.Lock()
	defer s.table.change.Unlock()
	step()
}

// dropOrphans drops the tables that have lost their parent, and all tables below them. Other vCPUs cannot prolong this
// for ever: the caller holds flushing, so no table is freed and reused meanwhile.
func (s *Shadow) dropOrphans() {
	for more := true; more; {
		s.locked(func() {
			if more = len(s.orphans) > 0; more {
				n := s.orphans[0]
				s.orphans = s.orphans[1:]
				if s.pool.has(n) {
					s.dropTable(n)
				}
			}
		})
	}
}

// recycle frees the retired tables. If they are few, it retires the oldest tables first, so that the flush is worth its
// cost.
func (s *Shadow) recycle() {
	s.flushing.Lock()
	defer s.flushing.Unlock()
	s.dropOrphans()
	s.locked(func() {
		for n := s.pool.victim(); n != nil; n = s.pool.victim() {
			s.dropTable(n)
		}
		s.flush()
	})
}

// flush makes all CPUs drop their translations, and then frees the retired tables. The caller holds Table.change, which
// flush releases meanwhile.
func (s *Shadow) flush() {
	t, retired := s.table, s.pool.takeRetired()
	if len(retired) != 0 {
		t.Outdate()
	}
	t.change.Unlock()
	t.Flush()
	t.change.Lock()
	s.pool.release(retired)
}

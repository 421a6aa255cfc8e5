package memory

// swapOut starts the write of a victim's Evicting pages. An access meanwhile takes its page back
// without waiting, and the write of that page then counts for nothing.
func (e *evictor) swapOut(v victim) (pages int) {
	rc, c := &e.space.reclaimer, v.chunk
	var written PageSet
	for i := range v.pages.all() {
		page := e.copyEvicting(c, i)
		if page == nil {
			continue
		}
		pages++
		if !isZero(page) {
			v.write.Add(pageAt(v.base, i), page)
			written.add(i)
			continue
		}
		rc.space.pager.gap(gapCopied)
		c.mu.Lock()
		rc.commit(c, i, record(Zero))
		c.mu.Unlock()
	}
	rc.startWrite(v, func(err error) {
		to := record(Swapped)
		if err != nil {
			to = record(Present)
		}
		for i := range written.all() {
			rc.commit(c, i, to)
		}
		if err != nil {
			rc.space.pager.oldArrived.Store(true)
		}
	})
	return pages
}

// demote starts the write of a victim's Compressed pages, which stay readable meanwhile. A page that
// is still Compressed at the end has not changed: only the chunk's owner could have compressed it anew.
func (e *evictor) demote(v victim) (pages int) {
	s, rc := e.space, &e.space.reclaimer
	c, store := v.chunk, s.pager.backing.Store
	var written PageSet
	for i := range v.pages.all() {
		c.mu.Lock()
		r := c.pages.Load()[i].load()
		ok := r.state() == Compressed && store.Get(r.handle(), e.page[:]) == nil
		c.mu.Unlock()
		if ok {
			v.write.Add(pageAt(v.base, i), e.page[:])
			written.add(i)
		}
	}
	rc.startWrite(v, func(err error) {
		for i := range written.all() {
			if r := c.pages.Load()[i].load(); err == nil && r.state() == Compressed {
				s.pager.set(c, i, record(Swapped))
				store.Free(r.handle())
			}
		}
	})
	return written.count()
}

// startWrite starts a victim's write. At its end commit is called with the chunk locked, unless the Space
// was closed meanwhile.
func (rc *Reclaimer) startWrite(v victim, commit func(error)) {
	v.write.Start(func(err error) {
		v.chunk.mu.Lock()
		defer v.chunk.mu.Unlock()
		if v.chunk.paging == nil {
			rc.space.pager.backing.Swap.Release(v.base)
			return
		}
		commit(err)
		rc.disown(v)
	})
}

package memory

import "fmt"

// load is a read from swap into the frame of a Loading page. It counts only until it has ended: a
// Discard ends it, and the page may be Loading again when it completes.
type load struct {
	pager   *pager
	chunk   *chunk
	gpa     GPA
	record  record  // of its page
	next    *load   // in the loadSet
	ended   bool    // guarded by the chunk's lock
	ahead   []*load // of the pages behind it, which share its read
	unasked bool    // no access waits for it
	// A fault's load maps its page for that access, which saves a parked vCPU a second exit.
	space  *Space
	slot   *slot
	access Prot
}

// pageIn makes the page at g Present in a chunk with paging, or returns why that has to wait. c is
// locked. If a load is returned, the caller starts it after unlocking.
func (pg *pager) pageIn(c *chunk, g GPA) (*load, error) {
	i := pageIndex(g)
	r := c.pages.Load()[i].load()
	if c.paging.collapsing {
		return nil, ErrPaging
	}
	switch r.state() {
	case Evicting:
		pg.arrive(c, i, r.frame())
		return nil, nil
	case Loading:
		return nil, ErrPaging
	case Remote:
		return nil, pg.remote.request(c, g)
	case Lost:
		return nil, lostAt(g)
	}
	h, err := pg.frames.take(Page4K)
	if err != nil {
		return nil, err
	}
	switch r.state() {
	case Swapped:
		l := &load{pager: pg, chunk: c, gpa: g &^ pageMask, record: frameRecord(Loading, h)}
		pg.set(c, i, l.record)
		pg.loads.add(l)
		return l, ErrPaging
	case Compressed:
		err := pg.backing.Store.Get(r.handle(), pg.frames.bytes(h, uint64(Page4K)))
		pg.backing.Store.Free(r.handle())
		if err != nil {
			pg.frames.give(h, Page4K)
			pg.set(c, i, record(Lost))
			return nil, fmt.Errorf("%w: %w", lostAt(g), err)
		}
		pg.counters.loaded.Add(1)
	}
	pg.arrive(c, i, h)
	return nil, nil
}

func lostAt(g GPA) error { return fmt.Errorf("GPA %#x: %w", uint64(g&^pageMask), ErrLost) }

func (l *load) start() {
	if len(l.ahead) == 0 {
		l.pager.backing.Swap.Read(l.gpa, 1, l.done)
	} else {
		l.pager.backing.Swap.Read(l.gpa, 1+len(l.ahead), l.doneAhead)
	}
}

// done commits the load. The frame is written only under the chunk's lock, so whoever cancels the
// load may free it.
func (l *load) done(p []byte, err error) {
	pg, c, i := l.pager, l.chunk, pageIndex(l.gpa)
	c.mu.Lock()
	if l.ended {
		c.mu.Unlock()
		return
	}
	h := l.record.frame()
	if err == nil {
		copy(pg.frames.bytes(h, uint64(Page4K)), p)
		pg.arrive(c, i, h)
		pg.counters.loaded.Add(1)
		if l.slot != nil {
			_ = l.space.enterFrame(l.slot, frame{l.gpa, h, Page4K}, l.gpa, l.access) // or the next fault does
		}
	} else {
		pg.set(c, i, record(Lost))
		pg.frames.give(h, Page4K)
	}
	pg.releaseExtent(c.paging, l.gpa&^largeMask)
	c.mu.Unlock()
	if err != nil && !l.unasked {
		pg.loss.report(fmt.Errorf("%w: swap: %w", lostAt(l.gpa), err))
	}
	pg.waiters.loaded(l.gpa)
}

package memory

import (
	"errors"
	"fmt"
	"slices"
)

// load is a read from swap into the frame of a Loading page. It counts only while it is in its
// chunk's list: a Discard takes it out, and the page may be Loading again when it completes.
type load struct {
	space   *Space
	chunk   *chunk
	gpa     GPA
	ahead   []*load // of the pages behind it, which share its read
	unasked bool    // no access waits for it
}

// pageIn makes the page at g Present in a chunk with paging, or says why that has to wait. c is
// locked. If a load is returned, the caller starts it after unlocking.
func (s *Space) pageIn(c *chunk, g GPA) (*load, error) {
	i := pageIndex(g)
	r := c.pages.Load()[i].load()
	if c.paging.collapsing {
		return nil, ErrPaging
	}
	switch r.state() {
	case Evicting:
		s.arrive(c, i, r.frame())
		return nil, nil
	case Loading:
		return nil, ErrPaging
	case Remote:
		return nil, s.request(c, g)
	case Lost:
		return nil, lostAt(g)
	}
	h, err := s.take(Page4K)
	if err != nil {
		return nil, err
	}
	switch r.state() {
	case Swapped:
		l := &load{space: s, chunk: c, gpa: g &^ pageMask}
		s.set(c, i, frameRecord(Loading, h))
		c.paging.loads = append(c.paging.loads, l)
		return l, ErrPaging
	case Compressed:
		err := s.backing.Store.Get(r.handle(), s.bytes(h, uint64(Page4K)))
		s.backing.Store.Free(r.handle())
		if err != nil {
			s.give(h, Page4K)
			s.set(c, i, record(Lost))
			return nil, fmt.Errorf("%w: %w", lostAt(g), err)
		}
		s.counters.loaded.Add(1)
	}
	s.arrive(c, i, h)
	return nil, nil
}

func lostAt(g GPA) error { return fmt.Errorf("GPA %#x: %w", uint64(g&^pageMask), ErrLost) }

func (l *load) start() {
	if len(l.ahead) == 0 {
		l.space.backing.Swap.Read(l.gpa, 1, l.done)
	} else {
		l.space.backing.Swap.Read(l.gpa, 1+len(l.ahead), l.doneAhead)
	}
}

// done commits the load. The frame is written only under the chunk's lock, so whoever cancels the
// load may free it.
func (l *load) done(p []byte, err error) {
	s, c, i := l.space, l.chunk, pageIndex(l.gpa)
	c.mu.Lock()
	if c.paging == nil || !slices.Contains(c.paging.loads, l) {
		c.mu.Unlock()
		return
	}
	h := c.pages.Load()[i].load().frame()
	if err == nil {
		copy(s.bytes(h, uint64(Page4K)), p)
		s.arrive(c, i, h)
		s.counters.loaded.Add(1)
	} else {
		s.set(c, i, record(Lost))
		s.give(h, Page4K)
	}
	s.releaseExtent(c.paging, l.gpa&^largeMask)
	c.mu.Unlock()
	if err != nil && !l.unasked {
		s.lost(fmt.Errorf("%w: swap: %w", lostAt(l.gpa), err))
	}
	s.Wake()
}

// OnLost sets what is called when a vCPU or device needs a page that is Lost. f must not block.
// The last one is not called any more when OnLost returns.
func (s *Space) OnLost(f func(error)) {
	s.lostMu.Lock()
	defer s.lostMu.Unlock()
	s.onLost = f
}

// Excuses tells whether a device's access has failed through no fault of the guest, because the VM
// ends. A page that was lost is reported to OnLost.
func (s *Space) Excuses(err error) bool {
	if errors.Is(err, ErrLost) {
		s.lost(err)
		return true
	}
	return errors.Is(err, ErrAborted)
}

func (s *Space) lost(err error) {
	s.lostMu.Lock()
	defer s.lostMu.Unlock()
	if s.onLost != nil {
		s.onLost(err)
	}
}

package memory

import (
	"slices"
	"time"
)

// Parker is a vCPU that can wait for a page without blocking its goroutine. Its methods do not wait,
// and are called with locks held.
type Parker interface {
	// Park keeps it from running its guest, and Unpark lets it go on.
	Park()
	Unpark()
}

// parked is a Parker that waits.
type parked struct {
	Parker
	page  GPA
	since time.Duration
}

// Park follows a Fault that was ErrPaging. If the page is being read from swap, it parks p until the page is
// mapped, or at most for a quarter of a second; the guest then repeats its access. Otherwise it is false,
// and the caller has to Await the page.
func (s *Space) Park(g GPA, p Parker) bool {
	sl := s.slots.find(g)
	if sl == nil {
		return false
	}
	c := sl.chunk(g)
	c.mu.Lock() // the load cannot end meanwhile
	loading := c.cellOf(g).load().state() == Loading
	if loading {
		s.waiters.park(p, g&^pageMask)
	}
	c.mu.Unlock()
	return loading
}

// Unpark ends p's wait, if it has one. No method of p is called after that.
func (s *Space) Unpark(p Parker) {
	q := &s.waiters
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unpark(func(x *parked) bool { return x.Parker == p })
}

func (q *waitQueue) park(p Parker, page GPA) {
	q.mu.Lock()
	q.timeRound()
	q.parked = append(q.parked, parked{p, page, time.Since(q.made)})
	p.Park()
	q.mu.Unlock()
}

// unpark ends the waits that match. mu is held.
func (q *waitQueue) unpark(match func(*parked) bool) {
	for i := len(q.parked) - 1; i >= 0; i-- {
		if x := &q.parked[i]; match(x) {
			q.stalled.Add(int64(time.Since(q.made) - x.since))
			x.Unpark()
			q.parked = slices.Delete(q.parked, i, i+1)
		}
	}
}

package diskio

import (
	"fmt"

	"ringo/storage/block"
)

// Ticks of the watch that a device has for commands that are to be given back. Then
// it is reset, which all who use it feel, so this happens seldom.
const (
	giveBackAfter = 3
	resetsApart   = 10
)

// Abort implements block.Disk. Requests without a command come back at once, those
// with one when the device has ended it.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	for _, q := range d.c.queues {
		over, sent := q.giveBack(d, mine)
		if len(over) > 0 {
			d.c.attending.Go(func() {
				for _, r := range over {
					r.Done.Complete(r, false)
				}
			})
		}
		if sent && d.c.abortCalls.Add(1) == 1 {
			d.c.attending.Go(d.c.aborter)
		}
	}
}

// aborter sends the aborts that are due, until no call has come meanwhile. A controller has one
// at most.
func (c *Controller) aborter() {
	for calls := c.abortCalls.Load(); calls > 0; calls = c.abortCalls.Add(-calls) {
		_ = c.abortDue() // the watch does the rest
	}
}

// abortDue aborts the marked commands that are still under way, one after the other.
func (c *Controller) abortDue() error {
	for i, q := range c.queues {
		for id := range q.slots {
			if c.dead.Load() || !q.beginAbort(id) {
				continue
			}
			err := c.dev.AbortCommand(i, id)
			q.endAbort(id)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// beginAbort reports whether a slot's command is to be aborted now.
func (q *queue) beginAbort(id int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := &q.slots[id]
	if !s.abortDue {
		return false
	}
	s.abortDue = false
	s.aborting++
	return true
}

func (q *queue) endAbort(id int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.slots[id].aborting--
}

// giveBack marks a disk's requests. It takes out of the queue those that have no
// command, and reports whether there are others.
func (q *queue) giveBack(d *Disk, mine func(*block.Request) bool) (over []*block.Request, sent bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.c.tick.Load() + 1
	rest := q.waiting
	q.waiting, q.last = nil, &q.waiting
	for rest != nil {
		o := rest
		rest = o.next
		o.queued, o.next = false, nil
		if o.disk != d || !mine(o.r) {
			q.wait(o)
			continue
		}
		o.back, o.err = now, givenBack(o)
		if r := q.ended(o); r != nil {
			over = append(over, r)
		}
	}
	for i := range q.slots {
		s := &q.slots[i]
		if o := s.op; o != nil && o.disk == d && !s.aborted && mine(o.r) {
			o.back = now
			s.aborted = true
			s.abortDue = true
			sent = true
		}
	}
	return over, sent
}

func givenBack(o *operation) error { return fmt.Errorf("%s: %w", o.disk.Name, block.ErrAborted) }

// owes says whether the device still has a command that was to be given back.
func (q *queue) owes(now uint32) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.slots {
		if o := q.slots[i].op; o != nil && o.back != 0 && now-o.back >= giveBackAfter {
			return true
		}
	}
	return false
}

// owes says whether a reset is due for requests that are to be given back.
func (c *Controller) owes() bool {
	now := c.tick.Load()
	if c.taken != 0 && now-c.taken < resetsApart {
		return false
	}
	for _, q := range c.queues {
		if q.owes(now) {
			c.taken = now
			return true
		}
	}
	return false
}

package virtio

import "fmt"

// Pop takes the next chain; nil if there is none, and then the queue is served
// again when there is. The caller is between Begin and End.
func (q *Queue) Pop() *Chain {
	var one [1]*Chain
	q.PopBatch(one[:])
	return one[0]
}

// PopBatch pops up to len(list) chains, which must be at least 1, and returns how many it stored. Only a result of 0
// means that the queue is empty. A Model that pins memory for a chain asks Continues before the next, and puts the rest
// back with Unpop if that is false.
func (q *Queue) PopBatch(list []*Chain) int {
	if q.spent() {
		q.over = true
		return 0
	}
	if q.loan.Owes() && !q.afford() {
		return 0
	}
	if len(q.again) > 0 {
		if list[0] = q.popAgain(); list[0] == nil {
			return 0
		}
		return 1
	}
	if q.drained || !q.device.running.Load() {
		return 0
	}
	if q.spare == nil {
		q.refill()
	}
	n, err := q.take(list)
	q.room -= n
	if q.room < 0 && !q.findRoom() {
		for i, c := range list[:n] {
			c.next, q.spare, list[i] = q.spare, c, nil
		}
		q.room, n, err = q.room+n, 0, errMany
	}
	q.busy.Add(int32(n))
	q.polling.taken += n
	if err != nil {
		q.fail(err)
	}
	return n
}

// Drained reports whether the next Pop of this turn would return nothing and have no effect.
func (q *Queue) Drained() bool { return q.drained && len(q.again) == 0 && !q.loan.Owes() }

// Emptied reports whether a Pop that has just returned nothing did so because no chain is left, and not because the turn
// or the host's memory has run out.
func (q *Queue) Emptied() bool { return !q.over && len(q.again) == 0 && !q.loan.Owes() }

// Continues reports whether the Model may go on with the chains of a batch.
func (q *Queue) Continues() bool { return !q.spent() && !q.loan.Owes() && q.device.running.Load() }

// fail stops the device for what its driver has done in this queue.
func (q *Queue) fail(err error) { q.device.fail(fmt.Errorf("queue %d: %w", q.Index, err)) }

// findRoom credits the chains that have gone back, and reports whether that was enough. They are
// counted under mu, so the driver cannot have seen one that is missing here.
func (q *Queue) findRoom() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.room, q.returned = q.room+q.returned, 0
	return q.room >= 0
}

// work returns the chain's cost against the queue's processing budget.
func (c *Chain) work() int { return 1 + (len(c.Out)+len(c.In))>>1 }

// popAgain takes a chain that was popped before. In the guest's own turn it costs little, so
// that a frame which needs all chains of the queue fits into one.
func (q *Queue) popAgain() *Chain {
	last := len(q.again) - 1
	c := q.again[last]
	if c.Head == nil && q.device.kind.Head != 0 { // it was restored
		if err := c.readHead(); err == ErrLater {
			c.Head, q.over = nil, true
			return nil
		} else if err != nil {
			q.fail(err)
			return nil
		}
	}
	if q.foreign {
		q.turn -= c.work()
	} else {
		q.turn--
	}
	q.again = q.again[:last]
	q.busy.Add(1)
	q.waiting.Add(-1)
	return c
}

// Unpop puts back chains that were popped last, in that order, to be popped
// again first. The caller is between Begin and End.
func (q *Queue) Unpop(list []*Chain) {
	for i := len(list); i > 0; i-- {
		q.again = append(q.again, list[i-1])
		q.waiting.Add(1)
		q.release(1)
	}
}

// refill adds at least one Chain to spare, which is empty.
func (q *Queue) refill() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.spare, q.freed = q.freed, nil
	if q.spare == nil {
		q.spare = &Chain{queue: q}
	}
}

// openRing enters a Section in which the ring can be read.
func (q *Queue) openRing() (err error) {
	if q.section, q.inside = q.in.TryOpen(); !q.inside {
		if q.foreign {
			return ErrLater
		}
		if q.section, err = q.in.Open(); err != nil {
			return err
		}
		q.inside = true
	}
	q.near.Refresh()
	return nil
}

// closeRing leaves that Section, if it is still open.
func (q *Queue) closeRing() {
	if q.inside {
		q.device.host.Memory.Leave(q.section)
		q.inside = false
	}
}

// take is fill in one Section, and arms the ring if that is empty.
func (q *Queue) take(list []*Chain) (n int, err error) {
	defer q.closeRing()
	if err = q.openRing(); err == nil {
		n, err = q.fill(list)
		if n == 0 && err == nil && q.ring.arm(q.in) {
			n, err = q.fill(list)
			q.over = q.over || n == 0 // the driver has taken back what it offered
		}
	}
	// A look ahead while the ring is open saves the Pop that would find it empty.
	q.drained = n != 0 && q.inside && !q.ring.arm(q.in)
	if err != nil && err == ErrLater {
		q.over, err = true, nil
	}
	return n, err
}

// fill copies chains from the open ring to spare ones, and moves those to list. It ends early
// with a chain for which it had to close the ring.
func (q *Queue) fill(list []*Chain) (int, error) {
	fast, _ := q.ring.(*packed)
	for i := range list {
		c, taken, available := q.spare, false, true
		if fast != nil {
			taken, available = fast.takeCached(q, c)
		}
		if !taken {
			if !available {
				return i, nil
			}
			if ok, err := q.fetch(c); !ok {
				return i, err
			}
		}
		c.Progress = 0
		q.turn -= c.work()
		q.spare, list[i] = c.next, c
		if c.next == nil || q.turn <= 0 || !taken && (!q.inside || q.loan.Owes()) {
			return i + 1, nil
		}
	}
	return len(list), nil
}

// fetch copies the next chain to c; false if there is none, or after an error.
func (q *Queue) fetch(c *Chain) (bool, error) {
	c.Out, c.In = c.Out[:0], c.In[:0]
	table, ok, err := q.ring.take(q.in, c)
	if table.flags != 0 {
		err = c.takeTable(table.addr, table.len)
	}
	if ok && err == nil && q.device.kind.Head != 0 {
		err = c.takeHead()
	}
	c.chargeLists()
	if err != nil {
		if err == ErrLater {
			q.ring.untake(c)
		}
		return false, err
	}
	c.room = Len(c.In)
	return ok, nil
}

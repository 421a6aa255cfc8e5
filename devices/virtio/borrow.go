package virtio

// Shedder is a Chain.Request whose slices are charged. Shed drops them; it is called while the
// Model does not have the chain.
type Shedder interface{ Shed() }

// Charge records the current size of c.Request's slices, in bytes. The caller has popped c in this turn.
func (c *Chain) Charge(bytes uint64) {
	c.queue.loan.Charge(int(bytes) - int(c.charged))
	c.charged = uint32(bytes)
}

// chargeLists does the same for the lists of buffers.
func (c *Chain) chargeLists() {
	if n := (cap(c.Out) + cap(c.In)) * bufferBytes; n != int(c.listed) {
		c.queue.loan.Charge(n - int(c.listed))
		c.listed = uint32(n)
	}
}

// Starved reports whether the last Pop gave nothing for want of host memory.
func (q *Queue) Starved() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.starved && q.loan.Owes()
}

// afford settles a debt and reports whether a chain may be popped. serving is held.
func (q *Queue) afford() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.starved = false
	if q.loan.Borrow() {
		return true
	}
	q.shed()
	if q.loan.Borrow() {
		return true
	}
	// The lists of chains that wait are freed only by serving them.
	q.starved = len(q.again) == 0 || q.busy.Load() != 0
	return !q.starved
}

// shed drops the slices that no request needs now, and repays what that frees. Both locks are
// held.
func (q *Queue) shed() {
	for _, first := range [...]*Chain{q.spare, q.freed} {
		for c := first; c != nil; c = c.next {
			c.Out, c.In = nil, nil
			c.chargeLists()
			c.shedRequest()
		}
	}
	for _, list := range [...][]*Chain{q.again, q.kept} {
		for _, c := range list {
			c.shedRequest()
		}
	}
	q.loan.Repay()
}

func (c *Chain) shedRequest() {
	if c.charged != 0 {
		c.Request.(Shedder).Shed()
		c.Charge(0)
	}
}

// trim is the timer that runs while the queue has borrowed.
func (q *Queue) trim() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.shed()
	q.loan.Trimmed()
}

// closeLoan repays what the queue has borrowed. trim may still be running.
func (q *Queue) closeLoan() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.loan.Close()
}

package virtio

import "time"

// The slices of a queue's chains have sizes that the driver decides. They keep their capacity,
// so that requests do not allocate. What exceeds queueAllowance is borrowed from the VM's
// budget before the next chain is popped; if the budget refuses, the queue waits until one of
// its own chains is back. So a queue depends on no other for its progress.

const (
	borrowStep = 16 << 10
	// trimTime is how long a queue that has borrowed keeps the slices of idle chains.
	trimTime = time.Second
)

// Shedder is a Chain.Request whose slices are charged. Shed drops them; it is called while the
// Model does not have the chain.
type Shedder interface{ Shed() }

// Charge says how many bytes the slices of c.Request take now. The caller has popped c in this
// turn.
func (c *Chain) Charge(bytes uint64) {
	c.queue.debt += int(bytes) - int(c.charged)
	c.charged = uint32(bytes)
}

// chargeLists does the same for the lists of buffers.
func (c *Chain) chargeLists() {
	n := (cap(c.Out) + cap(c.In)) * bufferBytes
	c.queue.debt += n - int(c.listed)
	c.listed = uint32(n)
}

// Starved tells whether the last Pop gave nothing for want of host memory.
func (q *Queue) Starved() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.starved && q.debt > 0
}

// afford settles a debt and tells whether a chain may be popped. serving is held.
func (q *Queue) afford() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.starved = false
	if q.borrow() {
		return true
	}
	if q.shed(); q.debt <= 0 || q.borrow() {
		return true
	}
	// The lists of chains that wait are freed only by serving them.
	q.starved = len(q.again) == 0 || q.busy.Load() != 0
	return !q.starved
}

func (q *Queue) borrow() bool {
	n := (q.debt + borrowStep - 1) / borrowStep * borrowStep
	if !q.device.host.Budget.Take(uint64(n)) {
		return false
	}
	if q.borrowed == 0 {
		q.trimmer.Reset(trimTime)
	}
	q.borrowed, q.debt = q.borrowed+n, q.debt-n
	return true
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
	n := min(q.borrowed, max(-q.debt, 0))
	q.borrowed, q.debt = q.borrowed-n, q.debt+n
	q.device.host.Budget.Give(uint64(n))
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
	if q.shed(); q.borrowed != 0 {
		q.trimmer.Reset(trimTime)
	}
}

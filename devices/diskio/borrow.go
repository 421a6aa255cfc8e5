package diskio

import (
	"time"

	"ringo/memory"
)

// The pins of a command have a size that the driver decides. They keep their capacity, so that
// commands do not allocate. What exceeds the allowance is borrowed from the VM's budget before
// the next command is prepared; if the budget refuses, the queue waits until one of its own
// requests is back.

const (
	allowance  = 16 << 10
	borrowStep = 16 << 10
	// trimTime is how long a queue that has borrowed keeps the pins of idle commands.
	trimTime = time.Second

	queueBytes   = 2 << 10 // a Queue with its timers
	commandBytes = 512     // a Command with one piece, and its places in the queue's lists
)

// HostMemory is the heap that a queue needs to make progress, if no request has more pieces.
func HostMemory(depth, pieces int) uint64 {
	return queueBytes + allowance + uint64(depth)*commandBytes + memory.PinsSize(pieces)
}

// charge counts what the command's pins take now. serving is held.
func (q *Queue) charge(c *Command) {
	if cap(c.pins.Pieces()) > 1 {
		size := int(c.pins.Size())
		q.debt, c.charged = q.debt+size-c.charged, size
	}
}

// afford settles a debt, and tells whether a command may be prepared. serving is held.
func (q *Queue) afford() bool {
	if q.borrow() {
		return true
	}
	q.shed()
	return q.debt <= 0 || q.borrow()
}

func (q *Queue) borrow() bool {
	n := (q.debt + borrowStep - 1) / borrowStep * borrowStep
	if !q.engine.host.Budget.Take(uint64(n)) {
		return false
	}
	if q.borrowed == 0 {
		q.trimmer.Reset(trimTime)
	}
	q.borrowed, q.debt = q.borrowed+n, q.debt-n
	return true
}

// shed drops the pins that no request needs now, and repays what that frees. serving is held.
func (q *Queue) shed() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.commands[:q.made] {
		if !c.flying && c.charged != 0 {
			q.debt, c.charged, c.pins = q.debt-c.charged, 0, memory.Pins{}
		}
	}
	n := min(q.borrowed, max(-q.debt, 0))
	q.borrowed, q.debt = q.borrowed-n, q.debt+n
	q.engine.host.Budget.Give(uint64(n))
}

// trim is the timer that runs while the queue has borrowed.
func (q *Queue) trim() {
	q.serving.Lock()
	defer q.serving.Unlock()
	if q.shed(); q.borrowed != 0 {
		q.trimmer.Reset(trimTime)
	}
}

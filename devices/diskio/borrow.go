package diskio

import (
	"ringo/devices/dma"
	"ringo/memory"
)

const (
	queueBytes   = 2 << 10 // a Queue with its timers
	commandBytes = 512     // a Command with one piece, and its places in the queue's lists
)

// HostMemory is the heap that a queue needs to make progress, if no request has more pieces.
func HostMemory(depth, pieces int) uint64 {
	return queueBytes + dma.Allowance + uint64(depth)*commandBytes + memory.PinsSize(pieces)
}

// charge counts what the command's pins take now. serving is held.
func (q *Queue) charge(c *Command) {
	if cap(c.pins.Pieces()) > 1 {
		size := int(c.pins.Size())
		q.loan.Charge(size - c.charged)
		c.charged = size
	}
}

// afford settles a debt, and reports whether a command may be prepared. serving is held.
func (q *Queue) afford() bool {
	if q.loan.Borrow() {
		return true
	}
	q.shed()
	return q.loan.Borrow()
}

// shed drops the pins that no request needs now, and repays what that frees. serving is held.
func (q *Queue) shed() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.commands[:q.made] {
		if !c.flying && c.charged != 0 {
			q.loan.Charge(-c.charged)
			c.charged, c.pins = 0, memory.Pins{}
		}
	}
	q.loan.Repay()
}

// trim is the timer that runs while the queue has borrowed.
func (q *Queue) trim() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.shed()
	q.loan.Trimmed()
}

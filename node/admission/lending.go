package admission

import "sync/atomic"

// Total is the node's guest memory.
func (c *Controller) Total() uint64 { return c.total }

// Lent counts the bytes of unreserved memory that dynamic VMs have borrowed; package overcommit keeps it.
// They stay free for reservations, which take them back, but not for RAM disks, which cannot wait.
func (c *Controller) Lent() *atomic.Int64 { return &c.lent }

// SetLending says whether dynamic VMs may take all that is free. The heap then keeps to what it is
// charged and measured for.
func (c *Controller) SetLending(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lending = on
	c.setLimit()
}

// unlent is what is free of u, and not lent.
func (c *Controller) unlent(u Usage) uint64 {
	return u.Free - min(u.Free, uint64(max(c.lent.Load(), 0)))
}

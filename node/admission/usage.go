package admission

import "fmt"

// Usage is how a node's memory is used, in bytes.
type Usage struct {
	Total uint64 // guest memory
	Free  uint64 // of that: not reserved, held or borrowed by the heap
	Held  uint64 // by VMs that did not stop in time
	// Yielding is reserved, but a VM can have it.
	Yielding uint64
	Heap     HeapUsage

	short bool // the heap needs more than it can borrow
}

// HeapUsage is how host memory is used, in bytes.
type HeapUsage struct {
	Owners   [numOwners]uint64 // what is charged
	Other    uint64            // what has no account
	Used     uint64            // the sum of those
	Limit    uint64            // beyond which new work is refused
	Borrowed uint64            // from guest memory
}

// Shortage returns a Lack if the heap is beyond its limit.
func (u Usage) Shortage() error {
	if !u.short {
		return nil
	}
	return Lack(fmt.Sprintf("Ringo itself uses %s of the %s that the VMs leave it, and takes no new work; running VMs go on",
		mib(u.Heap.Used), mib(u.Heap.Limit)))
}

// Lack is an ErrNoMemory with its reason, which lies in the node and not in the VM that is refused.
type Lack string

func (l Lack) Error() string { return fmt.Sprintf("%v: %s", ErrNoMemory, string(l)) }
func (l Lack) Unwrap() error { return ErrNoMemory }

// Usage measures the heap and adds up.
func (c *Controller) Usage() Usage {
	c.heap.measure()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.usage()
}

// usage returns the node's use of memory, according to the last measurement. The caller holds mu.
func (c *Controller) usage() Usage {
	c.lastHeld = c.held()
	c.setLimit()
	return c.lastUsage()
}

// lastUsage returns the use of memory without asking for the held memory again.
func (c *Controller) lastUsage() Usage {
	u := Usage{Total: c.total, Held: c.lastHeld, Yielding: c.yielding}
	h := &u.Heap
	h.Used = c.heap.used()
	h.Other = h.Used
	for o, a := range c.owners {
		h.Owners[o] = a.Used()
		h.Other -= min(h.Other, h.Owners[o])
	}
	unreserved := c.total - min(c.reserved+u.Held, c.total)
	wanted := c.borrowed(h.Used)
	h.Limit, h.Borrowed = (c.reserve+unreserved)/5*4, min(wanted, unreserved)
	u.Free, u.short = unreserved-h.Borrowed, wanted > unreserved
	return u
}

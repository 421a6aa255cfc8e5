package admission

import "ringo/memory/budget"

// Owner is a kind of user of host memory.
type Owner int

// The owners.
const (
	VMs     Owner = iota // devices, requests, backlogs, qcow2 caches, scrollback, load history
	Pools                // extent maps and journals
	Network              // the node's own TCP/IP stacks
	API                  // connections, tasks and request bodies
	numOwners
)

// Account opens an account for one VM, pool or the like. It needs no closing once it is empty.
// Its Force and Give take no lock. Its Take does only when the heap's reserve is used up.
func (c *Controller) Account(o Owner) *budget.Account {
	return budget.FromLender(c.owners[o], (*source)(c))
}

// source is the controller as its accounts see it.
type source Controller

func (s *source) Take(n uint64) bool {
	c := (*Controller)(s)
	if n > c.total+c.reserve {
		return false
	}
	// The charge comes first, so that those who take at the same time count each other.
	c.heap.charged.Add(n)
	if c.borrowed(c.heap.used()) == 0 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.usage().short {
		c.heap.charged.Add(-n)
		return false
	}
	return true
}

func (s *source) Force(n uint64) { s.heap.charged.Add(n) }
func (s *source) Give(n uint64)  { s.heap.charged.Add(-n) }

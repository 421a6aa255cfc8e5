package admission

import "ringo/memory/budget"

// Lend implements budget.Lender.
func (s *source) Lend(cache budget.Cache, n uint64) bool {
	c := (*Controller)(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heap.loans.Lend(cache, n, c.idle())
}

// Repay implements budget.Lender.
func (s *source) Repay(cache budget.Cache) { s.heap.loans.Repay(cache) }

// idle returns the memory that neither the heap nor a VM needs now. Dynamic VMs may take all free guest memory, so
// while they run, only the heap's reserve counts. The caller holds mu.
func (c *Controller) idle() uint64 {
	used := c.heap.used()
	idle := c.reserve - min(c.reserve, used+used/4)
	if !c.lending {
		idle += c.lastUsage().Free
	}
	return idle
}

// recallLoans empties the caches if their memory is needed, and returns when it is free.
func (c *Controller) recallLoans() {
	c.recalling.Lock()
	defer c.recalling.Unlock()
	c.mu.Lock()
	due := c.heap.loans.Due(c.idle())
	c.recallAsked = false
	c.mu.Unlock()
	if !due {
		return
	}
	c.heap.loans.Recall()
	if r := c.heap.runtime; r != nil {
		r.Collect()
	}
}

// recallLoansSoon is recallLoans for a caller that cannot wait. The caller holds mu.
func (c *Controller) recallLoansSoon() {
	if c.heap.loans.Total() > 0 && !c.recallAsked && c.heap.loans.Due(c.idle()) {
		c.recallAsked = true
		go c.recallLoans()
	}
}

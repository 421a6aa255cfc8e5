package admission

import (
	"errors"

	"ringo/memory/budget"
)

// A yielding reservation is for work that matters less than any VM, such as the reading of a backup's files. It counts as
// free when a VM asks, and its holder then has to end. So it never keeps a VM from starting, arriving or failing over.

// ReserveYielding is Reserve for such work. It ends no other.
func (c *Controller) ReserveYielding(ram, overhead uint64, a *budget.Account) error {
	return c.tryToReserve(ram, overhead, a, ram)
}

// ReleaseYielding undoes ReserveYielding.
func (c *Controller) ReleaseYielding(ram, overhead uint64, a *budget.Account) {
	c.StopYielding(ram)
	c.Release(ram, overhead, a)
}

// StopYielding makes an ordinary reservation of one whose holder cannot be ended.
func (c *Controller) StopYielding(ram uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.yielding -= ram
}

// OnShortage says whom to ask for yielding memory. yield ends one holder, waits a limited time for that, and reports whether
// it has ended.
func (c *Controller) OnShortage(yield func() bool) { c.yield.Store(&yield) }

// wouldFit reports whether the end of the yielding reservations would lift a refusal.
func wouldFit(refusal error) bool {
	r, ok := errors.AsType[*Refusal](refusal)
	if !ok {
		return false
	}
	room := r.Usage.Free + r.Usage.Yielding
	return r.RAM <= room && r.Overhead <= room-r.RAM
}

func (c *Controller) makeRoom(refusal error) bool {
	yield := c.yield.Load()
	return yield != nil && wouldFit(refusal) && (*yield)()
}

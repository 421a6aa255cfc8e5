package admission

import (
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/internal/oplock"
	"ringo/memory/budget"
)

// ErrNoMemory says that the node has no memory left for a VM or for other new work.
var ErrNoMemory = errcode.NoMemory.New("not enough memory", "stop another VM, or give this one less memory")

// ErrTooLarge is the ErrNoMemory of a VM that would not fit even alone.
var ErrTooLarge = errcode.NoMemory.Wrap(ErrNoMemory, "give it less memory")

// The reserve of a machine is baseReserve and 1/reserveShare of its RAM. Stage-2 tables take
// up to 1/tableShare of guest RAM out of it, and the heap has the rest.
const (
	baseReserve  = 48 << 20
	reserveShare = 64
	tableShare   = 256
)

// Allocatable is the guest memory of a machine that has so many bytes free when it starts.
func Allocatable(free uint64) uint64 { return free - min(free, baseReserve+free/reserveShare) }

// Controller gives out the memory of one node. Any goroutine may use it.
type Controller struct {
	total   uint64        // guest memory
	reserve uint64        // of the heap
	held    func() uint64 // guest memory of VMs that did not stop in time
	heap    heapGauge
	owners  [numOwners]*budget.Account
	lent    atomic.Int64
	yield   atomic.Pointer[func() bool]

	recalling oplock.Mutex // held while caches shrink, and taken before mu

	mu          sync.Mutex // makes a check and its charge one step; guards what follows
	reserved    uint64     // guest memory
	yielding    uint64     // the part of reserved that gives way to VMs
	lastHeld    uint64     // what held said last
	lending     bool
	limit       uint64 // that the runtime was given last
	recallAsked bool
}

// New makes a controller for so much guest memory, which Allocatable has given. held is what
// VMs keep beyond their reservations. Without a runtime, only what is charged counts.
func New(total uint64, held func() uint64, r Runtime) *Controller {
	c := &Controller{total: total, reserve: baseReserve + total/reserveShare - total/tableShare, held: held}
	c.heap.runtime = r
	for o := range c.owners {
		c.owners[o] = budget.From((*source)(c))
	}
	c.setLimit()
	return c
}

// Reserve admits a VM: ram of guest memory, and overhead of host memory on its account. It may wait for the end of
// yielding work.
func (c *Controller) Reserve(ram, overhead uint64, a *budget.Account) error {
	for {
		err := c.tryToReserve(ram, overhead, a, 0)
		if !c.makeRoom(err) {
			return err
		}
	}
}

func (c *Controller) tryToReserve(ram, overhead uint64, a *budget.Account, yielding uint64) error {
	defer c.recallLoans()
	return c.decide(func() error {
		err := c.fits(ram, overhead)
		if err == nil {
			a.Force(overhead)
			c.reserved += ram
			c.yielding += yielding
			c.setLimit()
		}
		return err
	})
}

// Fits says why Reserve would refuse now.
func (c *Controller) Fits(ram, overhead uint64) error {
	err := c.decide(func() error { return c.fits(ram, overhead) })
	if wouldFit(err) {
		return nil
	}
	return err
}

// Release undoes Reserve.
func (c *Controller) Release(ram, overhead uint64, a *budget.Account) {
	a.Give(overhead)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserved, c.lastHeld = c.reserved-ram, c.held() // the VM may keep its memory
	c.setLimit()
}

// ReserveFrames takes guest memory that is free, for a RAM disk. It never waits for a collection,
// and asks for the held memory only before it refuses: that grows only where a VM is released.
func (c *Controller) ReserveFrames(n uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n > c.unlent(c.lastUsage()) && n > c.unlent(c.usage()) {
		return false
	}
	c.reserved += n
	c.setLimit()
	return true
}

// ReleaseFrames undoes ReserveFrames.
func (c *Controller) ReleaseFrames(n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserved -= n
	c.setLimit()
}

// Admit refuses new work while the heap is near its limit.
func (c *Controller) Admit() error {
	return c.decide(func() error { return c.usage().Shortage() })
}

// decide runs a check under mu with a fresh measurement. Before it refuses, it makes sure that
// the measurement counts no garbage.
func (c *Controller) decide(check func() error) error {
	locked := func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		return check()
	}
	c.heap.measure()
	err := locked()
	if err != nil && c.heap.collect() {
		err = locked()
	}
	return err
}

// fits does the work of Fits. The caller holds mu.
func (c *Controller) fits(ram, overhead uint64) error {
	u := c.usage()
	if err := u.Shortage(); err != nil {
		return err
	}
	extra := c.borrowed(u.Heap.Used+overhead) - c.borrowed(u.Heap.Used)
	if ram <= u.Free && extra <= u.Free-ram {
		return nil
	}
	return &Refusal{RAM: ram, Overhead: extra, Usage: u}
}

// borrowed is the guest memory that a heap with so many live bytes takes. The collector needs
// a quarter more than is live.
func (c *Controller) borrowed(live uint64) uint64 {
	need := live + live/4
	return need - min(need, c.reserve)
}

// setLimit lets the heap grow into all memory that no guest can claim, and makes caches leave the rest. The caller holds
// mu.
func (c *Controller) setLimit() {
	const step = 1 << 20
	c.recallLoansSoon()
	spare := c.total - min(c.reserved+c.lastHeld, c.total)
	if c.lending {
		spare = min(spare, c.borrowed(c.heap.used()))
	}
	limit := (c.reserve + spare) &^ (step - 1)
	if r := c.heap.runtime; r != nil && limit != c.limit {
		c.limit = limit
		r.SetLimit(limit)
	}
}

// Refusal says that a VM does not fit. It is an ErrNoMemory.
type Refusal struct {
	RAM      uint64
	Overhead uint64 // as far as the heap's reserve does not cover it
	Usage    Usage
}

// Error goes on from the VM's name.
func (r *Refusal) Error() string {
	text := "needs " + mib(r.RAM)
	if r.RAM <= r.Usage.Free {
		text += fmt.Sprintf(" and %s of host memory for its devices", mib(r.Overhead+1<<20-1))
	}
	text += fmt.Sprintf(", the node has %s free of %s", mib(r.Usage.Free), mib(r.Usage.Total))
	if yielding := r.Usage.Yielding; yielding > 0 {
		text += fmt.Sprintf("; helpers that read files have %s", mib(yielding))
	}
	if held := r.Usage.Held; held > 0 {
		text += fmt.Sprintf("; %s are still held by VMs that did not stop in time", mib(held))
	}
	if b := r.Usage.Heap.Borrowed; b >= 1<<20 {
		text += fmt.Sprintf("; Ringo itself takes %s of that", mib(b))
	}
	return text
}

func (r *Refusal) Unwrap() error {
	if r.RAM > r.Usage.Total {
		return ErrTooLarge
	}
	return ErrNoMemory
}

// mib is a size for people, rounded down.
func mib(n uint64) string { return fmt.Sprintf("%d MiB", n>>20) }

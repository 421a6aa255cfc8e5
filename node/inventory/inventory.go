package inventory

import (
	"reflect"
	"slices"
	"sync/atomic"

	"ringo/internal/oplock"
)

// Inventory is what the node remembers of its disks and NICs. It is stored with the settings.
type Inventory struct {
	Disks []Name `yaml:"disks,omitempty"`
	// Pooled has the names by which cluster pools know this node's disks. Unlike those in Disks, such a name is free
	// while its disk is missing, since the node may never learn that the disk has left its pool.
	Pooled []Name `yaml:"pooled,omitempty"`
	Pools  []Pool `yaml:"pools,omitempty"`
	// Guests are the devices that VMs were given, as ringo.yaml names them. What is on them
	// now is the guest's, whatever it looks like.
	Guests []string `yaml:"guests,omitempty"`
	NICs   []Name   `yaml:"nics,omitempty"`
}

// Name says which disk or NIC an enumerated name means.
type Name struct {
	Name string `yaml:"name"`
	// ID is a stable name or, for a disk without one, its traits. Count devices had it, and
	// this one was at Index among them.
	ID    string `yaml:"id"`
	Index int    `yaml:"index"`
	Count int    `yaml:"count"`
}

// Clashes reports whether two records are of one name, or of one device.
func (n Name) Clashes(o Name) bool { return n.Name == o.Name || n.ID == o.ID && n.Index == o.Index }

// Pool is the ID in the header of a plain pool. A local pool has no Device, and its ID ends with its last branch.
type Pool struct {
	Name   string `yaml:"name"`
	Device string `yaml:"device"`
	ID     string `yaml:"id"`
}

// Current is the inventory of a running node. The zero value is empty and stores nothing.
type Current struct {
	// Save stores a changed inventory. Lost says that the stored one could not be read, so that no
	// enumerated name is certain. The config store sets both before any other use.
	Save func(Inventory)
	Lost bool

	writing oplock.Mutex // one update at a time
	now     atomic.Pointer[Inventory]
}

// Get returns the inventory, which must not be changed.
func (c *Current) Get() Inventory {
	if v := c.now.Load(); v != nil {
		return *v
	}
	return Inventory{}
}

// Restore takes over an inventory that was stored.
func (c *Current) Restore(v Inventory) { c.now.Store(&v) }

// Update changes the inventory and stores it.
func (c *Current) Update(change func(*Inventory)) {
	c.writing.Lock()
	defer c.writing.Unlock()
	last := c.Get()
	next := Inventory{
		Disks:  slices.Clone(last.Disks),
		Pooled: slices.Clone(last.Pooled),
		Pools:  slices.Clone(last.Pools),
		Guests: slices.Clone(last.Guests),
		NICs:   slices.Clone(last.NICs),
	}
	change(&next)
	if reflect.DeepEqual(last, next) {
		return
	}
	c.now.Store(&next)
	if c.Save != nil {
		c.Save(next)
	}
}

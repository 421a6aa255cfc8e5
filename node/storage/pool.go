package storage

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/oplock"
	"ringo/internal/plural"
	"ringo/memory/budget"
	"ringo/node/health"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/label"
	"ringo/storage/pool"
)

// ErrNoPool says that ringo.yaml defines no pool of that name.
var ErrNoPool = errcode.NotFound.Suggest("no such pool", remedy.CreateOrAdoptPool)

// Pool is a plain pool of ringo.yaml: one disk of the host that holds volumes.
type Pool struct {
	Name, Device string
	disks        *hostdisk.Disks
	heap         *budget.Account
	allowPartial func() bool
	allowMany    func() bool
	sector512    atomic.Bool // what ringo.yaml asks of Create

	mu      oplock.Mutex
	pool    *pool.Pool        // nil while it cannot be used
	device  *block.Handle     // of pool
	at      hostdisk.Location // of device
	removed bool              // from ringo.yaml
	on      block.Disk        // the disk of the machine that pool lies on
	err     error             // why
	absent  bool              // err says that the device holds no pool yet
}

// open takes the device and opens the pool in it, after prepare.
func (p *Pool) open(prepare func(block.Disk) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.removed {
		return p.err
	}
	if p.pool != nil {
		return fmt.Errorf("pool %s: %w: it is a pool with %s", p.Name, hostdisk.ErrNotEmpty, plural.Of(len(p.pool.Volumes()), "volume"))
	}
	var d *block.Handle
	at, err := p.disks.FindPool(p.Name, p.Device)
	if err == nil {
		d, err = p.disks.Open(at, "pool "+p.Name, false)
	}
	if err == nil {
		if err = prepare(d); err == nil {
			p.pool, err = pool.OpenCharged(d, p.heap)
		}
		if err != nil {
			err = errors.Join(err, d.Close())
		} else {
			p.pool.AllowPartialExtents(p.allowPartial)
			p.pool.AllowManyVolumes(p.allowMany)
			p.on, p.device, p.at = at.Host().Disk, d, at
			p.disks.NotePool(p.Name, p.Device, at, d)
		}
	}
	p.absent = errors.Is(err, pool.ErrNoPool)
	switch {
	case p.absent:
		err = errcode.Conflict.Errorf("pool %s: there is none on %s yet; make it with: pool create %s", p.Name, p.Device, p.Name)
	case err != nil:
		err = fmt.Errorf("pool %s on %s: %w", p.Name, p.Device, err)
	}
	p.err = err
	return err
}

// Create makes an empty pool on the device. What lies there is erased only if
// that was asked for.
func (p *Pool) Create(erase bool) error {
	return p.open(func(d block.Disk) error {
		if !erase {
			if err := hostdisk.CheckEmpty(d); err != nil {
				return err
			}
		}
		if err := label.Erase(d); err != nil {
			return err
		}
		if p.sector512.Load() {
			return pool.Create512(d, 0)
		}
		return pool.Create(d, 0)
	})
}

// Use returns the open pool, or says why it cannot be used.
func (p *Pool) Use() (*pool.Pool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pool, p.err
}

// HostMemory is how much of the host's heap the pool takes.
func (p *Pool) HostMemory() uint64 { return p.heap.Used() }

// Unreadable reports whether a pool may be there and is not open.
func (p *Pool) Unreadable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err != nil && !p.absent
}

// MergeError is pool.Pool.MergeError; nil if the pool is not open.
func (p *Pool) MergeError() error {
	open, err := p.Use()
	if err != nil {
		return nil
	}
	return open.MergeError()
}

// almostFull is the percentage of a pool above which its use is a problem.
const almostFull = 85

// Shortage says whether the pool is full or almost so; the zero Problem if it is not.
func (p *Pool) Shortage() health.Problem {
	open, err := p.Use()
	if err != nil {
		return health.Problem{}
	}
	return Shortage(open.Space())
}

// Shortage says that a pool of a size is full, or almost; it is empty otherwise.
func Shortage(size, free uint64) health.Problem {
	switch {
	case free == 0:
		return health.Criticalf(health.PoolFull, "", "full: writes to new parts of its volumes fail or wait; delete volumes or snapshots, or give it more space")
	case (size-free)*100 > size*almostFull:
		return health.Warningf(health.PoolAlmostFull, "", "more than %d %% full", almostFull)
	}
	return health.Problem{}
}

// OfPool completes a result of Shortage with the name of its pool.
func OfPool(name string, shortage health.Problem) health.Problem {
	shortage.Object, shortage.Text = "pool "+name, "the pool "+name+" is "+shortage.Text
	return shortage
}

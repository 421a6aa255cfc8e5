package clusterpool

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// mainName is the volume's name in its private pool. Its snapshots are mainName@SNAPSHOT, and its embedded volumes
// have their own names.
const mainName = "disk"

// closeTimeout is how long one step of closing a volume may take, before the volume is given up undrained. Each step
// waits for a few flushes.
const closeTimeout = 10 * time.Second

// owned is a volume that this node has open as its owner.
type owned struct {
	manager *Manager
	legs    *legSet
	holder  catalog.Holder // as of the time of opening; a VM's kind may have changed since
	content *content       // nil for a repair
	space   space
	freezer freezer
	work    sync.WaitGroup // what maintain has started
	stop    context.CancelFunc

	// updating is held during each update of the catalog and what has to go with it. A write that needs
	// space waits for it, so its holder must not wait for the private pool.
	updating oplock.Mutex
	// embedding is held while an embedded volume is made, and while unlisted ones are deleted. It is taken before reporting.
	embedding oplock.Mutex
	// resizing orders a shrink and a growth that the catalog asks for. It is taken before reporting.
	resizing oplock.Mutex
	// reporting protects the next three fields, and keeps the reports in order. It is taken before updating.
	reporting  oplock.Mutex
	reported   catalog.Content
	reportedAt time.Time // zero before this owner's first report
	inDoubt    bool      // the catalog may have other lists than reported
	// equal says that the catalog may count the legs as equal.
	equal atomic.Bool
	// hurried says that a live migration has begun, so checksums are stored without delay. hurry wakes the goroutine
	// that stores them.
	hurried atomic.Bool
	hurry   wait.Signal

	users int // the volume's lock protects it
}

func (m *Manager) newOwned(legs *legSet, holder catalog.Holder) *owned {
	o := &owned{manager: m, legs: legs, holder: holder, users: 1, stop: func() {}}
	o.space = space{owned: o, due: make(chan struct{}, 1)}
	legs.storeBadRanges = o.storeBadRanges
	return o
}

// open opens the legs and the private pool, which it creates for a new volume. It gives up when
// ctx has ended and no leg is reachable.
func (o *owned) open(ctx context.Context, v *catalog.Volume, definition Definition) (err error) {
	defer context.AfterFunc(ctx, o.legs.closeIfUnreachable)()
	if err := o.ownLegs(ctx, v, definition); err != nil {
		return err
	}
	if v.Incomplete {
		if err := errors.Join(o.space.label(v.Length), pool.CreateElastic(o.legs.mirror, v.Extent)); err != nil {
			return err
		}
	}
	if o.content, err = o.manager.newContent(v, o.legs.mirror, false); err != nil {
		return err
	}
	if o.content.pool, err = pool.OpenElastic(o.content.disk, o.elastic()); err != nil {
		return err
	}
	return o.begin(v)
}

func (o *owned) ownLegs(ctx context.Context, v *catalog.Volume, definition Definition) error {
	o.equal.Store(!v.Unequal)
	o.space.labelled = v.Labelled
	if hasSalvageable(v) {
		o.space.floor = v.Length
	}
	return o.legs.own(ctx, v.Epoch, definition)
}

func (o *owned) elastic() pool.Elastic {
	return pool.Elastic{
		Account: o.manager.env.Account, Grow: o.space.grow, Used: o.space.used, Base: o.content.baseDisk(),
		AllowPartial: o.manager.AllowsPartialExtents,
	}
}

// begin ends the opening, once the private pool is open.
func (o *owned) begin(v *catalog.Volume) error {
	o.reported = v.Content()
	if err := o.space.begin(o.content.pool.Needs()); err != nil || v.Incomplete {
		return err
	}
	err := o.followSize(v)
	if errors.Is(err, block.ErrNoSpace) && o.holder != task { // its VM runs with the old size until there is room
		o.reported.Size, err = o.content.describe().Size, nil
	}
	return o.rename(err)
}

// followSize lets the volume grow to the size that the catalog has.
func (o *owned) followSize(v *catalog.Volume) error {
	if v.Incomplete || v.Size <= o.content.describe().Size {
		return nil
	}
	return o.content.pool.Resize(mainName, v.Size)
}

// shrink gives the volume a size below the catalog's. That also cancels a growth which it has not followed yet.
func (o *owned) shrink(size uint64) error {
	o.resizing.Lock()
	defer o.resizing.Unlock()
	_, v, err := o.legs.owner()
	if err != nil {
		return err
	}
	return o.change(catalog.Update{}, func(inner *pool.Pool) error {
		err := inner.Resize(mainName, size)
		if err == nil {
			o.noteSize(v)
		}
		return err
	})
}

// update commits a change as the owner. The caller holds updating.
func (o *owned) update(u catalog.Update) error {
	m := o.manager
	u.Volume = o.legs.id
	u.Epoch = o.legs.epoch.Load()
	u.Serial = m.serial.Add(1)
	u.Labelled = o.space.labels()
	return m.propose(m.life, &catalog.Change{Update: &u})
}

// commit takes updating and calls update.
func (o *owned) commit(u catalog.Update) error {
	o.updating.Lock()
	defer o.updating.Unlock()
	return o.update(u)
}

// sever ends all I/O at once. Requests in flight may still land, until the next owner has fenced them.
func (o *owned) sever() {
	o.legs.close()
	if o.content != nil && o.content.pool != nil {
		o.content.pool.Abandon()
	}
}

// close writes what the volume has, and gives it up. If the cluster does not answer, the housekeeping
// does that later.
func (o *owned) close() {
	ctx, cancel := context.WithCancel(o.manager.life)
	defer cancel()
	limit := time.AfterFunc(closeTimeout, cancel)
	defer limit.Stop()
	defer context.AfterFunc(ctx, o.sever)()
	o.stop()
	_, v, err := o.legs.owner()
	if err != nil || o.legs.isFrozen() {
		o.sever()
	}
	u := o.drain(ctx, v, func() { limit.Reset(closeTimeout) })
	o.sever()
	o.content.close()
	if m := o.manager; m.State().Volumes[o.legs.id].OwnedBy(m.env.Node, o.legs.epoch.Load()) {
		o.legs.reportDamage()
		_ = o.commit(u)
	}
}

// drain brings the volume to rest, and returns the update that releases it. v is nil if this node does
// not own it any more. progress is called after each step.
func (o *owned) drain(ctx context.Context, v *catalog.Volume, progress func()) catalog.Update {
	u := catalog.Update{Release: catalog.Drained}
	var err error
	if c := o.content; c != nil && c.pool != nil {
		o.reporting.Lock()
		now := c.describe()
		now.Was = o.reported.Size
		o.reporting.Unlock()
		err = c.closePool()
		progress()
		if v != nil && !v.Incomplete {
			u.Content, u.Shorten = &now, o.legs.layout.Load().Slabs(c.pool.Needs())
		}
	}
	o.work.Wait()
	o.legs.mirror.Drain()
	for _, step := range []func() error{o.comeToRest, o.legs.mirror.Sweep, o.legs.mirror.Sweep} {
		err = errors.Join(err, step())
		progress()
	}
	o.legs.setFrozen(true)
	if err != nil || o.legs.settleWrites(ctx) != nil || o.hidesUnequal() {
		return catalog.Update{Release: catalog.Undrained}
	}
	u.Stamped = o.legs.stamper.written()
	if u.Shorten != 0 {
		u.Shorten = o.space.least(u.Shorten)
	}
	return u
}

// comeToRest makes all writes stable, with their checksums. It also equalizes the blocks of failed writes, which only
// this owner can tell from the rest of their regions.
func (o *owned) comeToRest() error {
	if o.hidesUnequal() {
		return o.legs.mirror.Equalize(func(_, _ uint64) error { return nil })
	}
	return o.legs.mirror.StoreChecksums()
}

// hidesUnequal reports whether the legs may differ although the catalog may not say so.
func (o *owned) hidesUnequal() bool { return o.legs.mirror.Unequal() && o.equal.Load() }

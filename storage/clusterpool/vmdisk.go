package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
	"ringo/storage/pool"
)

// catchUpInterval is how often the destination of a live migration reads the journal's tail.
const catchUpInterval = 250 * time.Millisecond

// standbyInterval replaces catchUpInterval for the secondary of a fault-tolerant VM, which may follow the volume for
// months.
const standbyInterval = 5 * time.Second

// claimWait is how long Arrived waits for claim. After that the source closes the volume, and the destination has to
// fence and check it as after a crash.
const claimWait = 5 * time.Second

// Disk is a volume that a VM writes to. At the destination of a live migration it holds its requests
// until it has taken the volume over.
type Disk struct {
	manager *Manager
	owned   *owned
	info    block.Info
	handle  atomic.Pointer[block.Handle] // nil until it is active
	arrival *arrival                     // nil unless it came by live migration

	mu      sync.Mutex // protects the fields below
	held    []*block.Request
	err     error // why it will never be active
	resized func()
}

// arrival follows a volume that the source of a live migration still writes.
type arrival struct {
	follower *pool.Follower
	arrived  context.CancelFunc
	epoch    atomic.Uint64 // in which the volume came with the VM; 0 if it has not
	standby  atomic.Bool
	starts   uint64        // the volume's Starts while the source has it
	claimed  chan struct{} // closed when claim has returned
	done     chan struct{} // closed when the volume is active, or never will be
}

// OpenForVM opens a volume as its owner. definition is the VM's definition, which goes into the volume's headers until
// SetDefinitions is called.
func (p *Pool) OpenForVM(name string, holder catalog.Holder, definition Definition) (*Disk, error) {
	v, err := p.findWritable(name)
	if err != nil {
		return nil, err
	}
	return p.openForVM(v, holder, definition)
}

func (p *Pool) openForVM(v *catalog.Volume, holder catalog.Holder, definition Definition) (*Disk, error) {
	o, err := p.manager.hold(v.ID, holder, definition)
	if err != nil {
		return nil, err
	}
	h, err := o.content.open("", writing, o.releaseSoon)
	if err != nil {
		o.release()
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	if s, now, lost := o.legs.owner(); lost == nil && s.IsLocal() && now.Holder == task {
		if err := o.commit(catalog.Update{Holder: &holder}); err != nil {
			return nil, errors.Join(err, h.Close())
		}
	}
	d := &Disk{manager: p.manager, owned: o, info: diskInfo(p.Sector(), v)}
	d.handle.Store(h)
	return d, nil
}

func diskInfo(sector uint32, v *catalog.Volume) block.Info {
	return block.Info{
		Size: v.Size, Sector: sector, Physical: sector, Queues: 1, Cache: true, Discard: true, Zeroes: true, Model: "Ringo volume", Serial: v.Name,
	}
}

// OpenArriving opens a volume of a VM that is migrating to this node. It reads the volume's extent map now, and follows
// its changes from then on, so that Arrived has little to do.
func (p *Pool) OpenArriving(name string, holder catalog.Holder, definition Definition) (*Disk, error) {
	m := p.manager
	v, err := p.findWritable(name)
	if err != nil {
		return nil, err
	}
	o := m.newOwned(m.newLegSet(m.State(), v), holder)
	a := &arrival{starts: v.Starts, claimed: make(chan struct{}), done: make(chan struct{})}
	if a.follower, err = o.follow(v); err != nil {
		o.legs.close()
		o.content.close()
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	d := &Disk{manager: m, owned: o, info: diskInfo(p.Sector(), v), arrival: a}
	var following context.Context
	following, a.arrived = context.WithCancel(o.legs.life)
	go func() {
		defer close(a.done)
		for wait.Sleep(following, a.interval()) {
			o.legs.followAsReader()
			_ = a.follower.CatchUp() // the takeover reads what is missing
		}
		d.activate(d.takeOver(definition))
		o.legs.takenOver.Store(nil)
	}()
	return d, nil
}

func (a *arrival) interval() time.Duration {
	if a.standby.Load() {
		return standbyInterval
	}
	return catchUpInterval
}

// StandBy says that a disk from OpenArriving is not expected to arrive soon, so it follows its volume less often.
func (d *Disk) StandBy() { d.arrival.standby.Store(true) }

// follow reads the private pool of a volume that another node owns.
func (o *owned) follow(v *catalog.Volume) (f *pool.Follower, err error) {
	ctx, cancel := context.WithTimeout(o.manager.life, o.manager.openTimeout())
	defer cancel()
	if err := o.manager.await(ctx, func(*catalog.State) (bool, error) { return o.legs.followAsReader(), nil }); err != nil {
		return nil, fmt.Errorf("%w: %s", err, o.legs.whyUnusable())
	}
	if o.content, err = o.manager.newContent(v, o.legs.mirror, false); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, o.legs.closeIfUnreachable)()
	return pool.Follow(o.content.disk, o.elastic())
}

// takeOver makes this node the writer of a volume that the source has frozen. It waits for its LUNs
// as a request would. It gives up in any later epoch, even on this node: another instance of the VM may
// have written meanwhile.
func (d *Disk) takeOver(definition Definition) (*block.Handle, error) {
	m, o, follower := d.manager, d.owned, d.arrival.follower
	defer m.lock(o.legs.id)()
	if o.holder.Kind == catalog.LocalVM {
		d.claim()
	}
	for {
		v := d.assigned()
		if o.legs.life.Err() != nil || v == nil || v.Epoch != d.arrival.epoch.Load() {
			follower.Close()
			o.legs.close()
			o.content.close()
			return nil, route.ErrRevoked
		}
		err := o.ownLegs(o.legs.life, v, definition)
		switch {
		case err != nil || o.content.pool != nil:
		case v.Handed:
			o.content.pool, err = follower.Activate()
		default: // the source was lost before the commit, and a failover has chosen this node
			follower.Close()
			o.content.pool, err = pool.OpenElastic(o.content.disk, o.elastic())
		}
		if err == nil {
			err = o.begin(v)
		}
		var h *block.Handle
		if err == nil {
			h, err = o.content.open("", writing, o.releaseSoon)
		}
		if err == nil {
			m.publish(o)
			return h, nil
		}
		if o.legs.life.Err() == nil {
			m.env.Warnf("volume %s: its VM has arrived, and waits for it: %v", o.legs.name, err)
		}
		wait.Sleep(o.legs.life, time.Second)
	}
}

// claim asks the catalog to give this node the volume of a VM without HA, after the VM's migration was committed. The
// source has frozen or released the volume by then. claim gives up if any VM has opened the volume since.
func (d *Disk) claim() {
	m, o := d.manager, d.owned
	defer close(d.arrival.claimed)
	for o.legs.life.Err() == nil {
		if v := d.assigned(); v != nil {
			d.arrival.epoch.Store(v.Epoch)
			return
		}
		v := m.State().Volumes[o.legs.id]
		if v == nil || v.Starts != d.arrival.starts {
			return
		}
		if m.propose(o.legs.life, &catalog.Change{Acquire: &catalog.Acquire{Volume: v.ID, Epoch: v.Epoch, Holder: o.holder, Frozen: true}}) != nil {
			wait.Sleep(o.legs.life, catchUpInterval)
		}
	}
}

// activate passes the held requests on, or fails them.
func (d *Disk) activate(h *block.Handle, err error) {
	d.mu.Lock()
	held, resized := d.held, d.resized
	d.held, d.err = nil, err
	if err == nil {
		h.OnResize(resized)
		d.handle.Store(h)
	}
	d.mu.Unlock()
	if err == nil && resized != nil && h.Info().Size != d.info.Size {
		resized()
	}
	d.Submit(0, held)
}

// assigned returns the volume if the catalog has it for this VM on this node, and otherwise nil.
func (d *Disk) assigned() *catalog.Volume {
	m := d.manager
	v := m.State().Volumes[d.owned.legs.id]
	if v == nil || v.Owner != m.env.Node || !v.Holder.Is(d.owned.holder) || m.isSpent(v) {
		return nil
	}
	return v
}

// Arrived begins the takeover, once the VM belongs to this node. For an HA VM it fails if the catalog has not given
// this node the volume together with the VM, since the VM's memory may not match the volume then.
func (d *Disk) Arrived() error {
	if d.arrival == nil {
		return nil
	}
	if d.owned.holder.Kind == catalog.LocalVM {
		d.arrival.arrived()
		select {
		case <-d.arrival.claimed:
		case <-time.After(claimWait):
		}
		return nil
	}
	defer d.arrival.arrived()
	v := d.assigned()
	if v == nil {
		return fmt.Errorf("volume %s was released meanwhile", d.owned.legs.name)
	}
	d.arrival.epoch.CompareAndSwap(0, v.Epoch)
	if !v.Handed {
		d.owned.legs.takenOver.Store(new(time.Now()))
		d.manager.failures.Notify()
	}
	return nil
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	info := d.info
	if h := d.handle.Load(); h != nil {
		info.Size = h.Info().Size
	}
	return info
}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	h := d.handle.Load()
	if h == nil {
		d.mu.Lock()
		err := d.err
		if h = d.handle.Load(); h == nil && err == nil {
			d.held = append(d.held, batch...)
		}
		d.mu.Unlock()
		for i := 0; err != nil && i < len(batch); i++ {
			batch[i].Finish(err, false)
		}
	}
	if h != nil {
		h.Submit(queue, batch)
	}
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	var aborted []*block.Request
	d.mu.Lock()
	d.held = slices.DeleteFunc(d.held, func(r *block.Request) bool {
		if !mine(r) {
			return false
		}
		aborted = append(aborted, r)
		return true
	})
	d.mu.Unlock()
	for _, r := range aborted {
		r.Finish(block.ErrAborted, false)
	}
	if h := d.handle.Load(); h != nil {
		h.Abort(mine)
	}
}

// NextData implements block.Disk.
func (d *Disk) NextData(at uint64) (start, length uint64) {
	if h := d.handle.Load(); h != nil {
		return h.NextData(at)
	}
	start = min(at, d.info.Size)
	return start, d.info.Size - start
}

// OnResize implements block.Disk.
func (d *Disk) OnResize(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resized = f
	if h := d.handle.Load(); h != nil {
		h.OnResize(f)
	}
}

// Waiting says why the volume's requests wait; nil if they do not.
func (d *Disk) Waiting() error {
	legs, s := d.owned.legs, d.manager.State()
	for _, l := range legs.list() {
		g := l.in(s.Volumes[legs.id])
		if err := l.unreachable(s); err != nil && g != nil && g.State != catalog.Removed {
			return err
		}
	}
	return nil
}

// Sever fails the volume's requests if they cannot be served now, so that its VM can be destroyed.
func (d *Disk) Sever() {
	legs := d.owned.legs
	if _, _, err := legs.owner(); err != nil || legs.isFrozen() || legs.find(func(l *leg) bool { return !l.ready() }) != nil {
		legs.close()
		if d.handle.Load() != nil {
			d.owned.sever() // other users of the volume may wait in its frozen private pool
		}
	}
}

// Close implements block.Disk.
func (d *Disk) Close() error {
	if a := d.arrival; a != nil {
		if d.handle.Load() == nil {
			d.owned.legs.close()
		}
		<-a.done
	}
	if h := d.handle.Load(); h != nil {
		defer time.AfterFunc(closeTimeout, d.owned.sever).Stop()
		closing, closed := context.WithCancel(context.Background())
		var severing sync.WaitGroup
		defer severing.Wait()
		defer closed()
		d.Sever()
		severing.Go(func() { // the routes may break only now
			for wait.Sleep(closing, busyReview) {
				d.Sever()
			}
		})
		return h.Close()
	}
	return nil
}

package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// ownership is a Disk's view of its reservation. All its controllers have one host identifier, so
// one registration serves them all. But the target may have restarted without it, so a new
// controller takes no write before it has found the reservation in place.
type ownership struct {
	key      uint64 // of the last Fence; 0 without one
	lost     error  // why the reservation is gone; writes are held unless fenced is set
	fenced   error  // the result of all writes
	told     bool   // onFenced has had this loss
	onFenced func(error)
}

var errForgotten = fmt.Errorf("%w: the target has forgotten the reservation", block.ErrFenced)

func (d *Disk) needsKey(op block.Op) bool { return d.key != 0 && op != block.Read }

// exclusively runs reservation commands while no others run. It waits for a path until ctx ends.
func (d *Disk) exclusively(ctx context.Context, f func(reserver) error) error {
	select {
	case d.fencing <- struct{}{}:
		defer func() { <-d.fencing }()
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrNoPath, ctx.Err())
	}
	for {
		if err := d.reserving(ctx, f); !undelivered(err) {
			return err
		}
		if !sleep(ctx, heldPause) {
			return fmt.Errorf("%w: %w", ErrNoPath, ctx.Err())
		}
	}
}

// Fence implements block.Shared.
func (d *Disk) Fence(ctx context.Context, key uint64, out ...uint64) error {
	if key == 0 || slices.Contains(out, key) {
		return fmt.Errorf("key %#x: want one that is not 0, and not of those who are to lose the disk", key)
	}
	return d.config.Aborts.Note(d.exclusively(ctx, func(r reserver) error {
		d.mu.Lock()
		last := d.key
		d.mu.Unlock()
		if err := r.fence(last, key, out); err != nil {
			return err
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.lost != nil && key != last { // another node may have had the disk since they were submitted
			for _, y := range d.held {
				y.stale = y.Op != block.Read
			}
		}
		d.ownership = ownership{key: key, onFenced: d.onFenced}
		r.controller.keyed = true
		for _, p := range d.paths {
			if c := p.controller; c != nil && !c.keyed {
				c.recheck.raise()
			}
		}
		d.wake.raise()
		return nil
	}))
}

// fence makes key the only one. last is the key of this node's last Fence.
func (r reserver) fence(last, key uint64, out []uint64) error {
	check := func(p report, err error) error {
		if err != nil {
			return err
		}
		for _, k := range p.Keys {
			if k != key && (k != last || k != p.own) && !slices.Contains(out, k) {
				return fmt.Errorf("%w: key %#x is registered", block.ErrFenced, k)
			}
		}
		return p.foreign()
	}
	if err := r.paths.awaitAbort(r.ctx); err != nil {
		return err
	}
	before, err := r.report()
	if err := check(before, err); err != nil {
		return err
	}
	if err := r.register(before.own, key); err != nil {
		return err
	}
	p, err := r.report() // of two nodes that register at once, one at least sees the other
	preempted := false
	if err = check(p, err); err == nil {
		preempted, err = r.paths.abortKeys(r.ctx, key, among(out, p.Keys))
	}
	if err == nil {
		p, err = r.ensure(key)
	}
	if err == nil && len(p.Keys) != 1 {
		err = fmt.Errorf("%w: the keys %#x are registered", block.ErrFenced, p.Keys)
	}
	// After a preemption, by any node, unregistering could release the reservation that keeps the victim out.
	if err != nil && !preempted && !errors.Is(err, block.ErrUnproven) {
		var cancel func()
		r.ctx, cancel = context.WithTimeout(context.WithoutCancel(r.ctx), r.controller.config.timeouts.tick)
		defer cancel()
		_ = r.register(key, before.own) // it fails if this node was preempted meanwhile
	}
	return err
}

// Unfence implements block.Shared.
func (d *Disk) Unfence(ctx context.Context) error {
	d.mu.Lock()
	key := d.key
	if d.lost != nil {
		d.fenced = d.lost
		d.wake.raise()
	}
	d.mu.Unlock()
	if key == 0 {
		return nil
	}
	return d.exclusively(ctx, func(r reserver) error {
		if err := d.awaitAbort(ctx); err != nil {
			return err
		}
		p, err := r.report()
		if err == nil {
			err = r.register(p.own, 0) // which releases the holder's reservation
		}
		if err == nil {
			d.mu.Lock()
			if d.lost == nil && p.Owner != 0 && p.Owner != key { // before the audit has found out
				d.lose(fmt.Errorf("%w: key %#x holds it", block.ErrFenced, p.Owner))
			}
			d.key = 0
			d.mu.Unlock()
		}
		return err
	})
}

// ClearReservations removes the reservation, of any type, and all keys. It registers key for that.
func (d *Disk) ClearReservations(ctx context.Context, key uint64) error {
	return d.exclusively(ctx, func(r reserver) error {
		p, err := r.report()
		if err == nil {
			err = r.register(p.own, key)
		}
		if err == nil {
			err = r.send(opRelease, actClear, key)
		}
		return err
	})
}

// Fences implements block.Shared.
func (d *Disk) Fences(ctx context.Context) (f block.Fences, err error) {
	err = d.exclusively(ctx, func(r reserver) error {
		f, err = r.fences()
		return err
	})
	return f, err
}

// CompareAndWrite implements block.Shared.
func (*Disk) CompareAndWrite(context.Context, uint64, []byte, []byte) error {
	return fmt.Errorf("%w: Ringo has no fused Compare and Write for NVMe/TCP", block.ErrUnsupported)
}

// OnFenced implements block.Shared.
func (d *Disk) OnFenced(f func(error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onFenced = f
	d.tell()
}

// tell reports a loss once. d is locked.
func (d *Disk) tell() {
	if d.lost != nil && !d.told && d.onFenced != nil {
		d.told = true
		go d.onFenced(d.lost)
	}
}

// lose stops writes: it holds them if the reservation is merely forgotten. d is locked.
func (d *Disk) lose(why error) {
	d.lost = why
	if !errors.Is(why, errForgotten) {
		d.fenced = why
	}
	d.setKeyed(false)
	d.tell()
	d.wake.raise()
}

func (d *Disk) audit(c *controller) {
	select {
	case d.fencing <- struct{}{}:
		defer func() { <-d.fencing }()
	case <-c.life.Done():
		return
	}
	d.mu.Lock()
	key, over := d.key, d.fenced != nil
	d.mu.Unlock()
	r, err := d.reserver(c.life, c)
	if err != nil || key == 0 || over {
		return
	}
	p, err := r.report()
	if err != nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case p.own == key && p.Owner == key && p.kind == registrantsOnly:
		c.keyed = d.lost == nil
		d.wake.raise()
	case p.kind == 0 && !slices.ContainsFunc(p.Keys, func(k uint64) bool { return k != key }):
		d.lose(errForgotten)
	default:
		d.lose(fmt.Errorf("%w: key %#x holds it, and %#x are registered", block.ErrFenced, p.Owner, p.Keys))
	}
}

package virtio

import (
	"context"
	"errors"
	"fmt"
	"time"
)

var errFeatures = errors.New("DRIVER_OK without FEATURES_OK")

// Pauser is a Model that does something by itself: Pause ends that, and Resume
// lets it go on.
type Pauser interface {
	Pause()
	Resume()
}

// Aborter is a Model that can have requests come back unfinished, to be kept.
type Aborter interface{ Abort() }

// Recaller is a Model whose requests may be delayed on purpose. Recall has those come back at once,
// to be kept.
type Recaller interface{ Recall() }

// A Freezer is a Model that can keep its chains in flight during a checkpoint; see block.Freezer. If Freeze returns
// true, it has called keep for each of them.
type Freezer interface {
	Freeze(keep func(*Chain)) bool
}

// patience is Pause's wait for requests before it aborts them.
const patience = 500 * time.Millisecond

// reset is a reset by the driver. It is over when every chain that the Model has
// came back: until then the status does not read as 0, and the driver waits. mu
// is held.
func (d *Device) reset() {
	d.running.Store(false)
	for i := range d.queues {
		d.queues[i].detach()
	}
	d.model.Reset()
	d.resetting = true
	d.finish()
	if d.resetting {
		d.abort()
	}
}

// abort has the Model's requests come back, if it can.
func (d *Device) abort() {
	if a, ok := d.model.(Aborter); ok {
		a.Abort()
	}
}

// finish ends the resets whose last chain is back. mu is held.
func (d *Device) finish() {
	if d.resetting && !d.busy() {
		d.resetting = false
		d.clear()
	}
	for i := range d.queues {
		if q := &d.queues[i]; q.regs.resetting && q.busy.Load() == 0 {
			q.regs = queueRegisters{size: q.max}
			q.vector.Store(noVector)
		}
	}
}

// busy reports whether the Model has chains that are not frozen.
func (d *Device) busy() bool {
	for i := range d.queues {
		if q := &d.queues[i]; int(q.busy.Load()) != len(q.frozen) {
			return true
		}
	}
	return false
}

// clear sets all registers to their reset values.
func (d *Device) clear() {
	d.regs = registers{}
	d.features.Store(0)
	d.broken.Store(false)
	d.changed.Store(false)
	d.vector.Store(noVector)
	d.acknowledge()
	for i := range d.queues {
		q := &d.queues[i]
		q.regs = queueRegisters{size: q.max}
		q.vector.Store(noVector)
	}
}

// Reset is the machine's reset, of a device at rest.
func (d *Device) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.access.set(window{})
	d.reset()
	d.told.Store(false)
}

// functionReset is FLR.
func (d *Device) functionReset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.access.set(window{})
	d.reset()
}

// Start does nothing: the device waits for Resume.
func (d *Device) Start() error { return nil }

// Pause returns when the Model has no chain and raises no interrupt. Requests
// that take long come back unfinished, where the Model can have that, and are
// kept.
func (d *Device) Pause(ctx context.Context) error {
	d.setPaused(true)
	if p, ok := d.model.(Pauser); ok {
		p.Pause()
	}
	for i := range d.queues {
		d.queues[i].settle()
	}
	if r, ok := d.model.(Recaller); ok && !d.freeze() {
		r.Recall()
	}
	if err := d.drain(ctx); err != nil {
		return err
	}
	for i := range d.queues {
		d.queues[i].remind()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finish()
	return nil
}

// freeze asks the Model to keep its chains during this pause, and reports whether it does. It does not ask during a
// reset, which has to end first since it cannot be saved.
func (d *Device) freeze() bool {
	d.mu.Lock()
	resetting := d.resetting
	for i := range d.queues {
		resetting = resetting || d.queues[i].regs.resetting
	}
	d.mu.Unlock()
	f, ok := d.model.(Freezer)
	return ok && !resetting && f.Freeze(func(c *Chain) { c.queue.frozen = append(c.queue.frozen, c) })
}

func (d *Device) setPaused(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.queues {
		d.queues[i].frozen = d.queues[i].frozen[:0]
	}
	d.paused = on
	d.run()
}

// drain waits for the chains that the Model has.
func (d *Device) drain(ctx context.Context) error {
	d.draining.Store(true)
	defer d.draining.Store(false)
	var late <-chan time.Time
	for {
		for i := range d.queues {
			d.queues[i].finishLate() // their timers stand still
		}
		if !d.busy() {
			return nil
		}
		if late == nil {
			late = time.After(patience)
		}
		select {
		case <-d.drained:
		case <-late:
			d.abort()
			late = nil // abort again later: an abort misses a request that is between two layers of a disk
		case <-ctx.Done():
			return fmt.Errorf("requests are still under way: %w", ctx.Err())
		}
	}
}

// wake has drain look again.
func (d *Device) wake() {
	select {
	case d.drained <- struct{}{}:
	default:
	}
}

// Resume restarts processing, with the kept requests first.
func (d *Device) Resume() error {
	d.setPaused(false)
	if p, ok := d.model.(Pauser); ok {
		p.Resume()
	}
	d.tellChange()
	for i := range d.queues {
		d.queues[i].Replay()
	}
	return nil
}

// Activate does nothing: what is behind the device belongs to the machine.
func (d *Device) Activate(context.Context) error { return nil }

// Deactivate does nothing either.
func (d *Device) Deactivate(context.Context) error { return nil }

// Closer is a Model that is told when the device ends.
type Closer interface{ Close() }

// Close ends the device, which is paused.
func (d *Device) Close() error {
	for i, t := range d.tasks {
		t.Stop()
		d.queues[i].lazy.reminder.Stop()
		d.queues[i].stopCoalescing()
		d.queues[i].closeLoan()
	}
	if c, ok := d.model.(Closer); ok {
		c.Close()
	}
	return nil
}

package output

import (
	"iter"
	"slices"
	"sync"

	"ringo/storage/block"
)

// Disk is a guest's disk behind a Gate.
type Disk struct {
	block.Disk
	gate *Gate

	mu         sync.Mutex
	idle       sync.Cond  // completing has become 0
	inFlight   []*request // held ones too
	completing int        // calls of the device that are under way
	frozen     bool
	finished   []*request // while frozen
}

var (
	_ block.Freezer  = (*Disk)(nil)
	_ block.Recaller = (*Disk)(nil)
)

// Disk puts the Gate in front of a disk.
func (g *Gate) Disk(backend block.Disk) *Disk {
	d := &Disk{Disk: backend, gate: g}
	d.idle.L = &d.mu
	return d
}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	if !d.gate.engaged.Load() {
		d.Disk.Submit(queue, batch)
		return
	}
	d.track(queue, batch)
}

// track submits reads and flushes, and holds what changes the disk.
func (d *Disk) track(queue int, batch []*block.Request) {
	var pass, writes []*request
	d.mu.Lock()
	for _, guest := range batch {
		r := newRequest(d, queue, guest)
		r.index, d.inFlight = len(d.inFlight), append(d.inFlight, r)
		if r.Op == block.Read || r.Op == block.Flush {
			pass = append(pass, r)
		} else {
			writes = append(writes, r)
		}
	}
	d.mu.Unlock()
	submit(pass)
	switch g := d.gate; {
	case len(writes) == 0:
	case !g.lockIfHolding():
		submit(writes)
	case g.shutDown:
		g.mu.Unlock()
		abort(writes)
	default:
		g.writes = append(g.writes, writes...)
		g.demand()
		g.mu.Unlock()
	}
}

// complete passes a result to the device, unless the disk is frozen.
func (d *Disk) complete(r *request) {
	d.mu.Lock()
	if d.frozen {
		d.finished = append(d.finished, r)
		d.mu.Unlock()
		return
	}
	last := len(d.inFlight) - 1
	d.inFlight[last].index, d.inFlight[r.index] = r.index, d.inFlight[last]
	d.inFlight = slices.Delete(d.inFlight, last, last+1)
	d.completing++
	d.mu.Unlock()

	r.guest.Err = r.Err
	r.guest.Done.Complete(r.guest, false)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.completing--
	if d.completing == 0 {
		d.idle.Broadcast()
	}
}

// Freeze implements block.Freezer. It succeeds between BeginPause and EndPause.
func (d *Disk) Freeze() bool {
	g := d.gate
	if !g.pausing.Load() {
		return false
	}
	g.mu.Lock()
	g.disks = append(g.disks, d)
	g.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.frozen = true; d.completing > 0; {
		d.idle.Wait()
	}
	return true
}

// InFlight implements block.Freezer.
func (d *Disk) InFlight() iter.Seq[*block.Request] {
	return func(yield func(*block.Request) bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, r := range d.inFlight {
			if !yield(r.guest) {
				return
			}
		}
	}
}

func (d *Disk) thaw() {
	d.mu.Lock()
	finished := d.finished
	d.frozen, d.finished = false, nil
	d.mu.Unlock()
	for _, r := range finished {
		d.complete(r)
	}
}

// Recall implements block.Recaller.
func (d *Disk) Recall(mine func(*block.Request) bool) {
	abort(d.takeHeld(mine))
	if r, ok := d.Disk.(block.Recaller); ok {
		r.Recall(byGuest(mine))
	}
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	abort(d.takeHeld(mine))
	d.Disk.Abort(byGuest(mine))
}

// takeHeld removes writes from the Gate.
func (d *Disk) takeHeld(mine func(*block.Request) bool) (taken []*request) {
	take := func(r *request) bool {
		if r.disk != d || !mine(r.guest) {
			return false
		}
		taken = append(taken, r)
		return true
	}
	g := d.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, b := range g.ended {
		b.writes = slices.DeleteFunc(b.writes, take)
	}
	g.writes = slices.DeleteFunc(g.writes, take)
	return taken
}

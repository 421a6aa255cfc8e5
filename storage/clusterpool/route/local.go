package route

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// Local is a node's own disk as a block.Registry. Only that node reaches it, and no request outlives
// the node's start, so there is nothing to register or to preempt: a router drains it before each
// change of the route.
type Local struct {
	block.Disk
	gone    atomic.Bool
	changed atomic.Pointer[func()]
}

// localRequest wraps a request, to notice the loss of the disk.
type localRequest struct {
	block.Request
	original *block.Request
	disk     *Local
	self     [1]*block.Request
}

var localRequests = sync.Pool{New: func() any { return new(localRequest) }}

// Submit implements block.Disk.
func (d *Local) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		w := localRequests.Get().(*localRequest)
		w.Request, w.original, w.disk = *r, r, d
		w.Layer, w.Done, w.self[0] = nil, w, &w.Request
		d.Disk.Submit(queue, w.self[:])
	}
}

// Complete implements block.Completer.
func (w *localRequest) Complete(r *block.Request, _ bool) { w.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (w *localRequest) CompleteIn(_ *block.Request, b *burst.Burst) {
	r, d, err := w.original, w.disk, w.Err
	*w = localRequest{}
	localRequests.Put(w)
	switch {
	case err == nil:
	case errors.Is(err, block.ErrAborted):
		err = block.ErrUnanswered
	case errors.Is(err, block.ErrGone):
		d.gone.Store(true)
		if f := d.changed.Load(); f != nil {
			(*f)()
		}
	}
	b.Finish(r, err)
}

// Register implements block.Registry.
func (d *Local) Register(context.Context, uint64) error { return nil }

// Fences implements block.Registry.
func (d *Local) Fences(context.Context) (block.Fences, error) { return block.Fences{}, nil }

// Evict implements block.Registry.
func (d *Local) Evict(context.Context, ...uint64) error { return nil }

// Sweep implements block.Registry.
func (d *Local) Sweep(context.Context, ...uint64) error { return nil }

// ProbeDrain implements block.Registry. No other node writes to the disk.
func (d *Local) ProbeDrain(context.Context, uint64) error { return nil }

// RestartTime implements block.Registry.
func (d *Local) RestartTime() time.Duration { return 0 }

// Disconnect implements block.Registry.
func (d *Local) Disconnect() { d.Abort(func(*block.Request) bool { return true }) }

// Abort implements block.Disk.
func (d *Local) Abort(mine func(*block.Request) bool) {
	d.Disk.Abort(func(r *block.Request) bool {
		w, ok := r.Done.(*localRequest)
		return ok && w.disk == d && mine(w.original)
	})
}

// State implements block.Registry.
func (d *Local) State() block.RegistryState {
	if d.gone.Load() {
		return block.RegistryState{}
	}
	return block.RegistryState{Up: 1, Registered: 1}
}

// OnChange implements block.Registry.
func (d *Local) OnChange(f func()) { d.changed.Store(&f) }

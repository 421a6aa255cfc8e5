package part

import (
	"runtime"
	"sync/atomic"

	"ringo/storage/block"
)

// Whole is all of a disk for one user, who closes it without closing the disk. Requests
// go straight through.
type Whole struct {
	below  block.Settler
	inside atomic.Int32 // calls of Submit
	gone   atomic.Bool
}

// NewWhole wraps a disk that has no other user.
func NewWhole(d block.Settler) *Whole { return &Whole{below: d} }

// Info returns the underlying disk's Info.
func (w *Whole) Info() block.Info { return w.below.Info() }

// Submit hands the requests on.
func (w *Whole) Submit(queue int, batch []*block.Request) {
	w.inside.Add(1)
	defer w.inside.Add(-1)
	if !w.gone.Load() {
		w.below.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrGone, false)
	}
}

// Abort implements block.Disk.
func (w *Whole) Abort(mine func(*block.Request) bool) {
	w.below.Abort(mine)
}

// NextData implements block.Disk.
func (w *Whole) NextData(at uint64) (start, length uint64) { return w.below.NextData(at) }

// OnResize implements block.Disk.
func (w *Whole) OnResize(f func()) { w.below.OnResize(f) }

// Close waits for the requests under way.
func (w *Whole) Close() error {
	w.gone.Store(true)
	for w.inside.Load() != 0 {
		runtime.Gosched()
	}
	w.below.Settle()
	return nil
}

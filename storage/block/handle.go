package block

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
)

// Handle is one user's reference to a disk. It may be read-only, and closing it only releases the
// disk.
type Handle struct {
	backend  atomic.Pointer[backend]
	readOnly bool
	counts   [WriteZeroes + 1]struct{ requests, bytes atomic.Uint64 }
	watch    atomic.Pointer[Changes] // nil unless the disk is being copied
	timer    timer

	mu       sync.Mutex // protects the fields below, and serializes changes of backend
	closed   bool
	released chan struct{} // closed when the first Close has returned
	resized  func()
}

// backend is the disk behind a handle. release may be nil.
type backend struct {
	disk    Disk
	release func() error
}

// Backend returns the disk that gets the requests now.
func (h *Handle) Backend() Disk { return h.backend.Load().disk }

// Count holds the totals of one operation.
type Count struct{ Requests, Bytes uint64 }

// Count returns the totals that the user has submitted for an operation.
func (h *Handle) Count(o Op) Count {
	c := &h.counts[o]
	return Count{c.requests.Load(), c.bytes.Load()}
}

// NewHandle returns a handle of a disk. Close calls release once; it may be nil.
func NewHandle(d Disk, readOnly bool, release func() error) *Handle {
	h := &Handle{readOnly: readOnly}
	h.backend.Store(&backend{d, release})
	return h
}

// Interpose puts a layer between the handle and its disk, before the handle is used. Close closes
// the layer first.
func (h *Handle) Interpose(wrap func(Disk) Disk) {
	last := h.backend.Load()
	layer := wrap(last.disk)
	next := &backend{layer, layer.Close}
	if last.release != nil {
		next.release = func() error { return errors.Join(layer.Close(), last.release()) }
	}
	h.backend.Store(next)
}

// Replace gives the handle another disk while it is in use, unless it is closed. next gets a handle
// of the old disk, which it has to close or keep. Requests in flight stay with the old disk.
func (h *Handle) Replace(next func(old *Handle) Disk) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	last := h.backend.Load()
	old := NewHandle(last.disk, h.readOnly, last.release)
	old.OnResize(nil)
	d := next(old)
	h.backend.Store(&backend{d, d.Close})
	d.OnResize(h.resized)
	return true
}

// Resized tells the user that Replace has changed the size.
func (h *Handle) Resized() {
	h.mu.Lock()
	f := h.resized
	h.mu.Unlock()
	if f != nil {
		f()
	}
}

// Info returns the disk's Info, read-only if the handle is.
func (h *Handle) Info() Info {
	i := h.Backend().Info()
	i.ReadOnly = i.ReadOnly || h.readOnly
	return i
}

// Submit passes requests to the disk. A read-only handle fails all but reads and flushes.
func (h *Handle) Submit(queue int, batch []*Request) {
	h.count(batch)
	if h.timer.armed.Load() {
		batch = h.timer.wrap(batch)
	}
	if c := h.watch.Load(); c != nil {
		batch = c.track(batch)
	}
	if !h.readOnly || !slices.ContainsFunc(batch, (*Request).changes) {
		h.Backend().Submit(queue, batch)
		return
	}
	for i, r := range batch {
		if r.changes() {
			r.Finish(ErrReadOnly, false)
			continue
		}
		h.Backend().Submit(queue, batch[i:i+1])
	}
}

// count adds a batch to the totals, once for each run of one operation.
func (h *Handle) count(batch []*Request) {
	var run Count
	for i, r := range batch {
		run.Requests++
		run.Bytes += r.Length
		if i+1 < len(batch) && batch[i+1].Op == r.Op {
			continue
		}
		if r.Op <= WriteZeroes {
			h.counts[r.Op].requests.Add(run.Requests)
			h.counts[r.Op].bytes.Add(run.Bytes)
		}
		run = Count{}
	}
}

// changes reports whether a request alters the disk.
func (r *Request) changes() bool { return r.Op != Read && r.Op != Flush }

// Abort implements Disk.
func (h *Handle) Abort(mine func(*Request) bool) {
	h.Backend().Abort(func(r *Request) bool { return mine(original(r)) })
}

// NextData implements Disk.
func (h *Handle) NextData(at uint64) (start, length uint64) { return h.Backend().NextData(at) }

// OnResize implements Disk. The function stays in place when Replace changes the disk.
func (h *Handle) OnResize(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.resized = f
	h.Backend().OnResize(f)
}

// Close releases the disk.
func (h *Handle) Close() error {
	h.mu.Lock()
	first := !h.closed
	if first {
		h.closed, h.released = true, make(chan struct{})
	}
	h.mu.Unlock()
	if !first {
		<-h.released // a channel, since a release may wait for timers under testing/synctest
		return nil
	}
	defer close(h.released)
	if release := h.backend.Load().release; release != nil {
		return release()
	}
	return nil
}

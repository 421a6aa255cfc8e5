package block

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
)

// Handle is a disk as one of its users has it: perhaps only to read, and given back
// rather than closed.
type Handle struct {
	disk     Disk
	readOnly bool
	once     sync.Once
	giveBack func() error
	counts   [WriteZeroes + 1]struct{ requests, bytes atomic.Uint64 }
	watch    atomic.Pointer[Changes] // nil unless somebody copies the disk
}

// Count is how much of one kind a disk was asked to do.
type Count struct{ Requests, Bytes uint64 }

// Count tells how often the user asked for an operation.
func (h *Handle) Count(o Op) Count {
	c := &h.counts[o]
	return Count{c.requests.Load(), c.bytes.Load()}
}

// NewHandle makes a handle of a disk. Close calls giveBack, once, which may be nil.
func NewHandle(d Disk, readOnly bool, giveBack func() error) *Handle {
	return &Handle{disk: d, readOnly: readOnly, giveBack: giveBack}
}

// Interpose puts a layer between the handle and its disk, before the handle is used. Close closes
// the layer first.
func (h *Handle) Interpose(wrap func(Disk) Disk) {
	layer, giveBack := wrap(h.disk), h.giveBack
	h.disk, h.giveBack = layer, layer.Close
	if giveBack != nil {
		h.giveBack = func() error { return errors.Join(layer.Close(), giveBack()) }
	}
}

// Info is that of the disk, as its user may use it.
func (h *Handle) Info() Info {
	i := h.disk.Info()
	i.ReadOnly = i.ReadOnly || h.readOnly
	return i
}

// Submit hands over requests, but for those that would change a disk that is there
// to be read.
func (h *Handle) Submit(queue int, batch []*Request) {
	for _, r := range batch {
		if r.Op <= WriteZeroes {
			h.counts[r.Op].requests.Add(1)
			h.counts[r.Op].bytes.Add(r.Length)
		}
	}
	if c := h.watch.Load(); c != nil {
		batch = c.follow(batch)
	}
	if !h.readOnly || !slices.ContainsFunc(batch, (*Request).changes) {
		h.disk.Submit(queue, batch)
		return
	}
	for i, r := range batch {
		if r.changes() {
			r.Finish(ErrReadOnly, false)
			continue
		}
		h.disk.Submit(queue, batch[i:i+1])
	}
}

// changes tells whether a request alters the disk.
func (r *Request) changes() bool { return r.Op != Read && r.Op != Flush }

// Abort is that of the disk, if it has one.
func (h *Handle) Abort(mine func(*Request) bool) {
	if a, ok := h.disk.(Aborter); ok {
		a.Abort(func(r *Request) bool { return mine(original(r)) })
	}
}

// NextData implements Sparse.
func (h *Handle) NextData(at uint64) (start, length uint64) { return NextData(h.disk, at) }

// OnResize is that of the disk, if it can be resized.
func (h *Handle) OnResize(f func()) {
	if r, ok := h.disk.(Resizer); ok {
		r.OnResize(f)
	}
}

// Close gives the disk back.
func (h *Handle) Close() (err error) {
	h.once.Do(func() {
		if h.giveBack != nil {
			err = h.giveBack()
		}
	})
	return err
}

package block

import (
	"errors"
	"math/bits"
	"sync"
	"sync/atomic"
)

// dirtyGranularity is the number of bytes that one bit of Changes covers.
const dirtyGranularity = 64 << 10

// ErrResized says that a disk has another size than when Watch was called.
var ErrResized = errors.New("the disk has got another size")

// Changes is the dirty bitmap of a disk that is copied while it is in use.
type Changes struct {
	handle *Handle
	size   uint64
	words  []atomic.Uint64
}

// Watch starts dirty tracking. No request may be in flight, or its write is missed. Unwatch ends
// it.
func (h *Handle) Watch() *Changes {
	size := h.Info().Size
	c := &Changes{handle: h, size: size, words: make([]atomic.Uint64, (size/dirtyGranularity+64)/64)}
	h.watch.Store(c)
	return c
}

// Watched returns the dirty bitmap, or nil without dirty tracking.
func (h *Handle) Watched() *Changes { return h.watch.Load() }

// Unwatch ends dirty tracking. Requests in flight continue.
func (h *Handle) Unwatch() { h.watch.Store(nil) }

// Harvest calls f with each range that was dirtied since Watch or the last Harvest, in ascending
// order, and clears it. A range with a write in flight is reported again next time.
func (c *Changes) Harvest(f func(at, n uint64) error) error {
	if c.handle.Info().Size != c.size {
		return ErrResized
	}
	for i := range c.words {
		for word := c.words[i].Swap(0); word != 0; {
			from := bits.TrailingZeros64(word)
			n := bits.TrailingZeros64(^(word >> from))
			word &^= (1<<n - 1) << from
			at := uint64(i*64+from) * dirtyGranularity
			if err := f(at, min(uint64(n)*dirtyGranularity, c.size-at)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Changes) mark(at, n uint64) {
	if n == 0 || at >= c.size {
		return
	}
	for i := at / dirtyGranularity; i <= (min(at+n, c.size)-1)/dirtyGranularity; i++ {
		c.words[i/64].Or(1 << (i % 64))
	}
}

// trackedRequest wraps a request that changes a watched disk. The range is marked dirty on
// completion, so that a read after Harvest sees the write.
type trackedRequest struct {
	Request
	original *Request
	changes  *Changes
}

var trackedPool = sync.Pool{New: func() any { return new(trackedRequest) }}

// track wraps the requests that change the disk.
func (c *Changes) track(batch []*Request) []*Request {
	out := make([]*Request, len(batch))
	for i, r := range batch {
		out[i] = r
		if !r.changes() {
			continue
		}
		f := trackedPool.Get().(*trackedRequest)
		f.Request, f.original, f.changes = *r, r, c
		f.Layer, f.Done = nil, f
		out[i] = &f.Request
	}
	return out
}

// Complete implements Completer.
func (f *trackedRequest) Complete(r *Request, more bool) {
	of, err := f.original, r.Err
	f.changes.mark(r.Offset, r.Length)
	*f = trackedRequest{}
	trackedPool.Put(f)
	of.Finish(err, more)
}

// Guarded implements Guard.
func (f *trackedRequest) Guarded(do func()) { Guarded(f.original, do) }

// original returns the request that a trackedRequest or a timedRequest stands for. It returns any other request as it
// is.
func original(r *Request) *Request {
	if f, ok := r.Done.(*trackedRequest); ok {
		r = f.original
	}
	if f, ok := r.Done.(*timedRequest); ok {
		return f.original
	}
	return r
}

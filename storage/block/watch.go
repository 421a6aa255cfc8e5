package block

import (
	"errors"
	"math/bits"
	"sync"
	"sync/atomic"
)

// watchUnit is the piece of a disk that Changes has one bit for.
const watchUnit = 64 << 10

// ErrResized says that a disk has another size than when Watch was called.
var ErrResized = errors.New("the disk has got another size")

// Changes notes where a disk is written, for whoever copies it while it is in use.
type Changes struct {
	handle *Handle
	size   uint64
	words  []atomic.Uint64
}

// Watch begins to note changes, all of them: nothing is under way when it is called.
// Unwatch ends it.
func (h *Handle) Watch() *Changes {
	size := h.Info().Size
	c := &Changes{handle: h, size: size, words: make([]atomic.Uint64, (size/watchUnit+64)/64)}
	h.watch.Store(c)
	return c
}

// Unwatch ends the noting. What is under way goes on.
func (h *Handle) Unwatch() { h.watch.Store(nil) }

// Harvest calls f with each range that has changed since Watch or the last Harvest, in
// ascending order, and forgets it. What is being written then is there again next time.
func (c *Changes) Harvest(f func(at, n uint64) error) error {
	if c.handle.Info().Size != c.size {
		return ErrResized
	}
	for i := range c.words {
		for word := c.words[i].Swap(0); word != 0; {
			from := bits.TrailingZeros64(word)
			n := bits.TrailingZeros64(^(word >> from))
			word &^= (1<<n - 1) << from
			at := uint64(i*64+from) * watchUnit
			if err := f(at, min(uint64(n)*watchUnit, c.size-at)); err != nil {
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
	for i := at / watchUnit; i <= (min(at+n, c.size)-1)/watchUnit; i++ {
		c.words[i/64].Or(1 << (i % 64))
	}
}

// follower is a request that changes a watched disk. It is noted when it is done: then
// whoever reads the range gets what was written.
type follower struct {
	Request
	of      *Request
	changes *Changes
}

var followers = sync.Pool{New: func() any { return new(follower) }}

// follow puts followers in the place of requests that change the disk.
func (c *Changes) follow(batch []*Request) []*Request {
	out := make([]*Request, len(batch))
	for i, r := range batch {
		if out[i] = r; !r.changes() {
			continue
		}
		f := followers.Get().(*follower)
		f.Request, f.of, f.changes = *r, r, c
		f.Layer, f.Done = nil, f
		out[i] = &f.Request
	}
	return out
}

// Complete implements Completer.
func (f *follower) Complete(r *Request, more bool) {
	of, err := f.of, r.Err
	f.changes.mark(r.Offset, r.Length)
	*f = follower{}
	followers.Put(f)
	of.Finish(err, more)
}

// Guarded implements Guard.
func (f *follower) Guarded(do func()) { Guarded(f.of, do) }

// original is the request that a watched disk's user has made.
func original(r *Request) *Request {
	if f, ok := r.Done.(*follower); ok {
		return f.of
	}
	return r
}

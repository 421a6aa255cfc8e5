package output

import (
	"math/bits"
	"sync"

	"ringo/storage/block"
)

// request stands in for a guest's request at the backend.
type request struct {
	block.Request
	guest *block.Request
	disk  *Disk
	queue int
	index int     // in the disk's inFlight
	data  *[]byte // the copy of a write, or nil
	piece [1][]byte
}

func newRequest(d *Disk, queue int, guest *block.Request) *request {
	r := &request{guest: guest, disk: d, queue: queue}
	r.Request = block.Request{
		Op: guest.Op, Offset: guest.Offset, Length: guest.Length, Pieces: guest.Pieces, Unmap: guest.Unmap,
		FUA: guest.Op == block.Write || guest.Op == block.WriteZeroes, Done: r,
	}
	return r
}

// buffers[i] pools the buffers of 1<<i bytes for copies of writes.
var buffers [bits.UintSize]sync.Pool

// copyData copies a write's data out of guest memory, and returns the size of the buffer. The guest may change its
// memory before the write is released, and the disk must get what the checkpoint has.
func (r *request) copyData() int {
	if r.Op != block.Write || r.Length == 0 {
		return 0
	}
	class := bits.Len64(r.Length - 1)
	if r.data, _ = buffers[class].Get().(*[]byte); r.data == nil {
		r.data = new(make([]byte, 1<<class))
	}
	r.piece[0] = (*r.data)[:0]
	for _, p := range r.Pieces {
		r.piece[0] = append(r.piece[0], p...)
	}
	r.Pieces = r.piece[:]
	return len(*r.data)
}

// Complete implements block.Completer.
func (r *request) Complete(*block.Request, bool) {
	if r.data != nil {
		g, size := r.disk.gate, len(*r.data)
		buffers[bits.TrailingZeros(uint(size))].Put(r.data)
		g.mu.Lock()
		g.used.writes -= size
		if len(g.writes) > 0 && g.used.writes < maxWrites {
			g.demand()
		}
		g.mu.Unlock()
	}
	r.disk.complete(r)
}

// Guarded implements block.Guard.
func (r *request) Guarded(f func()) { block.Guarded(r.guest, f) }

// submit passes requests to their backends.
func submit(list []*request) {
	var batch []*block.Request
	for i, r := range list {
		batch = append(batch, &r.Request)
		if i+1 == len(list) || list[i+1].disk != r.disk || list[i+1].queue != r.queue {
			r.disk.Disk.Submit(r.queue, batch)
			batch = batch[:0]
		}
	}
}

// abort returns held requests to their devices without running them.
func abort(list []*request) {
	for _, r := range list {
		r.Err = block.ErrAborted
		r.Complete(&r.Request, false)
	}
}

// byGuest turns a filter on the guest's requests into a filter on the requests that stand in for them at the backend.
func byGuest(mine func(*block.Request) bool) func(*block.Request) bool {
	return func(r *block.Request) bool {
		if own, ok := r.Done.(*request); ok {
			r = own.guest
		}
		return mine(r)
	}
}

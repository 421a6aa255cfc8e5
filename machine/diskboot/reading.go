package diskboot

import (
	"context"
	"fmt"
	"sync"

	"ringo/storage/block"
)

// reading is a disk that is read by one goroutine until a context ends. It then gives back
// what is under way: a disk can take minutes to say that it is gone.
type reading struct {
	block.Disk
	ctx context.Context

	mu  sync.Mutex
	now *block.Request
}

func newReading(ctx context.Context, d block.Disk) *reading {
	r := &reading{Disk: d, ctx: ctx}
	context.AfterFunc(ctx, r.giveBack)
	return r
}

// giveBack ends the request under way.
func (r *reading) giveBack() {
	r.mu.Lock()
	now := r.now
	r.mu.Unlock()
	if now != nil {
		r.Disk.Abort(func(q *block.Request) bool { return q == now })
	}
}

// Submit implements block.Disk.
func (r *reading) Submit(queue int, batch []*block.Request) {
	for _, q := range batch {
		r.mu.Lock()
		r.now = q
		r.mu.Unlock()
		if r.ctx.Err() != nil {
			q.Finish(fmt.Errorf("%w: %w", block.ErrAborted, context.Cause(r.ctx)), false)
			continue
		}
		r.Disk.Submit(queue, []*block.Request{q})
		if r.ctx.Err() != nil { // the disk may not have had it yet when the context ended
			r.giveBack()
		}
	}
}

package blk

import (
	"errors"
	"math/rand/v2"

	"ringo/devices/diskerror"
	"ringo/devices/virtio"
	"ringo/storage/block"
	"ringo/storage/burst"
)

// sampleEvery is the average number of completions for each one that is timed.
const sampleEvery = 32

// timed completes a request and charges the time to the VM. The thread that submits is charged anyway.
func (q *queue) timed(r *request, more bool) {
	r.skip = 1 + rand.Uint32N(2*sampleEvery-1) // so that a guest cannot tell which one is next
	meter, own := q.model.meter, q.submitting.Load()
	start := meter.Now()
	q.Complete(&r.Request, more)
	if !own {
		meter.Charge(start, sampleEvery)
	}
}

// Guarded implements block.Guard.
func (q *queue) Guarded(f func()) {
	defer q.model.device.Guard()
	f()
}

// Complete is called by the disk.
func (q *queue) Complete(done *block.Request, more bool) {
	defer q.model.device.Guard()
	r := (*q.requests.Load())[done.Tag]
	if r.skip == 0 {
		q.timed(r, more)
		return
	}
	r.skip--
	r.unpin()
	r.model.policy.Completed(&r.Request)
	if r.held && r.Err == nil {
		r.held = false
		r.model.policy.Released()
	}
	if r.Err == nil && r.rest != 0 {
		r.chain.Progress += r.Length
		r.chain.Queue().Requeue(r.chain)
		return
	}
	if r.Err == nil {
		r.finish(statusOK, r.written(), more)
		return
	}
	r.fail(more)
}

// fail keeps a failed request for another try, or finishes it with its error.
func (r *request) fail(more bool) {
	if verdict := r.model.policy.Judge(r.Err); verdict != diskerror.Report {
		r.held = r.held || verdict == diskerror.Hold
		r.chain.Queue().Keep(r.chain)
		r.model.retry.Reset(diskerror.RetryEvery)
		return
	}
	r.held = false
	status := uint8(statusIOError)
	if errors.Is(r.Err, block.ErrUnsupported) {
		status = statusUnsupported
	}
	r.finish(status, 0, more)
}

// CompleteIn implements burst.Completer.
func (q *queue) CompleteIn(done *block.Request, b *burst.Burst) {
	if b != nil {
		b.Defer(q)
	}
	q.Complete(done, b != nil)
}

// Signal implements burst.Signaler.
func (q *queue) Signal() {
	defer q.model.device.Guard()
	if !q.submitting.Load() {
		defer q.model.meter.Charge(q.model.meter.Now(), 1)
	}
	q.model.device.Queue(q.index).PushBatch(nil)
}

// CompleteBatch implements block.BatchCompleter for the requests that have succeeded as a whole.
func (q *queue) CompleteBatch(batch []*block.Request) (n int) {
	defer q.model.device.Guard()
	if !q.submitting.Load() { // the thread that submits is charged anyway
		defer q.model.meter.Charge(q.model.meter.Now(), 1)
	}
	var chains [popMax]*virtio.Chain
	requests := *q.requests.Load()
	for i, done := range batch[:min(len(batch), popMax)] {
		if owner, _ := done.Done.(*queue); owner != q || done.Err != nil {
			break
		}
		r := requests[done.Tag]
		if r.rest != 0 || r.held {
			break
		}
		n = i + 1
		r.unpin()
		q.model.policy.Completed(done)
		r.chain.SetStatus(statusOK, uint32(r.written()+1))
		chains[i] = r.chain
	}
	if n != 0 {
		chains[0].Queue().PushBatch(chains[:n])
	}
	return n
}

func (r *request) unpin() {
	r.pins.Release()
	r.Pieces = nil
}

// written returns the bytes that a successful request has written into the chain.
func (r *request) written() uint64 {
	if r.Op == block.Read {
		return r.in - 1
	}
	return 0
}

// finish writes the status after the data, and pushes the chain.
func (r *request) finish(status uint8, written uint64, more bool) {
	r.chain.Queue().PushStatus(r.chain, status, uint32(written+1), more)
}

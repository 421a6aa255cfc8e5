package scsihost

import (
	"math/rand/v2"

	"ringo/devices/diskerror"
	"ringo/devices/diskio"
	"ringo/devices/scsi"
	"ringo/devices/virtio"
	"ringo/storage/block"
	"ringo/storage/burst"
)

// sampleEvery is the average number of completions for each one that is timed.
const sampleEvery = 32

// Guarded implements block.Guard.
func (q *queue) Guarded(f func()) {
	defer q.model.device.Guard()
	f()
}

// Complete is called by a disk, on any thread.
func (q *queue) Complete(done *block.Request, more bool) {
	defer q.model.device.Guard()
	r := q.requestAt(done.Tag)
	if r.skip > 0 {
		r.skip--
		q.complete(r, more)
		return
	}
	r.skip = 1 + rand.Int32N(2*sampleEvery-1) // so that a guest cannot tell which one is next
	if !q.submitting.Load() {                 // the thread that submits is charged anyway
		defer q.model.meter.Charge(q.model.meter.Now(), sampleEvery)
	}
	q.complete(r, more)
}

func (q *queue) complete(r *request, more bool) {
	c := r.chain
	r.unpin()
	if r.held && r.Err == nil {
		r.held = false
		r.backend.Released()
	}
	switch {
	case r.Err != nil:
		q.fail(r)
	case r.next != 0:
		c.Progress = r.next
		q.ring.Requeue(c)
	default:
		q.ring.Push(c, r.written, more)
	}
	r.flying.Add(-1)
}

// fail keeps a failed request for another try, or has a turn report its error. A disk's thread must not write the response,
// since that may fault memory in.
func (q *queue) fail(r *request) {
	if verdict := r.backend.Judge(r.Err); verdict != diskerror.Report {
		r.held = r.held || verdict == diskerror.Hold
		q.ring.Keep(r.chain)
		if !q.model.retryDue.Swap(true) {
			q.model.retry.Reset(diskerror.RetryEvery)
		}
		return
	}
	r.held = false
	r.chain.Progress = failedMark | uint64(scsi.SenseOf(diskio.FailureOf(r.Err), r.opcode))
	q.ring.Requeue(r.chain)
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
	q.ring.PushBatch(nil)
}

// CompleteBatch implements block.BatchCompleter for the requests that end their commands with success.
func (q *queue) CompleteBatch(batch []*block.Request) (n int) {
	defer q.model.device.Guard()
	if !q.submitting.Load() {
		defer q.model.meter.Charge(q.model.meter.Now(), 1)
	}
	var chains [popMax]*virtio.Chain
	var ended [popMax]*request
	requests := *q.requests.Load()
	for i, done := range batch[:min(len(batch), popMax)] {
		if owner, _ := done.Done.(*queue); owner != q || done.Err != nil {
			break
		}
		r := requests[done.Tag]
		if r.next != 0 || r.held {
			break
		}
		n = i + 1
		r.unpin()
		r.chain.SetWritten(r.written)
		chains[i], ended[i] = r.chain, r
	}
	if n != 0 {
		q.ring.PushBatch(chains[:n])
	}
	for _, r := range ended[:n] {
		r.flying.Add(-1)
	}
	return n
}

func (r *request) unpin() {
	r.pins.Release()
	r.Pieces = nil
}

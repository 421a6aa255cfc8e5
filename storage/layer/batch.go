package layer

import (
	"sync"

	"ringo/storage/block"
)

// Batch collects the parts of a batch of requests, for one disk below at a time.
type Batch struct {
	gate  *Gate
	queue int
	disk  block.Disk
	list  []*block.Request
}

var batches = sync.Pool{New: func() any { return new(Batch) }}

// Begin starts the work on requests that came by a queue.
func Begin(g *Gate, queue int) *Batch {
	b := batches.Get().(*Batch)
	b.gate, b.queue = g, queue
	return b
}

// Job begins the work on one request. Until it is dropped or has completed,
// the gate's Wait waits for it.
func (b *Batch) Job(r *block.Request) *Job {
	j := jobs.Get().(*Job)
	j.request, j.gate, j.epoch = r, b.gate, b.gate.enter()
	return j
}

// Add submits the job's parts with the batch. The caller must not use the job afterwards.
func (b *Batch) Add(j *Job) {
	if j.used == 0 {
		j.finish(nil)
		return
	}
	j.left.Store(int32(j.used))
	parts, disks := j.parts[:j.used], j.disks[:j.used]
	for i, p := range parts {
		// Once its last part is sent, the job may be another request's.
		d := disks[i]
		if d != b.disk {
			b.send()
			b.disk = d
		}
		b.list = append(b.list, p)
	}
}

// End submits the remaining parts and ends the batch.
func (b *Batch) End() {
	b.send()
	b.gate, b.disk = nil, nil
	batches.Put(b)
}

func (b *Batch) send() {
	if len(b.list) == 0 {
		return
	}
	b.disk.Submit(b.queue, b.list)
	clear(b.list)
	b.list = b.list[:0]
}

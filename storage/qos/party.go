package qos

import (
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// party is one user of a Device, with the requests of all its disks.
type party struct {
	device *Device
	name   string
	disks  int // under the device's lock

	mu          sync.Mutex
	first, last *job // that have parts left to submit, in order
	inFlight    uint64
	pumping     bool
	latency     time.Duration // moving average
	throttled   stopwatch     // runs while jobs wait
}

// job is a request of a Share. Its party's lock guards it.
type job struct {
	request *block.Request
	share   *Share
	queue   int
	next    *job

	sent       uint64 // bytes that parts were made of
	piece, off int    // the same place in the pieces
	covered    bool   // no more parts are made
	parts      int    // in flight
	err        error
}

// part is what the disk below gets of a job: all of it, unless it is large.
type part struct {
	block.Request
	job    *job
	cost   uint64
	start  time.Duration
	pieces [][]byte // kept for the next use
}

var (
	jobs  = sync.Pool{New: func() any { return new(job) }}
	parts = sync.Pool{New: func() any { return new(part) }}
)

func (p *party) push(j *job) {
	j.next = nil
	if p.first == nil {
		p.first = j
	} else {
		p.last.next = j
	}
	p.last = j
}

// measure returns the length and cost of a job's next part, and whether the window has room for it.
func (p *party) measure(j *job) (length, cost uint64, fits bool) {
	r, window := j.request, p.device.window.Load()
	length, cost = r.Length-j.sent, requestCost
	most := max(window/4&^(splitUnit-1), splitUnit)
	switch {
	case r.Op > block.Write:
		cost += min(length, splitUnit)
	case length > most:
		length = most - (r.Offset+j.sent)%splitUnit
		fallthrough
	default:
		cost += length
	}
	return length, cost, p.inFlight == 0 || p.inFlight+cost <= window
}

// fill adds to a batch the parts that may go now, as long as they are for one queue of one disk.
func (p *party) fill(batch []*block.Request, s *Share, queue int) []*block.Request {
	now := p.device.now()
	for j := p.first; j != nil && j.share == s && j.queue == queue; j = p.first {
		length, cost, fits := p.measure(j)
		if !fits {
			break
		}
		t := j.cut(length)
		t.cost, t.start = cost, now
		p.inFlight += cost
		batch = append(batch, &t.Request)
		if j.covered {
			p.first = j.next
		}
	}
	p.throttled.set(p.first != nil, now)
	return batch
}

// cut makes a part of the job's next bytes.
func (j *job) cut(length uint64) *part {
	r, t := j.request, parts.Get().(*part)
	t.job = j
	t.Request = block.Request{
		Op: r.Op, Offset: r.Offset + j.sent, Length: length, Pieces: r.Pieces, FUA: r.FUA, Unmap: r.Unmap, Priority: r.Priority, Done: t,
	}
	j.parts++
	j.sent += length
	j.covered = j.sent == r.Length
	if length == r.Length {
		return t
	}
	for length > 0 {
		rest := r.Pieces[j.piece][j.off:]
		n := int(min(uint64(len(rest)), length))
		t.pieces = append(t.pieces, rest[:n])
		length -= uint64(n)
		j.off += n
		if n == len(rest) {
			j.piece, j.off = j.piece+1, 0
		}
	}
	t.Pieces = t.pieces
	return t
}

// ready reports whether the first job can go on.
func (p *party) ready() bool {
	if p.first == nil {
		return false
	}
	_, _, fits := p.measure(p.first)
	return fits
}

// wake starts the pump if there is work for it.
func (p *party) wake() {
	if !p.pumping && p.ready() {
		p.pumping = true
		go p.pump()
	}
}

// pump submits what has waited, until the window is full.
func (p *party) pump() {
	b := batches.Get().(*batch)
	defer batches.Put(b)
	for {
		p.mu.Lock()
		if p.pumping = p.ready(); !p.pumping {
			p.mu.Unlock()
			return
		}
		s, queue := p.first.share, p.first.queue
		b.list = p.fill(b.list, s, queue)
		p.mu.Unlock()
		if len(b.list) > 0 {
			block.Guarded(b.list[0], func() { b.submit(s.Below, queue) })
			b.list = b.list[:0] // also after a panic
		}
	}
}

// Guarded implements block.Guard.
func (t *part) Guarded(f func()) { block.Guarded(t.job.request, f) }

// Complete implements block.Completer.
func (t *part) Complete(r *block.Request, _ bool) { t.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (t *part) CompleteIn(_ *block.Request, b *burst.Burst) {
	j, start, measured := t.job, t.start, t.Op <= block.Write
	p := j.share.party
	now := p.device.now()
	p.mu.Lock()
	p.inFlight -= t.cost
	j.parts--
	if j.err == nil {
		j.err = t.Err
	}
	if measured {
		p.latency += (now - start - p.latency) / 8
	}
	mean, over := p.latency, j.covered && j.parts == 0
	p.wake()
	p.mu.Unlock()
	clear(t.pieces)
	*t = part{pieces: t.pieces[:0]}
	parts.Put(t)
	if measured {
		p.device.observe(p, start, now, mean)
	}
	if over {
		j.finish(b)
	}
}

// finish completes the request of a job that nothing refers to any more.
func (j *job) finish(b *burst.Burst) {
	r, s, err := j.request, j.share, j.err
	defer s.jobs.Done()
	*j = job{}
	jobs.Put(j)
	b.Finish(r, err)
}

// batch is room for the parts of one call of Submit.
type batch struct{ list []*block.Request }

var batches = sync.Pool{New: func() any { return new(batch) }}

func (b *batch) submit(d block.Disk, queue int) {
	if len(b.list) > 0 {
		d.Submit(queue, b.list)
		clear(b.list)
		b.list = b.list[:0]
	}
}

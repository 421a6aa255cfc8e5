package mirror

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/clusterpool/checksum"
)

// job is a request that is not passed through.
type job struct {
	mirror *Mirror
	// Mirror.mu protects request, aborted, private and index. copying is held too while request is taken away, and
	// while a write reads its pieces.
	request *block.Request // nil once it is completed
	aborted bool
	private bool // a read that uses the mirror's own buffers, so no leg has its pieces
	index   int  // in Mirror.active
	copying sync.Mutex

	op             block.Op
	queue          int // of the legs
	priority, fua  bool
	offset, length uint64
	read           block.Request // as it is sent to a leg
	self           [1]*block.Request
	leg            *Leg      // that has the read
	lock           rangeLock // of a write
	piece          [1][]byte // of its chunk
	run            func()    // writeInTurn, kept since a go statement would allocate it each time

	sums *checksums // nil unless the job verifies or records checksums
	// Only a verified read uses the fields below.
	want     []checksum.Sum
	left     atomic.Int32 // how many of read and pageRead are in flight
	miss     checksum.Miss
	page     *checksum.Page // nil unless pageRead is in use
	pageRead block.Request
	pageSelf [1]*block.Request
}

var freeJobs = sync.Pool{New: func() any {
	j := new(job)
	j.self[0] = &j.read
	return j
}}

func (m *Mirror) begin(queue int, r *block.Request) {
	j := freeJobs.Get().(*job)
	j.mirror = m
	j.request = r
	j.op = r.Op
	j.offset = r.Offset
	j.length = r.Length
	j.queue = queue
	j.priority = r.Priority
	j.fua = r.FUA
	m.mu.Lock()
	j.index, m.active = len(m.active), append(m.active, j)
	m.mu.Unlock()
	switch {
	case m.legs.Load().current == 0:
		j.end(errNoLeg, nil)
	case r.Op == block.Flush:
		j.flush()
	case r.Length == 0:
		j.end(nil, nil)
	case r.Op != block.Read:
		start, end := wholeBlocks(r.Offset, r.Length) // whole blocks, since the mirror may get checksums while the write waits
		m.locks.add(&j.lock, start, end-start)
		if !j.writeAtOnce() {
			if j.run == nil {
				j.run = j.writeInTurn
			}
			go j.run()
		}
	default:
		j.read = *r
		j.read.Layer, j.read.Done = nil, j
		if m.comparable(r.Offset, r.Length) {
			go func() { j.end(j.readMetadata(), nil) }()
			return
		}
		j.leg = m.nearest(nil)
		plain := j.leg != nil && !m.isUnequal(r.Offset, r.Length) && m.bad.within(r.Offset, r.Length) == nil
		if c := m.checksums.Load(); c != nil {
			if data, metadata := m.needsVerifying(r.Offset, r.Length); data {
				j.sums = c
				j.beginVerified(queue, plain && !metadata)
				return
			}
		}
		if !plain {
			go func() { j.end(j.readSlowly(nil, nil), nil) }()
			return
		}
		j.leg.Data.Submit(queue, j.self[:])
	}
}

// take returns the request if it is not completed yet. The caller completes it.
func (j *job) take() *block.Request {
	j.copying.Lock()
	defer j.copying.Unlock()
	j.mirror.mu.Lock()
	defer j.mirror.mu.Unlock()
	r := j.request
	j.request = nil
	return r
}

// end completes the request, unless it was given back. The caller must not use the job afterwards.
func (j *job) end(err error, b *burst.Burst) {
	r, m := j.take(), j.mirror
	m.mu.Lock()
	n := len(m.active) - 1
	last := m.active[n]
	m.active[j.index], last.index = last, j.index
	m.active = slices.Delete(m.active, n, n+1)
	if n == 0 {
		m.drained.Broadcast()
	}
	m.mu.Unlock()
	if !j.aborted { // or Abort may still refer to it
		j.mirror = nil
		j.leg = nil
		j.read = block.Request{}
		j.lock = rangeLock{}
		j.piece[0], j.sums, j.private = nil, nil, false
		freeJobs.Put(j)
	}
	if r != nil {
		b.Finish(r, err)
	}
}

// giveBack completes an aborted write. A read has the request's pieces until its leg gives it back.
func (j *job) giveBack() {
	j.mirror.mu.Lock()
	lent := j.op == block.Read && !j.private
	j.mirror.mu.Unlock()
	if lent {
		return
	}
	if r := j.take(); r != nil {
		r.Finish(block.ErrAborted, false)
	}
}

// Complete implements block.Completer for the first attempt of a read.
func (j *job) Complete(r *block.Request, _ bool) { j.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (j *job) CompleteIn(r *block.Request, b *burst.Burst) {
	switch {
	case j.sums != nil:
		if j.left.Add(-1) == 0 {
			j.verify(b)
		}
	case r.Err == nil:
		j.end(nil, b)
	default:
		go func() { j.end(j.readSlowly(j.leg, r.Err), nil) }()
	}
}

// readSlowly reads regions that have to be equalized first, or tries the other legs after one has
// failed. A leg with a medium error gets the range rewritten.
func (j *job) readSlowly(failed *Leg, cause error) error {
	m := j.mirror
	var tried []*Leg
	if failed != nil {
		tried = append(tried, failed)
	} else if err := m.equalizeFor(j.offset, j.length); err != nil {
		return err
	}
	for err := cause; ; {
		m.mu.Lock()
		aborted := j.aborted
		m.mu.Unlock()
		l, none := m.source(j.offset, j.length, tried)
		switch {
		case aborted:
			return block.ErrAborted
		case l == nil && errors.Is(err, block.ErrAborted): // by Recall
			tried, err = nil, nil
			continue
		case l == nil:
			return cmp.Or(err, none)
		}
		again := j.read
		next := block.Do(l.Data, &again)
		if next == nil {
			break
		}
		tried, err = append(tried, l), readError(err, next)
	}
	if errors.Is(cause, block.ErrMedium) {
		m.repair(failed, j.offset, j.length, cause)
	}
	return nil
}

// readError chooses between the errors of two legs. A bad block says more than the error of a leg that
// was dropped meanwhile; a leg whose read was recalled is asked again.
func readError(first, next error) error {
	if errors.Is(first, block.ErrMedium) && !errors.Is(next, block.ErrAborted) {
		return first
	}
	return next
}

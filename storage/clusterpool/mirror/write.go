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
	"ringo/storage/layer"
)

// maxChunk is the most of a write that is copied at a time, and maxAtOnce the most that its submitter copies.
const maxChunk, maxAtOnce = 1 << 20, 64 << 10

// smallWrite is a write that has nothing to wait for, and so needs no goroutine unless a leg fails.
type smallWrite struct {
	job    *job
	buffer *layer.Buffer
	piece  [1][]byte
	legs   legWrites
}

var smallWrites = sync.Pool{New: func() any { return new(smallWrite) }}

// writeAtOnce sends the job as a smallWrite, if it is one.
func (j *job) writeAtOnce() bool {
	m := j.mirror
	if j.op != block.Write || j.length > maxAtOnce || j.lock.granted != nil || m.bad.within(j.offset, j.length) != nil {
		return false
	}
	if j.sums = m.checksums.Load(); j.sums != nil && (!j.isAligned() || j.sums.Full()) ||
		!m.bitmap.set(m.regions(j.offset, j.length)) || !m.buffers.tryTake(j.length) {
		return false
	}
	w := smallWrites.Get().(*smallWrite)
	w.job, w.buffer = j, layer.NewBuffer(j.length)
	if w.piece[0] = w.buffer.Bytes; !j.copy(w.piece[0], 0) {
		w.end(block.ErrAborted, nil)
		return true
	}
	w.legs.done, w.legs.queue = w, j.queue
	w.legs.send(m.legs.Load().all, block.Request{Op: block.Write, Offset: j.offset, Length: j.length, Pieces: w.piece[:], Priority: j.priority}, dataOf, nil)
	return true
}

// legsAnswered implements legWaiter.
func (w *smallWrite) legsAnswered(b *burst.Burst) {
	if w.legs.succeeded() {
		w.end(nil, b)
		return
	}
	go func() {
		j := w.job
		w.end(j.wrote(j.offset, j.length, j.mirror.settle(&w.legs)), nil)
	}()
}

func (w *smallWrite) end(err error, b *burst.Burst) {
	j := w.job
	if j.sums != nil && err == nil {
		j.sums.record(j.offset, w.buffer.Bytes)
	}
	w.buffer.Free()
	*w = smallWrite{}
	smallWrites.Put(w)
	j.mirror.buffers.give(j.length)
	j.endWrite(err, b)
}

func (j *job) endWrite(err error, b *burst.Burst) {
	j.mirror.locks.unlock(&j.lock)
	j.end(err, b)
}

func (j *job) writeInTurn() {
	j.lock.wait()
	j.endWrite(j.write(), nil)
}

// write carries out a write or a discard, whose range is locked.
func (j *job) write() error {
	m := j.mirror
	if j.op == block.Discard { // the content is undefined afterwards, so legs may differ
		if err := m.writeAll(block.Request{Op: block.Discard, Offset: j.offset, Length: j.length}, dataOf, nil); err != nil {
			return err
		}
		return m.rewritten(j.offset, j.length)
	}
	if err := m.bitmap.mark(m.regions(j.offset, j.length)); err != nil {
		return err
	}
	start, end := j.offset, j.offset+j.length
	if j.sums = m.checksums.Load(); j.sums != nil {
		start, end = wholeBlocks(j.offset, j.length)
	}
	for at := start; at < end; at += maxChunk {
		if err := j.writeChunk(at, min(end-at, maxChunk)); err != nil {
			return err
		}
	}
	return m.rewritten(start, end-start)
}

func (j *job) writeChunk(offset, n uint64) error {
	m := j.mirror
	if j.sums != nil {
		if err := m.makeRoom(j.sums); err != nil {
			return err
		}
	}
	m.buffers.take(n)
	defer m.buffers.give(n)
	b := layer.NewBuffer(n)
	defer b.Free()
	from, to := max(offset, j.offset)-offset, min(offset+n, j.offset+j.length)-offset
	if err := j.readEdges(b.Bytes, offset, from, to); err != nil {
		return err
	}
	if !j.copy(b.Bytes[from:to], offset+from-j.offset) {
		return block.ErrAborted
	}
	j.piece[0] = b.Bytes
	err := m.writeAll(block.Request{Op: block.Write, Offset: offset, Length: n, Pieces: j.piece[:], Priority: j.priority}, dataOf, nil)
	if j.sums != nil && err == nil {
		j.sums.record(offset, b.Bytes)
	}
	return j.wrote(offset, n, err)
}

// readEdges completes the first and the last block of a chunk with their old content, so that their checksums can be
// computed. The write covers the bytes of the chunk between from and to.
func (j *job) readEdges(chunk []byte, offset, from, to uint64) error {
	last := uint64(len(chunk)) - checksum.Block
	if from > 0 {
		if err := j.mirror.readSound(j.sums, chunk[:checksum.Block], offset, false); err != nil || last == 0 {
			return err
		}
	}
	if to < uint64(len(chunk)) {
		return j.mirror.readSound(j.sums, chunk[last:], offset+last, false)
	}
	return nil
}

// wrote passes on the result of a chunk. After an error the legs may differ, from each other and from the checksums.
func (j *job) wrote(offset, n uint64, err error) error {
	m := j.mirror
	if err != nil && (len(m.legs.Load().all) > 1 || j.sums != nil) {
		for first, end := m.regions(offset, n); first < end; first++ {
			m.unequal.add(first)
		}
	}
	return err
}

// copy takes data from the request, unless that was given back. The guest may change it meanwhile.
func (j *job) copy(to []byte, from uint64) bool {
	j.copying.Lock()
	defer j.copying.Unlock()
	if j.request == nil {
		return false
	}
	var few [4][]byte
	for _, p := range layer.Slice(few[:0], j.request.Pieces, from, uint64(len(to))) {
		to = to[copy(to, p):]
	}
	return true
}

// legWrites is a write or a discard on its way to the legs.
type legWrites struct {
	legs     []*Leg
	queue    int
	requests []legRequest  // for each
	usual    [2]legRequest // the memory of requests, unless there are more legs
	left     atomic.Int32
	done     legWaiter
}

type legRequest struct {
	block.Request
	self [1]*block.Request
}

// legWaiter is told when all legs have answered. It must not block.
type legWaiter interface{ legsAnswered(*burst.Burst) }

// send submits a request to legs, except one that has the data already.
func (w *legWrites) send(legs []*Leg, r block.Request, disk func(*Leg) block.Disk, except *Leg) {
	w.legs, w.requests = legs, slices.Grow(w.usual[:0], len(legs))[:len(legs)]
	r.FUA, r.Done = r.Op == block.Write, w
	w.left.Store(1)
	for i, l := range legs {
		own := &w.requests[i]
		if l != except {
			own.Request, own.self[0] = r, &own.Request
			w.left.Add(1)
			disk(l).Submit(w.queue, own.self[:])
		}
	}
	w.Complete(nil, false)
}

// Complete implements block.Completer.
func (w *legWrites) Complete(r *block.Request, _ bool) { w.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (w *legWrites) CompleteIn(_ *block.Request, b *burst.Burst) {
	if w.left.Add(-1) == 0 {
		w.done.legsAnswered(b)
	}
}

func (w *legWrites) succeeded() bool {
	for i := range w.requests {
		if w.requests[i].Err != nil {
			return false
		}
	}
	return len(w.legs) > 0
}

// settle gives the result of a write. Unless it has failed on all legs, those on which it has are
// dropped: a leg that was being resynced at first may be the only current one by then.
func (m *Mirror) settle(w *legWrites) error {
	errs := make([]error, len(w.legs))
	for i := range errs {
		errs[i] = w.requests[i].Err
	}
	if !slices.Contains(errs, nil) {
		return cmp.Or(errors.Join(errs...), errNoLeg)
	}
	for i, err := range errs {
		if err != nil {
			if err := m.c.Drop(w.legs[i], err); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeAll sends a request to the attached legs, except one, and waits for the result.
func (m *Mirror) writeAll(r block.Request, disk func(*Leg) block.Disk, except *Leg) error {
	w := awaitedWrites.Get().(*awaitedWrite)
	w.legs.done, w.legs.queue = w, m.firstQueue()
	w.legs.send(m.legs.Load().all, r, disk, except)
	w.wait()
	var err error
	if !w.legs.succeeded() {
		err = m.settle(&w.legs)
	}
	w.legs = legWrites{}
	awaitedWrites.Put(w)
	return err
}

// awaitedWrite is the state of one writeAll.
type awaitedWrite struct {
	legs legWrites

	mu       sync.Mutex // protects answered
	wake     sync.Cond
	answered bool
}

var awaitedWrites = sync.Pool{New: func() any {
	w := new(awaitedWrite)
	w.wake.L = &w.mu
	return w
}}

// legsAnswered implements legWaiter.
func (w *awaitedWrite) legsAnswered(*burst.Burst) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = true
	w.wake.Signal()
}

func (w *awaitedWrite) wait() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.answered {
		w.wake.Wait()
	}
	w.answered = false
}

func dataOf(l *Leg) block.Disk   { return l.Data }
func bitmapOf(l *Leg) block.Disk { return l.Bitmap }

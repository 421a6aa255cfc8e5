package mirror

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// maxChunk is the most of a write that is copied at a time, and maxAtOnce the most that its submitter copies.
const maxChunk, maxAtOnce = 1 << 20, 64 << 10

// writeAtOnce sends a small write that has nothing to wait for, and so needs no goroutine unless a leg fails.
func (j *job) writeAtOnce() bool {
	m := j.mirror
	if j.op != block.Write || j.length > maxAtOnce || j.lock.granted != nil ||
		!m.bitmap.set(m.regions(j.offset, j.length)) || !m.buffers.tryTake(j.length) {
		return false
	}
	b := layer.NewBuffer(j.length)
	end := func(err error) {
		b.Free()
		m.buffers.give(j.length)
		j.endWrite(err)
	}
	if !j.copy(b.Bytes, 0) {
		end(block.ErrAborted)
		return true
	}
	m.fanOut(j.chunk(0, b), dataOf, nil, func(w *legWrites) {
		if w.succeeded() {
			end(nil)
			return
		}
		go func() { end(j.wrote(0, j.length, m.settle(w))) }()
	})
	return true
}

func (j *job) endWrite(err error) {
	j.mirror.locks.unlock(j.lock)
	j.end(err)
}

// write carries out a write or a discard, whose range is locked.
func (j *job) write() error {
	m := j.mirror
	if j.op == block.Discard { // the content is undefined afterwards, so legs may differ
		return m.writeAll(block.Request{Op: block.Discard, Offset: j.offset, Length: j.length}, dataOf, nil)
	}
	if err := m.bitmap.mark(m.regions(j.offset, j.length)); err != nil {
		return err
	}
	for done := uint64(0); done < j.length; done += maxChunk {
		if err := j.writeChunk(done, min(j.length-done, maxChunk)); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) writeChunk(from, n uint64) error {
	m := j.mirror
	m.buffers.take(n)
	defer m.buffers.give(n)
	b := layer.NewBuffer(n)
	defer b.Free()
	if !j.copy(b.Bytes, from) {
		return block.ErrAborted
	}
	return j.wrote(from, n, m.writeAll(j.chunk(from, b), dataOf, nil))
}

func (j *job) chunk(from uint64, b *layer.Buffer) block.Request {
	return block.Request{Op: block.Write, Offset: j.offset + from, Length: uint64(len(b.Bytes)), Pieces: [][]byte{b.Bytes}}
}

// wrote passes on the result of a chunk. After an error the legs may differ.
func (j *job) wrote(from, n uint64, err error) error {
	m := j.mirror
	if err != nil && len(m.legs.Load().all) > 1 {
		for first, end := m.regions(j.offset+from, n); first < end; first++ {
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
	requests []block.Request // for each
	list     []*block.Request
	left     atomic.Int32
	done     func(*legWrites)
}

// fanOut sends a request to the attached legs, except one that has the data already. done must not block.
func (m *Mirror) fanOut(r block.Request, disk func(*Leg) block.Disk, except *Leg, done func(*legWrites)) {
	legs := m.legs.Load().all
	w := &legWrites{legs: legs, requests: make([]block.Request, len(legs)), list: make([]*block.Request, len(legs)), done: done}
	r.FUA, r.Done = r.Op == block.Write, w
	w.left.Store(1)
	for i, l := range legs {
		if l != except {
			w.requests[i], w.list[i] = r, &w.requests[i]
			w.left.Add(1)
			disk(l).Submit(0, w.list[i:i+1:i+1])
		}
	}
	w.Complete(nil, false)
}

// Complete implements block.Completer.
func (w *legWrites) Complete(*block.Request, bool) {
	if w.left.Add(-1) == 0 {
		w.done(w)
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

// writeAll is fanOut, and waits for the result.
func (m *Mirror) writeAll(r block.Request, disk func(*Leg) block.Disk, except *Leg) error {
	done := make(chan *legWrites, 1)
	m.fanOut(r, disk, except, func(w *legWrites) { done <- w })
	return m.settle(<-done)
}

func dataOf(l *Leg) block.Disk   { return l.Data }
func bitmapOf(l *Leg) block.Disk { return l.Bitmap }

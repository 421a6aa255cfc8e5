package mirror

import (
	"sync"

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
	if j.sums = m.checksums.Load(); j.sums != nil && (!j.isAligned() || j.sums.table.Full()) ||
		!m.bitmap.set(m.regions(j.offset, j.length)) || !m.buffers.tryTake(j.length) {
		return false
	}
	w := smallWrites.Get().(*smallWrite)
	w.job, w.buffer = j, layer.NewBuffer(j.length)
	if w.piece[0] = w.buffer.Bytes; !j.copy(w.piece[0], 0) {
		w.end(block.ErrAborted, nil)
		return true
	}
	w.legs.done, w.legs.queue, w.legs.buffer = w, j.queue, w.buffer
	w.legs.send(m, m.legs.Load().all, j.writeOf(j.offset, w.piece[:]), dataOf, nil)
	return true
}

// writeOf returns the request that writes one piece of the job.
func (j *job) writeOf(offset uint64, piece [][]byte) block.Request {
	return block.Request{Op: block.Write, Offset: offset, Length: uint64(len(piece[0])), Pieces: piece, FUA: j.fua, Priority: j.priority}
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
	err := m.writeLent(j.writeOf(offset, j.piece[:]), dataOf, nil, b)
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

// wrote passes on the result of a chunk. After an error the legs may differ in its blocks, from each other and from the
// checksums.
func (j *job) wrote(offset, n uint64, err error) error {
	m := j.mirror
	if err != nil && (len(m.legs.Load().all) > 1 || j.sums != nil) {
		m.unequal.add(offset, n)
		// Nobody keeps a failed write, so a leg could still lose what has landed, after that has got a checksum. If
		// the flush fails too, these blocks may be unreadable until they are written again.
		_ = m.Flush()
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

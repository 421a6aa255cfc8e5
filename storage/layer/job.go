package layer

import (
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// maxKeptParts is how many parts a Job holds on to when it is free.
const maxKeptParts = 64

// Job is a request and its parts. Its owner maps the bytes of the request in order, then adds it to
// a Batch or drops it.
type Job struct {
	request *block.Request
	done    uint64 // bytes that were dealt with
	piece   int    // the piece of the request that the next byte is in
	off     int    // and where in it

	parts []*block.Request // the first used of them are in use
	disks []block.Disk
	used  int

	left   atomic.Int32
	failed atomic.Pointer[error]
	gate   *Gate
	epoch  uint32
}

var jobs = sync.Pool{New: func() any { return new(Job) }}

// Guarded implements block.Guard.
func (j *Job) Guarded(f func()) { block.Guarded(j.request, f) }

// Lend implements Lender. The parts lie in the memory of the request.
func (j *Job) Lend() *Buffer { return borrow(j.request) }

// To sends the next n bytes to disk d at off.
func (j *Job) To(d block.Disk, off, n uint64) {
	p := j.last()
	if p == nil || j.disks[j.used-1] != d || p.Offset+p.Length != off {
		p = j.next(d)
		p.Offset = off
	}
	p.Length += n
	j.walk(n, p)
}

// Zeroes makes the next n bytes zeroes, which only a read wants.
func (j *Job) Zeroes(n uint64) { j.walk(n, nil) }

// Copy copies data into the next bytes of the request, which must be a read.
func (j *Job) Copy(data []byte) {
	for len(data) > 0 && j.piece < len(j.request.Pieces) {
		rest := j.request.Pieces[j.piece][j.off:]
		n := copy(rest, data)
		j.step(n, len(rest))
		data = data[n:]
	}
}

// Done returns how many bytes are mapped.
func (j *Job) Done() uint64 { return j.done }

// Drop forgets the job. Nothing has happened to the request.
func (j *Job) Drop() {
	gate, epoch := j.gate, j.epoch
	j.free()
	gate.leave(epoch)
}

func (j *Job) last() *block.Request {
	if j.used == 0 {
		return nil
	}
	return j.parts[j.used-1]
}

// next takes a request that was used before, or makes one.
func (j *Job) next(d block.Disk) *block.Request {
	if j.used == len(j.parts) {
		j.parts, j.disks = append(j.parts, new(block.Request)), append(j.disks, nil)
	}
	p := j.parts[j.used]
	r := j.request
	*p = block.Request{Op: r.Op, FUA: r.FUA, Unmap: r.Unmap, Priority: r.Priority, Pieces: p.Pieces[:0], Done: j}
	j.disks[j.used] = d
	j.used++
	return p
}

// walk goes n bytes on in the request's pieces and gives them to p, or clears
// them if there is none. A request without pieces only counts them.
func (j *Job) walk(n uint64, p *block.Request) {
	for n > 0 && j.piece < len(j.request.Pieces) {
		rest := j.request.Pieces[j.piece][j.off:]
		now := rest[:min(uint64(len(rest)), n)]
		j.step(len(now), len(rest))
		n -= uint64(len(now))
		switch {
		case len(now) == 0:
		case p != nil:
			p.Pieces = append(p.Pieces, now)
		default:
			clear(now)
		}
	}
	j.done += n
}

// step goes n bytes on in a piece that has rest of them left.
func (j *Job) step(n, rest int) {
	j.done += uint64(n)
	j.off += n
	if n == rest {
		j.piece, j.off = j.piece+1, 0
	}
}

// Complete implements block.Completer. It never passes more on: the next completion may be a part of
// an unfinished request.
func (j *Job) Complete(r *block.Request, _ bool) { j.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer. The last part completes the request.
func (j *Job) CompleteIn(r *block.Request, b *burst.Burst) {
	if r.Err != nil {
		err := r.Err
		j.failed.CompareAndSwap(nil, &err)
	}
	if j.left.Add(-1) == 0 {
		j.finish(b)
	}
}

// finish is the end. The job is free before the request is, whose owner may
// submit it again at once.
func (j *Job) finish(b *burst.Burst) {
	request, gate, epoch := j.request, j.gate, j.epoch
	var err error
	if failed := j.failed.Load(); failed != nil {
		err = *failed
	}
	j.free()
	gate.leave(epoch)
	b.Finish(request, err)
}

// free clears the job and keeps it for reuse.
func (j *Job) free() {
	for i, p := range j.parts[:j.used] {
		clear(p.Pieces)
		j.disks[i] = nil
	}
	if len(j.parts) > maxKeptParts {
		return
	}
	j.request = nil
	j.gate = nil
	j.done = 0
	j.piece = 0
	j.off = 0
	j.used = 0
	j.failed.Store(nil)
	jobs.Put(j)
}

package lun

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/layer"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/share"
)

// maxDelays is how many times the server may delay a part before the request fails back to its sender.
const maxDelays = 100

// zeroes is the data of WriteZeroes. DEALLOCATE would be cheaper, but nothing says that a COMMIT makes it stable.
var zeroes [64 << 10]byte

// A part carries out one range of a request. It needs a second compound only if the server transfers less than asked.
type part struct {
	compound nfs4.Compound
	task     *task
	from, to uint64   // what is left to do, in bytes from the request's start
	pieces   [][]byte // of that range
	delays   int
	effect   bool // the server has carried out a compound
}

var parts = sync.Pool{New: func() any { return new(part) }}

func (p *part) begin(from, to uint64) {
	p.from, p.to, p.delays = from, to, 0
	p.send()
}

func (p *part) free() {
	clear(p.pieces)
	p.task, p.effect = nil, false
	parts.Put(p)
}

// send submits the compound for what is left.
func (p *part) send() {
	t, c := p.task, &p.compound
	q, session := t.request, t.link.Session
	if t.writer != nil {
		session = t.writer.Session
	}
	session.Begin(c)
	c.Handler, c.Urgent = p, q.Priority
	c.PutFH(t.link.data)
	offset, n := q.Offset+p.from, p.to-p.from
	switch q.Op {
	case block.Read:
		p.pieces = layer.Slice(p.pieces[:0], q.Pieces, p.from, n)
		c.Read(offset, int(n))
	case block.Write:
		p.pieces = layer.Slice(p.pieces[:0], q.Pieces, p.from, n)
		c.Write(offset, p.pieces, int(n), q.FUA)
	case block.WriteZeroes:
		p.pieces = p.pieces[:0]
		for left := n; left > 0; left -= min(left, uint64(len(zeroes))) {
			p.pieces = append(p.pieces, zeroes[:min(left, uint64(len(zeroes)))])
		}
		c.Write(offset, p.pieces, int(n), q.FUA)
	case block.Flush:
		c.Commit() // even if this node has written nothing, since the server's cache has the writes of other nodes
	default:
		c.Deallocate(offset, n)
	}
	session.Submit(c)
}

// Answered implements rpc.Handler.
func (p *part) Answered(r *rpc.Record) error {
	t := p.task
	n, verifier, err := p.decode(r)
	if err != nil {
		return err
	}
	p.effect = true
	op := t.request.Op
	lost := op != block.Read && op != block.Discard && !t.writer.cache.intact(verifier, t.epoch)
	if lost && op == block.Flush {
		p.failFlush()
	} else {
		p.advance(n, r.Burst())
	}
	return nil
}

// advance goes on after a compound that has dealt with n bytes.
func (p *part) advance(n uint64, b *burst.Burst) {
	t := p.task
	p.from += n
	switch {
	case p.from == p.to:
		t.partEnded(p, nil, b)
	case n == 0:
		t.partEnded(p, fmt.Errorf("%w: the server moves no data at byte %d; has the file shrunk?", block.ErrMedium, t.request.Offset+p.from), b)
	default:
		p.send()
	}
}

// decode reads the results of a compound. n is how many bytes it has dealt with. Only writes and flushes have a
// verifier.
func (p *part) decode(r *rpc.Record) (n, verifier uint64, err error) {
	q, asked := p.task.request, p.to-p.from
	switch q.Op {
	case block.Read:
		got, err := p.receive(r)
		return uint64(got), 0, err
	case block.Write, block.WriteZeroes:
		w, err := nfs4.WriteResult(r, int(asked))
		if err == nil && q.FUA && !w.Stable {
			err = errors.New("the server has not made a write stable")
		}
		return uint64(w.Count), w.Verifier, err
	case block.Flush:
		verifier, err = nfs4.CommitResult(r)
	}
	return asked, verifier, err
}

// receive copies the data of a read from the connection to the request.
func (p *part) receive(r *rpc.Record) (int, error) {
	n, _, err := nfs4.ReadResult(r, int(p.to-p.from))
	if err != nil {
		return 0, err
	}
	left := n
	for _, piece := range p.pieces {
		for piece = piece[:min(len(piece), left)]; len(piece) > 0; {
			data, err := r.Take(len(piece))
			if err != nil {
				return 0, err
			} else if len(data) == 0 {
				return 0, io.ErrUnexpectedEOF
			}
			piece, left = piece[copy(piece, data):], left-len(data)
		}
	}
	return n, nil
}

// Failed implements rpc.Handler.
func (p *part) Failed(err error) {
	t, status := p.task, proto.StatusOf(err)
	switch {
	case errors.Is(err, rpc.ErrUnanswered):
		if t.writer != nil {
			t.registry.unanswered.Store(true)
		}
		err = fmt.Errorf("%w: %v", block.ErrUnanswered, t.link.Conn.Err())
	case errors.Is(err, rpc.ErrNotSent):
		err = fmt.Errorf("%w: %v", block.ErrNotSent, err)
	case status == proto.ErrDelay && p.delays < maxDelays:
		p.delays++
		time.AfterFunc(lastPause, p.send)
		return
	case status.SessionLost() && t.writer != nil:
		t.registry.fenced(t.writer)
		err = block.ErrFenced
	case t.request.Op == block.Discard && (errors.Is(err, errors.ErrUnsupported) || errors.Is(err, share.ErrNoSpace)):
		t.link.keepsBlocks.Store(errors.Is(err, errors.ErrUnsupported))
		err = nil
	case errors.Is(err, share.ErrNoSpace):
		err = fmt.Errorf("%w: %v", block.ErrNoSpace, err)
	case status == proto.ErrIO:
		err = fmt.Errorf("%w: %v", block.ErrMedium, err)
	default:
		// No other status says anything about the server's disks. A NAS withdraws its exports before it stops, and each
		// kind reports that in its own way. The next connection waits until they are back.
		t.noteOutage(err)
		err = fmt.Errorf("%w: %v", block.ErrNotSent, err)
	}
	t.partEnded(p, err, nil)
}

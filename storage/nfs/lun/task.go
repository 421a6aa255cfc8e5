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

// maxDelays is how many times the server may delay a request before the request fails back to its sender.
const maxDelays = 100

// zeroes is the data of WriteZeroes. DEALLOCATE would be cheaper, but nothing says that it is stable.
var zeroes [64 << 10]byte

// A task carries out one request. A long request takes several compounds, one after the other.
type task struct {
	compound nfs4.Compound
	registry *Registry
	link     *link
	writer   *writer // nil for a read
	request  *block.Request
	delays   int
	done     uint64   // bytes that are transferred
	asked    uint64   // bytes of the compound in flight
	pieces   [][]byte // of that compound
}

var tasks = sync.Pool{New: func() any { return new(task) }}

// Submit implements block.Disk.
func (r *Registry) Submit(_ int, batch []*block.Request) {
	l := r.link.Load()
	info, w := l.info.Load(), l.registered()
	for _, q := range batch {
		switch err := info.Check(q); {
		case r.closed.Load():
			q.Finish(block.ErrGone, false)
		case err != nil:
			q.Finish(err, false)
		case q.Op != block.Read && w == nil:
			q.Finish(block.ErrNotSent, false)
		case q.Op == block.Flush || q.Length == 0 || q.Op == block.Discard && (!info.Discard || l.keepsBlocks.Load()):
			q.Finish(nil, false)
		default:
			r.start(l, w, q)
		}
	}
}

func (r *Registry) start(l *link, w *writer, q *block.Request) {
	t := tasks.Get().(*task)
	t.registry, t.link, t.request = r, l, q
	if q.Op != block.Read {
		t.writer = w
	}
	l.flying.Add(1)
	t.send()
}

// send submits the compound for the next part.
func (t *task) send() {
	c, q, session := &t.compound, t.request, t.link.Session
	if t.writer != nil {
		session = t.writer.Session
	}
	session.Begin(c)
	c.Handler, c.Urgent = t, q.Priority
	c.PutFH(t.link.data)
	offset := q.Offset + t.done
	t.asked = min(q.Length-t.done, t.link.transfer)
	switch q.Op {
	case block.Read:
		t.pieces = layer.Slice(t.pieces[:0], q.Pieces, t.done, t.asked)
		c.Read(offset, int(t.asked))
	case block.Write:
		t.pieces = layer.Slice(t.pieces[:0], q.Pieces, t.done, t.asked)
		c.Write(offset, t.pieces, int(t.asked))
	case block.WriteZeroes:
		t.pieces = t.pieces[:0]
		for left := t.asked; left > 0; left -= min(left, uint64(len(zeroes))) {
			t.pieces = append(t.pieces, zeroes[:min(left, uint64(len(zeroes)))])
		}
		c.Write(offset, t.pieces, int(t.asked))
	default:
		t.asked = q.Length
		c.Deallocate(offset, q.Length)
	}
	session.Submit(c)
}

// Answered implements rpc.Handler.
func (t *task) Answered(r *rpc.Record) (err error) {
	n := int(t.asked)
	switch t.request.Op {
	case block.Read:
		n, err = t.receive(r)
	case block.Write, block.WriteZeroes:
		var w proto.Written
		if w, err = nfs4.WriteResult(r, n); err == nil && !w.Stable {
			err = errors.New("the server has not made a write stable")
		}
		n = w.Count
	}
	switch {
	case err != nil:
		return err
	case n == 0:
		t.finish(fmt.Errorf("%w: the server moves no data at byte %d; has the file shrunk?", block.ErrMedium, t.request.Offset+t.done), r.Burst())
	case t.done+uint64(n) == t.request.Length:
		t.finish(nil, r.Burst())
	default:
		t.done += uint64(n)
		t.send()
	}
	return nil
}

// receive copies the data of a read from the connection to the request.
func (t *task) receive(r *rpc.Record) (int, error) {
	n, _, err := nfs4.ReadResult(r, int(t.asked))
	if err != nil {
		return 0, err
	}
	left := n
	for _, piece := range t.pieces {
		for piece = piece[:min(len(piece), left)]; len(piece) > 0; {
			p, err := r.Take(len(piece))
			if err != nil {
				return 0, err
			} else if len(p) == 0 {
				return 0, io.ErrUnexpectedEOF
			}
			piece, left = piece[copy(piece, p):], left-len(p)
		}
	}
	return n, nil
}

// Failed implements rpc.Handler.
func (t *task) Failed(err error) {
	status := proto.StatusOf(err)
	switch {
	case errors.Is(err, rpc.ErrUnanswered):
		err = fmt.Errorf("%w: %v", block.ErrUnanswered, t.link.Conn.Err())
	case errors.Is(err, rpc.ErrNotSent):
		err = t.notSent(err)
	case status == proto.ErrDelay && t.delays < maxDelays:
		t.delays++
		time.AfterFunc(lastPause, t.send)
		return
	case status.SessionLost() && t.writer != nil:
		t.registry.fenced(t.writer)
		err = block.ErrFenced
	case t.request.Op == block.Discard && (errors.Is(err, errors.ErrUnsupported) || errors.Is(err, share.ErrNoSpace)):
		t.link.keepsBlocks.Store(errors.Is(err, errors.ErrUnsupported))
		err = nil
	case errors.Is(err, share.ErrNoSpace):
		err = fmt.Errorf("%w: %v", block.ErrNoSpace, err)
	case status == 0 || status.Later() || status.SessionLost() || status.HandleLost() || status.Denied():
		// A NAS withdraws its exports before it stops. The next connection waits until they are back.
		t.link.Conn.Fail(err)
		err = t.notSent(err)
	default:
		err = fmt.Errorf("%w: %v", block.ErrMedium, err)
	}
	t.finish(err, nil)
}

// notSent returns the error for a task whose last compound has had no effect. If earlier compounds were carried out,
// the request as a whole counts as unanswered.
func (t *task) notSent(why error) error {
	if t.done > 0 {
		return fmt.Errorf("%w: %v", block.ErrUnanswered, why)
	}
	return fmt.Errorf("%w: %v", block.ErrNotSent, why)
}

func (t *task) finish(err error, b *burst.Burst) {
	q, l := t.request, t.link
	clear(t.pieces)
	t.registry = nil
	t.link = nil
	t.writer = nil
	t.request = nil
	t.done = 0
	t.delays = 0
	tasks.Put(t)
	l.flying.Add(-1)
	b.Finish(q, err)
}

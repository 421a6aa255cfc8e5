package route

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/catalog"
	"ringo/storage/layer"
)

// Errors of requests.
var (
	ErrRevoked     = fmt.Errorf("%w: this node no longer owns the volume, or this copy of it", block.ErrFenced)
	ErrUnreachable = fmt.Errorf("%w: neither this node nor a peer has a route to the LUN", block.ErrGone)
	errRemoved     = fmt.Errorf("%w: the LUN has left its pool", block.ErrGone)
)

// transport carries the requests of one route.
type transport interface {
	block.Disk
	// Disconnect fails the requests in flight.
	Disconnect()
}

// queue passes the requests of a LUN's ports to the current route, and holds them while there is none.
type queue struct {
	log    catalog.Log
	events *wait.Signal // fires when the route is broken, or a request has ended that somebody waits for
	// flushDue asks for a flush of the kept writes (replay.go).
	flushDue chan struct{}

	mu       sync.Mutex // protects the fields below, and the fields of each port
	through  transport  // nil while requests are held
	number   uint32     // of the route that through belongs to, or last belonged to
	info     block.Info // of the last transport
	refusal  error      // with which requests fail instead of being held
	ports    []*Port
	held     []*request
	flying   int
	changing int // the requests in flight other than reads
	// doubt is the number of the route by which a write was sent and not answered; 0 if there is none.
	// Nothing is sent before that route is closed.
	doubt     uint32
	heldSince time.Time
	progress  time.Time // when a request last ended, or began to fly alone
	bytes     uint64    // read and written so far
	meter     block.Meter

	kept      keptWrites
	flushed   uint64 // the clock of kept when the last successful flush was sent
	losses    uint64 // counts the times at which the LUN may have lost its cache
	replaying bool
	settling  int // ports that wait in Settle
	flushes   flushLine

	rewritten  bool   // there has been a replay since the last successful flush
	recoveries uint64 // counts the flushes that have released replayed writes
}

// request wraps one of a port, so that its failure can be hidden.
type request struct {
	block.Request
	original *block.Request
	port     *Port
	beyond   time.Time // when it was first held since it lies beyond the end
	self     [1]*block.Request

	buffer  *layer.Buffer // has the data of a write that is to be kept
	piece   [1][]byte
	replays bool // it repeats a kept write
	repeats int  // how often it was sent again

	clock, losses, recoveries uint64 // of the queue, when it was sent
	replayed                  uint64 // the losses that were made up for while a flush waited
}

var requests = sync.Pool{New: func() any { return new(request) }}

// open returns a port that works for as long as the catalog allows it.
func (q *queue) open(allowed func(*catalog.State) bool, serves catalog.Route) *Port {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := &Port{queue: q, allowed: allowed, serves: serves, err: ErrRevoked}
	// The state is read under the lock: it is at least as new as the current route.
	if s, _ := q.log.State(); allowed(s) {
		p.err, q.ports = nil, append(q.ports, p)
	}
	return p
}

// send passes a request on, holds it or fails it. One beyond the end waits until the transport has
// noticed that the LUN has grown, at most for growthLimit.
func (q *queue) send(queue int, w *request) {
	q.mu.Lock()
	through, err := q.through, w.port.err
	switch {
	case err != nil:
	case through != nil && w.Offset+w.Length <= q.info.Size && !w.isFrozen() && !q.awaitsReplay(w):
		copies := q.info.Cache && w.needsCopy() && q.reserve(w)
		q.takeOff(w)
		waits := w.Op == block.Flush && q.flushes.join(w, through)
		q.mu.Unlock()
		if copies {
			w.copyData()
		}
		if !waits {
			through.Submit(queue, w.self[:])
		}
		return
	case q.refusal != nil:
		err = q.refusal
	default:
		q.held = append(q.held, w)
		if q.isBeyond(w) {
			w.beyond = cmp.Or(w.beyond, time.Now())
			time.AfterFunc(growthLimit-time.Since(w.beyond), q.failBeyond)
		}
	}
	q.mu.Unlock()
	if err != nil {
		w.finish(err, nil)
	}
}

// isFrozen reports whether a request's port holds it. A replay passes, since Settle waits for it. The caller holds mu.
func (w *request) isFrozen() bool { return w.port.frozen && w.Op != block.Read && !w.replays }

// takeOff counts a request as in flight. The caller holds mu.
func (q *queue) takeOff(w *request) {
	if q.flying == 0 {
		q.progress = time.Now()
	}
	q.flying++
	w.port.flying++
	if w.Op != block.Read {
		q.changing++
	}
	w.clock = q.kept.clock
	w.losses = q.losses
	w.recoveries = q.recoveries
	q.meter.Begin(&w.Request)
}

// isBeyond reports whether only the size of the LUN holds a request. The caller holds mu.
func (q *queue) isBeyond(w *request) bool {
	return q.through != nil && w.Offset+w.Length > q.info.Size
}

func (q *queue) failBeyond() {
	q.failHeld(func(w *request) error {
		if !q.isBeyond(w) || w.beyond.IsZero() || time.Since(w.beyond) < growthLimit {
			return nil
		}
		return fmt.Errorf("%w: the LUN has only %d bytes; has it shrunk?", block.ErrRange, q.info.Size)
	})
}

// Complete implements block.Completer.
func (w *request) Complete(r *block.Request, _ bool) { w.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (w *request) CompleteIn(_ *block.Request, b *burst.Burst) {
	if w.Op == block.Flush {
		w.port.queue.flushAnswered(w, b)
		return
	}
	w.land(false, b)
}

// land ends the flight of a request. It finishes the request, or sends it again. repeat demands the latter.
func (w *request) land(repeat bool, b *burst.Burst) {
	q, err := w.port.queue, w.Err
	lost := err != nil && (errors.Is(err, block.ErrUnanswered) || errors.Is(err, block.ErrGone))
	broken := lost || err != nil && (errors.Is(err, block.ErrNotSent) || errors.Is(err, block.ErrFenced))
	q.mu.Lock()
	q.flying--
	w.port.flying--
	if w.Op != block.Read {
		q.changing--
	}
	q.meter.End(&w.Request, err)
	if lost && w.Op != block.Read && w.Op != block.Flush {
		q.doubt = q.number
	}
	if broken {
		q.holdLocked()
	} else if q.flying > 0 {
		q.progress = time.Now()
	}
	if err == nil && w.Op <= block.Write {
		q.bytes += w.Length
	}
	again := repeat || broken || !q.noteAnswer(w, err)
	awaited := q.through == nil || w.port.err != nil || w.port.frozen || q.replaying || w.Op == block.Flush && q.settling > 0
	q.mu.Unlock()
	if awaited {
		q.events.Notify()
	}
	if again {
		w.Err = nil
		w.repeats++
		q.send(0, w)
		return
	}
	w.finish(err, b)
}

// Guarded implements block.Guard.
func (w *request) Guarded(f func()) { block.Guarded(w.original, f) }

func (w *request) finish(err error, b *burst.Burst) {
	r := w.original
	if err != nil && r.Op == block.Flush && errors.Is(err, errRemoved) { // the port is not revoked, so its volume has no slab on the removed LUN
		err = nil
	}
	if w.buffer != nil { // the write is not kept after all
		w.port.queue.unreserve(w.buffer)
	}
	*w = request{}
	requests.Put(w)
	b.Finish(r, err)
}

// failHeld fails the held requests for which why gives an error.
func (q *queue) failHeld(why func(*request) error) {
	var failed []*request
	q.mu.Lock()
	q.held = slices.DeleteFunc(q.held, func(w *request) bool {
		if w.Err = why(w); w.Err != nil {
			failed = append(failed, w)
		}
		return w.Err != nil
	})
	q.mu.Unlock()
	for _, w := range failed {
		w.finish(w.Err, nil)
	}
}

// revoke closes the ports that the catalog no longer allows.
func (q *queue) revoke() {
	q.mu.Lock()
	q.revokeLocked()
	q.mu.Unlock()
	q.failHeld(func(w *request) error { return w.port.err })
}

func (q *queue) revokeLocked() {
	s, _ := q.log.State()
	revoked := false
	q.ports = slices.DeleteFunc(q.ports, func(p *Port) bool {
		if p.err == nil && !p.allowed(s) {
			p.err = ErrRevoked
		}
		revoked = revoked || p.err != nil
		return p.err != nil && p.flying == 0
	})
	if revoked { // their slabs may have another owner soon
		q.kept.forget(func(w *keptWrite) bool { return w.port.err != nil })
	}
}

// hold stops the sending of requests.
func (q *queue) hold() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.holdLocked()
}

func (q *queue) holdLocked() {
	if q.through != nil {
		q.through, q.heldSince = nil, time.Now()
	}
}

// refuse fails the held requests, and all others until resume.
func (q *queue) refuse(err error) {
	q.mu.Lock()
	q.refusal = err
	q.mu.Unlock()
	q.failHeld(func(*request) error { return err })
}

// resume sends requests by a new route, which this node's catalog has. No write is in doubt any more. Whatever has
// ended the last route may have cost the LUN its cache.
func (q *queue) resume(t transport, number uint32) {
	info := t.Info()
	q.mu.Lock()
	q.loseCache(nil)
	q.revokeLocked()
	q.through = t
	q.number = number
	q.doubt = 0
	q.refusal = nil
	q.info = info
	q.mu.Unlock()
	q.retry()
	q.requestFlush()
	q.events.Notify()
}

// resize takes the transport's size.
func (q *queue) resize(info block.Info) {
	q.mu.Lock()
	q.info = info
	q.mu.Unlock()
	q.retry()
}

// retry sends the held requests that it can.
func (q *queue) retry() {
	q.mu.Lock()
	held := q.held
	q.held = nil
	q.mu.Unlock()
	for _, w := range held {
		q.send(0, w)
	}
}

// queueState is a queue at one moment.
type queueState struct {
	sending   bool
	flying    int
	changing  int
	doubt     uint32
	heldSince time.Time
	progress  time.Time
	info      block.Info
	bytes     uint64
	lost      int // kept writes
}

func (q *queue) state() queueState {
	q.mu.Lock()
	defer q.mu.Unlock()
	return queueState{
		sending: q.through != nil, flying: q.flying, changing: q.changing, doubt: q.doubt,
		heldSince: q.heldSince, progress: q.progress, info: q.info, bytes: q.bytes, lost: q.kept.lost,
	}
}

// drained reports whether no write that was forwarded for a retired route can land any more.
func (q *queue) drained(route catalog.Route) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.revokeLocked()
	return q.doubt == 0 && !slices.ContainsFunc(q.ports, func(p *Port) bool { return p.serves.Same(route) })
}

package route

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
)

const (
	// keepTime is how long a write is kept before the queue flushes it by itself.
	keepTime = 30 * time.Second
	// flushPause is the time between two flushes of the queue's own while they fail.
	flushPause = time.Second
	// mostRepeats is how often a flush is repeated before a replay with FUA takes its place. A LUN may report losses
	// faster than a replay and a flush can follow each other: a full NAS does that for each write that it refuses.
	mostRepeats = 3
)

// errCacheLost ends a peer's route, so that the peer repeats the writes that it has kept.
var errCacheLost = fmt.Errorf("%w: the LUN may have lost unflushed writes", block.ErrGone)

// needsCopy reports whether a request is a write that has to be kept once it is answered.
func (w *request) needsCopy() bool {
	return w.Op == block.Write && !w.FUA && !w.replays && w.buffer == nil && w.Length > 0 && !w.port.forwards()
}

// reserve takes the room to keep a write, or gives it FUA. It borrows the write's buffer if the sender lends it.
// Otherwise it reports true, and the caller calls copyData. The caller holds mu.
func (q *queue) reserve(w *request) (copies bool) {
	buffer := layer.Borrow(w.original)
	copies = buffer == nil
	size := layer.BufferSize(w.Length)
	if !copies {
		size = buffer.Size()
	}
	if !q.kept.reserve(size) {
		buffer.Free()
		w.FUA = true
		return false
	}
	w.buffer = buffer
	return copies
}

// unreserve undoes reserve.
func (q *queue) unreserve(b *layer.Buffer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.kept.free(b)
	q.kept.refund()
}

// copyData makes a write send a copy of its data, so that the LUN gets exactly what is kept.
func (w *request) copyData() {
	w.buffer = layer.NewBuffer(w.Length)
	to := w.buffer.Bytes
	for _, piece := range w.Pieces {
		to = to[copy(to, piece):]
	}
	w.piece[0] = w.buffer.Bytes
	w.Pieces = w.piece[:]
}

// noteAnswer updates the kept writes for a request that the LUN has answered. It reports false if the request has to
// be sent again. The caller holds mu.
func (q *queue) noteAnswer(w *request, err error) (final bool) {
	switch {
	case w.replays:
	case w.Op == block.Flush && errors.Is(err, block.ErrCacheLost):
		q.loseCache(nil)
		return false
	case w.Op == block.Flush && err != nil:
		q.loseCache(w.port) // a cache that fails to write its data may drop it, and report that only once
	case w.Op == block.Flush && w.losses != q.losses:
		return false
	case w.Op == block.Flush:
		q.flushed = max(q.flushed, w.clock)
		q.kept.flushed(w.clock)
		if q.rewritten {
			q.rewritten = false
			q.recoveries++
		}
	case err != nil:
	case w.Op == block.Read && w.recoveries != q.recoveries:
		return false // the LUN may have answered before the replay, and the data is no longer kept
	case w.Op == block.Read:
		q.kept.overlay(&w.Request)
	case w.Op == block.Write && !w.FUA && w.losses != q.losses:
		w.FUA = true // the loss may have taken it; this way no further loss can
		return false
	case w.buffer != nil && w.port.err == nil:
		q.kept.add(w.port, w.buffer, w.Pieces[0], w.Offset)
		w.buffer = nil
		if q.kept.used >= flushFrom {
			q.requestFlush()
		}
	default:
		q.kept.replace(w.Offset, w.Length)
		if w.port.forwards() && w.Op == block.Write && !w.FUA && q.info.Cache {
			w.port.written = q.kept.tick()
		}
	}
	return true
}

// loseCache notes that the LUN may have lost all writes that were not flushed. Peers keep the writes that this node
// has forwarded, and learn of the loss by the end of their routes. informed, which may be nil, learns it by an error
// instead. The caller holds mu.
func (q *queue) loseCache(informed *Port) {
	q.losses++
	q.kept.loseAll()
	for _, p := range q.ports {
		if p.written > q.flushed && p != informed {
			p.err = cmp.Or(p.err, errCacheLost)
		}
	}
}

// awaitsReplay reports whether a request has to wait for a replay, and starts that. The caller holds mu.
func (q *queue) awaitsReplay(w *request) bool {
	switch {
	case w.replays || w.Op == block.Read:
		return false
	case q.replaying || w.Op != block.Flush:
	case w.repeats >= mostRepeats && !w.port.forwards():
		q.replaying = true
		go q.replay(true)
	case q.kept.lost > 0 && w.replayed != q.losses:
		q.replaying = true
		go q.replay(false)
	}
	return q.replaying
}

// replay writes the lost writes again, and then lets the flushes go on that have waited for it. Other writes wait too,
// since a replay could overtake them.
//
// A write that the LUN refuses stays lost, and fails the flushes of its port. The next flush tries again.
//
// A stable replay writes all kept writes with FUA, so that no flush has to follow.
func (q *queue) replay(stable bool) {
	q.awaitNoChanges()
	q.mu.Lock()
	if stable {
		q.kept.loseAll()
	}
	losses := q.losses
	parts := q.lostParts()
	q.mu.Unlock()

	done := make(replayResults, len(parts))
	for _, p := range parts {
		p.Done = done
		p.FUA = stable
		w := p.port.wrap(&p.Request)
		w.replays = true
		q.send(0, w)
	}
	for range parts {
		<-done
	}

	failures := map[*Port]error{}
	for _, p := range parts {
		p.buffer.Free()
		failures[p.port] = cmp.Or(failures[p.port], p.Err)
	}
	q.failHeld(func(w *request) error {
		if w.Op != block.Flush {
			return nil
		}
		return failures[w.port]
	})
	if stable {
		q.endStableReplay(failures)
	} else {
		q.endReplay(losses, failures)
	}
}

// awaitNoChanges returns when only reads are in flight.
func (q *queue) awaitNoChanges() {
	events := q.events.Watch()
	defer events.Close()
	for q.state().changing > 0 {
		<-events.C
	}
}

// replayPart is the write of one extent.
type replayPart struct {
	block.Request
	port   *Port
	buffer *layer.Buffer // a reference of its own, since the port may be closed meanwhile
}

type replayResults chan struct{}

// Complete implements block.Completer.
func (c replayResults) Complete(*block.Request, bool) { c <- struct{}{} }

// lostParts returns a write for each extent of the lost writes. The caller holds mu.
func (q *queue) lostParts() (parts []*replayPart) {
	for _, w := range q.kept.writes {
		if !w.lost {
			continue
		}
		for e := range q.kept.extentsOf(w) {
			r := block.Request{Op: block.Write, Offset: e.offset, Length: uint64(len(e.data)), Pieces: [][]byte{e.data}}
			parts = append(parts, &replayPart{r, w.port, w.buffer.Share()})
		}
	}
	return parts
}

// endReplay records the result of a replay that began after so many losses. If there was another loss meanwhile, the
// waiting flushes start another replay.
func (q *queue) endReplay(losses uint64, failures map[*Port]error) {
	q.mu.Lock()
	for _, w := range q.kept.writes {
		if w.lost && losses == q.losses && failures[w.port] == nil {
			q.kept.rewritten(w)
			q.rewritten = true
		}
	}
	for _, w := range q.held {
		if failures[w.port] == nil {
			w.replayed = losses
		}
	}
	q.replaying = false
	q.mu.Unlock()
	q.retry()
}

// endStableReplay releases the kept writes, and ends the waiting flushes. A peer's flush goes on to the LUN, since its
// writes are not kept here.
func (q *queue) endStableReplay(failures map[*Port]error) {
	var flushes []*request
	q.mu.Lock()
	q.kept.forget(func(w *keptWrite) bool { return failures[w.port] == nil })
	q.rewritten = false
	q.recoveries++
	q.held = slices.DeleteFunc(q.held, func(w *request) bool {
		served := w.Op == block.Flush && !w.port.forwards() && w.port.err == nil && failures[w.port] == nil
		if served {
			flushes = append(flushes, w)
		}
		return served
	})
	q.replaying = false
	q.mu.Unlock()
	q.events.Notify()
	for _, w := range flushes {
		w.finish(nil, nil)
	}
	q.retry()
}

// requestFlush wakes flushKept.
func (q *queue) requestFlush() {
	select {
	case q.flushDue <- struct{}{}:
	default:
	}
}

// needsFlush reports whether the kept writes cannot wait for a user's flush. overdue says that keepTime has passed.
func (q *queue) needsFlush(overdue bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.kept.writes) > 0 && (overdue || q.kept.used >= flushFrom || q.kept.lost > 0 || q.settling > 0)
}

// flushKept flushes the LUN whenever its kept writes need that, until the router ends.
func (r *Router) flushKept() {
	q := &r.queue
	port := r.Open(func(*catalog.State) bool { return true })
	defer port.Close()
	timer := time.NewTicker(keepTime)
	defer timer.Stop()
	for {
		overdue := false
		select {
		case <-q.flushDue:
		case <-timer.C:
			overdue = true
		case <-r.life.Done():
			return
		}
		if q.needsFlush(overdue) && (block.Sync(port) != nil || q.state().lost > 0) {
			wait.Sleep(r.life, flushPause)
		}
	}
}

// forgetKept frees the kept writes of a router that has ended.
func (q *queue) forgetKept() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.kept.forget(func(*keptWrite) bool { return true })
}

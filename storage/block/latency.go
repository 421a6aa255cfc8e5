package block

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Latency holds the totals of a handle's timed requests. Only a sample is timed, one request at a time, so that the
// others cost nothing.
type Latency struct {
	Requests uint64
	// Total includes the time so far of a request that is still in flight, so that a hanging disk shows.
	Total time.Duration
}

// timer times single requests of a handle.
type timer struct {
	armed atomic.Bool // the next request is timed

	mu      sync.Mutex
	left    int       // how many more requests to time after the current one
	started time.Time // zero unless one is in flight
	done    Latency
}

// TimeRequests makes the handle time n more requests. It skips requests that are submitted while a timed one is in
// flight.
func (h *Handle) TimeRequests(n int) {
	t := &h.timer
	t.mu.Lock()
	defer t.mu.Unlock()
	t.left = n
	t.armNext()
}

// Latency returns the totals of the timed requests.
func (h *Handle) Latency() Latency {
	t := &h.timer
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.done
	if !t.started.IsZero() {
		l.Total += time.Since(t.started)
	}
	return l
}

// armNext decides whether the next request is timed. The caller holds mu.
func (t *timer) armNext() { t.armed.Store(t.left > 0 && t.started.IsZero()) }

// wrap replaces the last request of a batch by a timed copy. The last one waits longest.
func (t *timer) wrap(batch []*Request) []*Request {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(batch) == 0 || !t.armed.Swap(false) {
		return batch
	}
	t.left, t.started = t.left-1, time.Now()
	last := batch[len(batch)-1]
	f := &timedRequest{Request: *last, original: last, timer: t}
	f.Layer, f.Done = nil, f
	return append(slices.Clone(batch[:len(batch)-1]), &f.Request)
}

type timedRequest struct {
	Request
	original *Request
	timer    *timer
}

// Complete implements Completer.
func (f *timedRequest) Complete(r *Request, more bool) {
	t := f.timer
	t.mu.Lock()
	t.done.Requests++
	t.done.Total += time.Since(t.started)
	t.started = time.Time{}
	t.armNext()
	t.mu.Unlock()
	f.original.Finish(r.Err, more)
}

// Guarded implements Guard.
func (f *timedRequest) Guarded(do func()) { Guarded(f.original, do) }

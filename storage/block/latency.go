package block

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Latency is measured on a sample of a handle's requests, one at a time, so that the others cost nothing.
type Latency struct {
	Requests uint64
	// Total includes the time so far of a request that is still in flight, so a disk that hangs is seen.
	Total time.Duration
}

// timer times single requests of a handle.
type timer struct {
	armed atomic.Bool // the next request is timed

	mu      sync.Mutex
	left    int       // requests that are to be timed after the present one
	started time.Time // zero unless one is in flight
	done    Latency
}

// TimeRequests has the next n requests timed that are not submitted while another one is.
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

// armNext is called with mu.
func (t *timer) armNext() { t.armed.Store(t.left > 0 && t.started.IsZero()) }

// wrap replaces the last request of a batch, which waits longest, by one that is timed.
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

package layer

import (
	"fmt"
	"sync"

	"ringo/internal/panics"
	"ringo/storage/block"
)

// Worker carries out requests one after the other, on a goroutine that exists
// while there are any. A panic there fails its disk for good, and nothing else.
type Worker struct {
	do      func(*block.Request) error
	fail    func()
	current *block.Request // the one that the goroutine has to complete

	mu     sync.Mutex // protects the fields below
	queue  []*block.Request
	runs   bool
	closed bool
	err    error     // after a panic
	idle   sync.Cond // nothing runs; L is mu
}

// NewWorker makes a worker with nothing to do. It completes each request with the result of do,
// unless that has forwarded it. After a panic it calls fail, which has the disk send all further
// requests here.
func NewWorker(do func(*block.Request) error, fail func()) *Worker {
	w := &Worker{do: do, fail: fail}
	w.idle.L = &w.mu
	return w
}

// Add has the request carried out, or completes it if the worker is closed.
func (w *Worker) Add(r *block.Request) {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		r.Finish(block.ErrGone, false)
		return
	}
	w.queue = append(w.queue, r)
	if !w.runs {
		w.runs = true
		go w.run()
	}
	w.mu.Unlock()
}

// Forward passes the current request to the disks below, if place can map all of it. Only do calls
// it.
func (w *Worker) Forward(g *Gate, place func(*Job, *block.Request) bool) bool {
	b := Begin(g, 0)
	defer b.End()
	j := b.Job(w.current)
	defer func() {
		if w.current != nil {
			j.Drop()
		}
	}()
	if !place(j, w.current) {
		return false
	}
	w.current = nil
	b.Add(j)
	return true
}

func (w *Worker) run() {
	for {
		w.mu.Lock()
		list := w.queue
		w.queue = nil
		if len(list) == 0 {
			w.runs = false
			w.idle.Broadcast()
			w.mu.Unlock()
			return
		}
		w.mu.Unlock()
		for _, r := range list {
			w.current = r
			err := w.err
			if err == nil {
				err = w.guard(func() error { return w.do(r) })
			}
			if w.current != nil {
				w.current = nil
				_ = w.guard(func() error {
					r.Finish(err, false)
					return nil
				}) // later requests get it
			}
		}
	}
}

// guard turns a panic into the disk's failure.
func (w *Worker) guard(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			panics.Report(cause)
			panics.Escalate(cause)
			err = fmt.Errorf("%w: internal error: %v", block.ErrGone, cause)
			w.mu.Lock()
			w.err = err
			w.mu.Unlock()
			w.fail()
		}
	}()
	return f()
}

// Err is nil unless there was a panic.
func (w *Worker) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Close refuses new requests and waits for the queued ones. It reports whether the worker was open.
func (w *Worker) Close() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	open := !w.closed
	w.closed = true
	for w.runs {
		w.idle.Wait()
	}
	return open
}

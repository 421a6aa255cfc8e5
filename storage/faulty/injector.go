package faulty

import (
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
)

// Results of Injector.Before that are not failures.
var (
	ErrHold = errors.New("hold the request until Release")
	ErrSkip = errors.New("complete the request without carrying it out")
)

// Injector wraps a disk, and counts, delays, holds and fails its requests, in that order. It passes
// requests on one by one, and behaves like a simple disk without holes or aborts. Its exported fields are set
// before the first request.
type Injector struct {
	block.Disk
	// Before, if set, is called within Submit for each request. An error other than ErrHold and
	// ErrSkip is the request's result.
	Before func(*block.Request) error
	// Delay is how long each request takes. With Serial, requests also wait for each other.
	Delay  time.Duration
	Serial bool

	mu     sync.Mutex // protects the fields below
	counts map[block.Op]Count
	idle   time.Time // when the last delayed request is due
	holds  func(*block.Request) bool
	held   []queued
	err    error
}

// Count is the number and total length of requests.
type Count struct{ Requests, Bytes uint64 }

type queued struct {
	*block.Request
	queue int
}

// All selects every request.
func All(*block.Request) bool { return true }

// Reads selects the reads.
func Reads(r *block.Request) bool { return r.Op == block.Read }

// Count returns what has been submitted of an operation.
func (d *Injector) Count(op block.Op) Count {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts[op]
}

// Fail completes all further requests with err; nil ends that.
func (d *Injector) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
}

// Hold holds the further requests that selects accepts until Release. It returns d.
func (d *Injector) Hold(selects func(*block.Request) bool) *Injector {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holds = selects
	return d
}

// Held returns the number of held requests.
func (d *Injector) Held() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.held)
}

// Release ends Hold, and passes the held requests on in their order.
func (d *Injector) Release() {
	d.mu.Lock()
	held := d.held
	d.holds, d.held = nil, nil
	d.mu.Unlock()
	for _, q := range held {
		d.pass(q, false)
	}
}

// Submit implements block.Disk.
func (d *Injector) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		d.count(r)
		var err error
		if d.Before != nil {
			err = d.Before(r)
		}
		q := (queued{r, queue})
		switch {
		case errors.Is(err, ErrSkip):
			r.Finish(nil, false)
		case err != nil && !errors.Is(err, ErrHold):
			r.Finish(err, false)
		case err == nil && d.Delay > 0:
			time.AfterFunc(d.delay(), func() { d.pass(q, false) })
		default:
			d.pass(q, err != nil)
		}
	}
}

func (d *Injector) count(r *block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.counts == nil {
		d.counts = map[block.Op]Count{}
	}
	c := d.counts[r.Op]
	d.counts[r.Op] = Count{c.Requests + 1, c.Bytes + r.Length}
}

// delay returns how long the next request takes.
func (d *Injector) delay() time.Duration {
	if !d.Serial {
		return d.Delay
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delay := max(time.Until(d.idle), 0) + d.Delay
	d.idle = time.Now().Add(delay)
	return delay
}

// pass holds a request, fails it, or submits it to the disk.
func (d *Injector) pass(q queued, hold bool) {
	d.mu.Lock()
	if hold || d.holds != nil && d.holds(q.Request) {
		d.held = append(d.held, q)
		d.mu.Unlock()
		return
	}
	err := d.err
	d.mu.Unlock()
	if err != nil {
		q.Finish(err, false)
	} else {
		d.Disk.Submit(q.queue, []*block.Request{q.Request})
	}
}

// Abortable is an Injector whose held requests can be aborted.
type Abortable struct{ *Injector }

// Hung returns a disk whose requests complete only when they are aborted or released.
func Hung(d block.Disk) Abortable { return Abortable{(&Injector{Disk: d}).Hold(All)} }

// Abort implements block.Disk.
func (d Abortable) Abort(mine func(*block.Request) bool) {
	var aborted []queued
	d.mu.Lock()
	d.held = slices.DeleteFunc(d.held, func(q queued) bool {
		if !mine(q.Request) {
			return false
		}
		aborted = append(aborted, q)
		return true
	})
	d.mu.Unlock()
	for _, q := range aborted {
		q.Finish(block.ErrAborted, false)
	}
}

// Abort implements block.Disk. It gives no request up; see Abortable.
func (d *Injector) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It hides the holes of the disk below, so that every read meets the faults.
func (d *Injector) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

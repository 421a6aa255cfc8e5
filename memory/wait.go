package memory

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// WaitMode selects how accesses from Go wait for pages and frames.
type WaitMode uint32

const (
	// WaitNormally waits for as long as it takes.
	WaitNormally WaitMode = iota
	// WaitUrgently overdraws the VM's frames, so that it can be paused while the node has none.
	WaitUrgently
	// WaitNever fails with ErrAborted, so that the VM can be stopped while swap is stalled.
	WaitNever
)

// waitRound bounds one sleep. A vCPU then takes its interrupts and checks its lease.
const waitRound = 250 * time.Millisecond

// waitQueue holds the goroutines and the parked vCPUs that wait for a frame or a page of one Space.
type waitQueue struct {
	closed  *atomic.Bool // of the Space
	dynamic bool         // somebody reclaims frames for those who wait
	made    time.Time
	mode    atomic.Uint32
	rounds  atomic.Uint64 // that have ended
	stalled atomic.Int64  // nanoseconds that accesses have waited

	mu     sync.Mutex    // guards what follows
	woken  chan struct{} // closed by the next Wake; nil while nobody waits
	timed  bool          // the end of the round is due
	parked []parked
}

// join begins a wait. All waits of a round share one timer, so that a fault from swap sets none.
func (q *waitQueue) join() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.woken == nil {
		q.woken = make(chan struct{})
	}
	q.timeRound()
	return q.woken
}

// timeRound makes sure that the round ends. mu is held.
func (q *waitQueue) timeRound() {
	if !q.timed {
		q.timed = true
		time.AfterFunc(waitRound, q.endRound)
	}
}

func (q *waitQueue) endRound() {
	q.mu.Lock()
	q.timed = false
	q.rounds.Add(1)
	q.unpark(func(*parked) bool { return true })
	q.mu.Unlock()
	q.wake()
}

// Wake makes all accesses that wait try again. Parked vCPUs stay parked.
func (s *Space) Wake() { s.waiters.wake() }

func (q *waitQueue) wake() {
	q.mu.Lock()
	q.wakeLocked()
	q.mu.Unlock()
}

// loaded wakes the waiting accesses after the load of a page has ended, and also unparks the vCPUs that wait for that
// page.
func (q *waitQueue) loaded(page GPA) {
	q.mu.Lock()
	q.unpark(func(x *parked) bool { return x.page == page })
	q.wakeLocked()
	q.mu.Unlock()
}

func (q *waitQueue) wakeLocked() {
	if q.woken != nil {
		close(q.woken)
		q.woken = nil
	}
}

// SetWaitMode also applies to the accesses that are waiting.
func (s *Space) SetWaitMode(m WaitMode) {
	s.waiters.mode.Store(uint32(m))
	s.Wake()
}

func (q *waitQueue) waitMode() WaitMode { return WaitMode(q.mode.Load()) }

// Await repeats a Fault that was ErrNoFrames. It gives up with that error when cancel is closed,
// and within a quarter of a second.
func (s *Space) Await(g GPA, access Prot, cancel <-chan struct{}) error {
	return s.waiters.round(func() error { return s.Fault(g, access) }, cancel)
}

// round repeats try after each Wake while it is ErrNoFrames, until the round ends.
func (q *waitQueue) round(try func() error, cancel <-chan struct{}) error {
	round := q.rounds.Load()
	woken := q.join()
	err := try()
	if !mustWait(err) {
		return err
	}
	began := time.Now()
	defer func() { q.stalled.Add(int64(time.Since(began))) }()
	for {
		select {
		case <-woken:
		case <-cancel:
			return err
		}
		woken = q.join()
		if err = try(); !mustWait(err) || q.rounds.Load() != round {
			return err
		}
	}
}

func mustWait(err error) bool { return err == ErrPaging || errors.Is(err, ErrNoFrames) }

// waitFor repeats try until it is not ErrNoFrames, or the wait is aborted: by the WaitMode, or after
// a round by abort, which may be nil.
func (q *waitQueue) waitFor(try, abort func() error) error {
	guarded := func() error {
		err := try()
		switch {
		case !errors.Is(err, ErrNoFrames):
			return err
		case q.closed.Load():
			return ErrClosed
		case q.waitMode() == WaitNever:
			return ErrAborted
		}
		return err
	}
	for {
		if err := q.round(guarded, nil); !errors.Is(err, ErrNoFrames) {
			return err
		}
		if abort != nil {
			if err := abort(); err != nil {
				return err
			}
		}
	}
}

// Demand makes a page present for an access from Go, and waits until it is. Only a Space that is not dynamic fails with
// ErrNoFrames, since nobody would reclaim a frame for it.
func (s *Space) Demand(g GPA, access Prot) error {
	return s.waiters.insist(func() error { return s.Fault(g, access) }, nil)
}

// demand does the work of Demand, for one of the slots' own addresses.
func (s *Space) demand(g GPA) error {
	return s.waiters.insist(func() error { return s.fault(s.slots.find(g), g, Read) }, nil)
}

func (q *waitQueue) insist(try, abort func() error) error {
	err := try()
	if err == ErrPaging || q.dynamic && errors.Is(err, ErrNoFrames) {
		return q.waitFor(try, abort)
	}
	return err
}

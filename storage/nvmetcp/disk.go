package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// heldPause is between two looks at the held requests, if nothing else happens.
const heldPause = 100 * time.Millisecond

// A request that fails with a retryable status is sent again at once, and then after each repeatPause:
// for as long as requests are held if the namespace is busy or the path at fault, else maxFailures times.
const repeatPause, maxFailures = time.Second, 3

// Disk is a namespace with one writer. It holds requests while no path takes them, and repeats
// those that a path has lost.
type Disk struct {
	multipath
	wake    signal        // for dispatch
	fencing chan struct{} // full during a change or check of the reservation; taken before mu

	// mu protects the rest.
	relays    []*relay // all that were made
	spare     []*relay
	held      []*relay
	pending   int       // relays in use
	barrier   time.Time // until then a write that was given back may still land, so none is sent
	expired   bool      // a request was held too long; others fail at once until one can be sent
	closing   bool
	size      uint64 // as last reported
	onResized func()
	ownership
}

var (
	_ block.Shared = (*Disk)(nil)
	_ block.Waiver = (*Disk)(nil)
)

// relay carries a user's request through its attempts.
type relay struct {
	block.Request // the current attempt
	disk          *Disk
	user          *block.Request // nil while it is spare
	since         time.Time      // it was first held
	notBefore     time.Time      // an earlier attempt may land until then
	failure       error          // the retryable status of the last attempt, if it had one
	failures      int
	repeatAt      time.Time
	stale         bool // it was held while the reservation went to a new key
	aborted       atomic.Bool
}

// Open connects to a namespace. ctx bounds only the opening.
func Open(ctx context.Context, c Config) (*Disk, error) {
	d := &Disk{wake: make(signal, 1), fencing: make(chan struct{}, 1)}
	if err := d.open(ctx, c, d); err != nil {
		return nil, err
	}
	d.work.Go(d.dispatch)
	return d, nil
}

// Submit implements block.Disk.
func (d *Disk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		d.mu.Lock()
		err := d.ns.info.Check(r)
		if d.closing {
			err = block.ErrGone
		}
		if err != nil {
			d.mu.Unlock()
			r.Finish(err, false)
			continue
		}
		y := d.newRelay(r)
		send, err := d.decide(y)
		if !send && err == nil {
			d.hold(y)
		}
		d.mu.Unlock()
		y.proceed(send, err)
	}
}

// newRelay takes a relay for a request. d is locked.
func (d *Disk) newRelay(r *block.Request) (y *relay) {
	if last := len(d.spare) - 1; last >= 0 {
		y, d.spare = d.spare[last], d.spare[:last]
	} else {
		y = &relay{disk: d}
		d.relays = append(d.relays, y)
	}
	y.Request = block.Request{
		Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, FUA: r.FUA, Unmap: r.Unmap, Priority: r.Priority, Done: y,
	}
	y.user = r
	y.since = time.Time{}
	y.notBefore = time.Time{}
	y.stale = false
	y.failure, y.failures, y.repeatAt = nil, 0, time.Time{}
	y.aborted.Store(false)
	d.pending++
	return y
}

// decide says whether a request is sent now, fails, or is held. d is locked.
func (d *Disk) decide(y *relay) (send bool, err error) {
	write, limit := y.Op != block.Read, d.config.timeouts.noPath
	switch {
	case y.aborted.Load():
		return false, block.ErrAborted
	case y.stale:
		return false, errForgotten
	case write && d.fenced != nil:
		return false, d.fenced
	case !y.since.IsZero() && time.Since(y.since) >= limit:
		if y.failure != nil {
			return false, y.failure
		}
		d.expired = true
	case d.takes(y.Op) && !ahead(y.repeatAt) && !ahead(y.notBefore) && !(write && ahead(d.barrier)):
		d.expired = d.expired && !d.takes(block.Write)
		return true, nil
	case d.closing:
		return false, block.ErrGone
	case !d.expired || d.takes(y.Op):
		return false, nil
	}
	if write && d.lost != nil {
		return false, d.lost
	}
	return false, fmt.Errorf("%w: %w for %v", block.ErrGone, ErrNoPath, limit)
}

// ahead reports whether a time is in the future.
func ahead(t time.Time) bool { return !t.IsZero() && time.Now().Before(t) }

// hold leaves a request to dispatch. d is locked.
func (d *Disk) hold(y *relay) {
	if y.since.IsZero() {
		y.since = time.Now()
	}
	d.held = append(d.held, y)
	d.wake.raise()
}

// proceed carries out what decide has said.
func (y *relay) proceed(send bool, err error) {
	if send {
		y.disk.submit(&y.Request)
	} else if err != nil {
		y.finish(err, nil)
	}
}

// Complete implements block.Completer.
func (y *relay) Complete(r *block.Request, _ bool) { y.CompleteIn(r, nil) }

// CompleteIn takes the result of an attempt.
func (y *relay) CompleteIn(_ *block.Request, b *burst.Burst) {
	d := y.disk
	s, again := y.Err.(retryable)
	if again = again && (s.busy() || s.pathError() || y.failures < maxFailures); !again && !undelivered(y.Err) {
		y.finish(y.Err, b)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	y.failure = nil
	if again {
		y.failure = fmt.Errorf("%w (NVMe status %03XH)", block.ErrMedium, uint16(s.status))
		if y.failures > 0 {
			y.repeatAt = time.Now().Add(repeatPause)
		}
		y.failures++
	}
	if y.Err == block.ErrUnanswered && changesData(y.Op) {
		y.notBefore = d.quiet
	}
	d.hold(y)
}

func (y *relay) finish(err error, b *burst.Burst) {
	d := y.disk
	d.mu.Lock()
	r := y.user
	if y.notBefore.After(d.barrier) {
		d.barrier = y.notBefore
	}
	y.user, y.Pieces = nil, nil
	d.spare = append(d.spare, y)
	d.mu.Unlock()
	b.Finish(r, err)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending--
	if d.pending == 0 {
		d.idle.Broadcast()
	}
}

// dispatch sends or fails the held requests when their time has come.
func (d *Disk) dispatch() {
	for d.life.Err() == nil {
		var later <-chan time.Time
		var due []func()
		d.mu.Lock()
		d.held = slices.DeleteFunc(d.held, func(y *relay) bool {
			send, err := d.decide(y)
			if send || err != nil {
				due = append(due, func() { y.proceed(send, err) })
			}
			return send || err != nil
		})
		if len(d.held) > 0 {
			later = time.After(heldPause)
		}
		d.mu.Unlock()
		for _, f := range due {
			f()
		}
		select {
		case <-d.wake:
		case <-later:
		case <-d.life.Done():
		}
	}
}

// Abort implements block.Disk. A controller that keeps such a request for long is given up.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	found := false
	for _, y := range d.relays {
		if y.user != nil && mine(y.user) {
			y.aborted.Store(true)
			found = true
		}
	}
	if !found {
		return
	}
	d.wake.raise()
	time.AfterFunc(d.config.timeouts.abort, func() {
		d.disconnect(errors.New("it has kept a request that was aborted"), func(r *block.Request) bool { return r.Done.(*relay).aborted.Load() })
	})
}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// Close implements block.Disk. It waits until no lost write can land behind one of the namespace's
// next user, but not longer than requests are held.
func (d *Disk) Close() error {
	late := time.AfterFunc(d.config.timeouts.closing, func() { d.Abort(anyRequest) })
	d.mu.Lock()
	d.closing = true
	d.wake.raise()
	for d.pending > 0 {
		d.idle.Wait()
	}
	quiet := d.quiet
	d.mu.Unlock()
	late.Stop()
	d.close()
	time.Sleep(min(time.Until(quiet), d.config.timeouts.noPath))
	return nil
}

// OnResize implements block.Disk.
func (d *Disk) OnResize(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onResized = f
}

func (*Disk) repeats() bool { return true }

func (d *Disk) changed() {
	d.wake.raise()
	d.mu.Lock()
	f, resized := d.onResized, d.size != d.ns.info.Size
	d.size = d.ns.info.Size
	d.mu.Unlock()
	if resized && f != nil {
		f()
	}
}

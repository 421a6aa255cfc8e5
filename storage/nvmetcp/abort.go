package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// Linux and SPDK remove a key as soon as Preempt and Abort arrives, and answer when the host's commands
// have ended. Meanwhile they answer reports, and queue other reservation commands. SPDK gives up after
// 10 s, with the key removed and the commands still running. So a missing key proves nothing, and NVMe
// has no reset to fall back on.
//
// Therefore a node registers markerKey, under a host identifier that sends no I/O, before it sends
// Preempt and Abort, and unregisters it when the abort is proven. While any marker is registered, no
// node's Fence or Evict succeeds.
const (
	markerKey = 0x7fff_ffff_ffff_ff01
	waiverKey = markerKey + 1 // removes the markers; neither key is listed in block.Fences

	// abortGiveUp is the least time after which a target is taken to give an abort up.
	abortGiveUp = 9 * time.Second
	// abortLimit is how long an abort is waited for.
	abortLimit = 10 * time.Minute
)

var (
	errAbortRunning = fmt.Errorf("%w: their abort is still running", block.ErrUnproven)
	errAbortMarked  = fmt.Errorf("%w: an earlier abort has failed, or its answer was lost", block.ErrUnproven)
)

// abort is the eviction of some keys. It runs on when its caller stops waiting, so that the target's
// answer is not lost.
type abort struct {
	paths   *multipath
	key     uint64
	victims []uint64
	done    chan struct{}

	// Others read these after done.
	err  error
	sent bool // a Preempt and Abort may have reached the target

	marker     *controller         // under the marker's host identifier; may be nil
	marked     bool                // this abort may have registered its marker
	recorded   bool                // the namespace has a marker of this node
	open       map[uint64]*attempt // by victim
	unreviewed bool                // open has changed since the last review
	doubt      error
}

// attempt is a Preempt and Abort without a successful answer.
type attempt struct {
	failure error     // nil: the answer was lost
	since   time.Time // the abort did not begin before
}

// RunningAbort returns a channel that is closed when the abort of a Fence that has timed out is over, or
// nil if none is running. Close waits for it only briefly, and then its outcome is lost.
func (d *Disk) RunningAbort() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.abort == nil {
		return nil
	}
	select {
	case <-d.abort.done:
		return nil
	default:
		return d.abort.done
	}
}

// awaitAbort waits until no abort of this node is running.
func (m *multipath) awaitAbort(ctx context.Context) error {
	m.mu.Lock()
	a := m.abort
	m.mu.Unlock()
	if a == nil {
		return nil
	}
	select {
	case <-a.done:
		return nil
	default:
	}
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errAbortRunning, ctx.Err())
	}
}

// abortKeys preempts the victims, and returns nil when no command of any preempted host can run. sent
// reports whether a key may have been removed. Calls must not overlap.
func (m *multipath) abortKeys(ctx context.Context, key uint64, victims []uint64) (sent bool, err error) {
	if err := m.awaitAbort(ctx); err != nil {
		return false, err
	}
	a := &abort{paths: m, key: key, victims: victims, done: make(chan struct{}), open: map[uint64]*attempt{}}
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return false, block.ErrGone
	}
	m.abort = a
	m.work.Go(func() {
		defer close(a.done)
		ctx, cancel := context.WithTimeout(m.life, abortLimit)
		defer cancel()
		a.err = m.config.Aborts.Note(a.run(ctx))
	})
	m.mu.Unlock()
	if err := m.awaitAbort(ctx); err != nil {
		return true, err
	}
	return a.sent, a.err
}

func (a *abort) run(ctx context.Context) error {
	defer a.closeMarker()
	record := a.paths.config.Aborts
	err := a.persist(ctx, a.preempt)
	if a.unreviewed && a.doubt == nil {
		a.doubt = fmt.Errorf("%w: %v", block.ErrUnproven, err)
	}
	if a.doubt != nil {
		if !a.recorded {
			record.SetDoubt(true)
		}
		return a.doubt
	}
	if a.marked {
		err = errors.Join(err, a.persist(ctx, a.unmark))
	}
	if err == nil && record.Doubt() {
		return errAbortMarked
	}
	if err != nil {
		return err
	}
	return a.persist(ctx, a.confirm)
}

// persist runs a step. Once the target was changed, it waits for a path instead of failing.
func (a *abort) persist(ctx context.Context, step func(reserver) error) error {
	for {
		err := a.paths.reserving(ctx, func(r reserver) error {
			r.abort = a
			return step(r)
		})
		if !undelivered(err) || !a.sent && !a.marked || !sleep(ctx, heldPause) {
			return err
		}
	}
}

// preempt removes the victims that are registered. It can be repeated by another controller.
func (a *abort) preempt(r reserver) error {
	if err := a.review(r); err != nil {
		return err
	}
	p, err := r.ensure(a.key)
	victims := among(a.victims, p.Keys)
	if err != nil || len(victims) == 0 {
		return err
	}
	if !a.recorded {
		if err := a.mark(r); err != nil {
			if r.ctx.Err() != nil || !r.controller.alive() {
				return fmt.Errorf("%w: %w", block.ErrNotSent, err)
			}
			a.paths.config.Log("NVMe/TCP: %s: other nodes will not know if an abort fails, since the target takes no marker: %v", a.paths.config.Subsystem, err)
		}
	}
	for retries := 0; ; retries++ {
		if _, err = r.evict(actPreemptAbort, a.key, victims); undelivered(err) {
			return err
		}
		if err := a.review(r); err != nil {
			return err
		}
		var s status
		if !errors.As(err, &s) || a.doubt != nil || retries >= min(s.retries(), errorRetries) {
			return err
		}
		sleep(r.ctx, retryPause) // the command has failed before it removed the key
	}
}

func (r reserver) markerHost() hostID { return r.paths.config.hostID(markerKey) }

// markerReport returns a reserver under the marker's host identifier, and its report. The controller
// stays until the abort is over: Linux's target can crash if it frees one meanwhile.
func (a *abort) markerReport(r reserver) (_ reserver, p report, err error) {
	if a.marker != nil && a.marker.alive() {
		r.controller = a.marker
	} else if r, err = r.connectAs(r.markerHost()); err != nil {
		return r, p, err
	} else {
		a.closeMarker()
		a.marker = r.controller
	}
	p, err = r.report()
	return r, p, err
}

func (a *abort) closeMarker() {
	if a.marker != nil {
		a.marker.close(block.ErrGone)
	}
}

// mark registers this node's marker. One that an earlier abort has left is not this one's to remove.
func (a *abort) mark(r reserver) error {
	r, p, err := a.markerReport(r)
	if err == nil && p.own != markerKey {
		a.marked = true
		err = r.register(p.own, markerKey)
	}
	a.recorded = err == nil
	return err
}

func (a *abort) unmark(r reserver) error {
	r, p, err := a.markerReport(r)
	if err != nil {
		return err
	}
	return r.register(p.own, 0)
}

// note records the result of a Preempt and Abort that was sent at a time.
func (a *abort) note(victim uint64, sent time.Time, err error) {
	if errors.Is(err, block.ErrNotSent) || errors.Is(err, statusConflict) {
		return
	}
	a.sent = true
	if err == nil {
		return
	}
	if a.open[victim] == nil {
		a.open[victim] = &attempt{since: sent}
	}
	a.unreviewed = true
	if errors.As(err, new(status)) {
		a.open[victim].failure = err
	}
}

// review judges the attempts that had no successful answer. One whose answer was lost has succeeded if
// the target takes the next command before it can have given up.
func (a *abort) review(r reserver) error {
	if len(a.open) == 0 {
		return nil
	}
	a.unreviewed = true
	if err := r.barrier(a.key); err != nil {
		return err
	}
	now := time.Now()
	p, err := r.report()
	if err != nil {
		return err
	}
	for victim, t := range a.open {
		switch listed := slices.Contains(p.Keys, victim); {
		case listed && t.failure == nil: // the command may still arrive
			t.since = now
			continue
		case listed:
		case t.failure != nil:
			a.doubt = fmt.Errorf("%w: the abort for key %#x has failed: %v", block.ErrUnproven, victim, t.failure)
		case now.Sub(t.since) >= abortGiveUp:
			a.doubt = fmt.Errorf("%w: the answer to the abort for key %#x was lost", block.ErrUnproven, victim)
		}
		delete(a.open, victim)
	}
	a.unreviewed = false
	return nil
}

// barrier returns when no abort is running: the target queues an Acquire behind it.
func (r reserver) barrier(key uint64) error {
	if err := r.send(opAcquire, actAcquire|registrantsOnly<<8, key, 0); !errors.Is(err, statusConflict) {
		return err
	}
	return nil
}

// confirm waits for the aborts of other nodes, and gives those a moment to remove their markers.
func (a *abort) confirm(r reserver) error {
	var end time.Time
	for {
		if err := r.barrier(a.key); err != nil {
			return err
		}
		p, err := r.ensure(a.key)
		switch {
		case err != nil || !p.marked:
			return err
		case end.IsZero():
			end = time.Now().Add(a.paths.config.timeouts.tick)
		case !ahead(end):
			return errAbortMarked
		}
		sleep(r.ctx, heldPause)
	}
}

// WaiveAborts implements block.Waiver. It removes the markers of all nodes.
func (m *multipath) WaiveAborts(ctx context.Context) (found bool, err error) {
	if err := m.awaitAbort(ctx); err != nil {
		return false, err
	}
	err = m.reserving(ctx, func(r reserver) error {
		if p, err := r.report(); err != nil || !p.marked {
			return err
		}
		found = true
		return r.asHost(r.markerHost(), func(r reserver) error {
			p, err := r.report()
			if err == nil {
				err = r.register(p.own, waiverKey)
			}
			if err != nil {
				return err
			}
			return errors.Join(r.preempt(actPreempt, waiverKey, []uint64{markerKey}), r.register(waiverKey, 0))
		})
	})
	if err != nil {
		return false, err
	}
	return m.config.Aborts.Waive() || found, nil
}

package clusterpool

import (
	"context"
	"errors"
	"sync"
	"time"

	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
)

const (
	parallelResyncs = 2 // on one node
	// progressInterval is the time between two reports of a resync to the catalog.
	progressInterval = 2 * time.Second
)

// repairer brings an owned volume back to the legs that it should have.
type repairer struct{ *owned }

// errNoStep says that no step of repair is possible and due now.
var errNoStep = errors.New("no step of repair is due")

// takeSteps takes the steps that are possible now. One that fails backs off, so the other legs get their
// turn. Failures are counted, because slow steps could become due again in turns without end.
func (r *repairer) takeSteps(ctx context.Context) {
	for failures := 0; failures < catalog.MaxCopies; {
		if err := r.step(ctx); errors.Is(err, errNoStep) {
			return
		} else if err != nil {
			failures++
		}
	}
}

// step takes the next step, and logs its failure. A leg that fails again soon after its resync waits
// longer each time.
func (r *repairer) step(ctx context.Context) error {
	s, v, err := r.legs.owner()
	if err != nil || ctx.Err() != nil {
		return errNoStep
	}
	m, began, step := r.manager, time.Now(), repairStep{}
	unequal := !v.Deleting && (v.Unequal || r.legs.mirror.Unequal())
	if !unequal {
		step = m.plan(s, v)
	}
	history := m.retries.of(step.key(v.ID))
	skip := history.unreadable && history.keepsFailing() && (m.env.KnowsBadRanges == nil || m.env.KnowsBadRanges())
	switch {
	case unequal && history.due():
		err = r.equalize(ctx, skip)
	case step.free != nil:
		err = r.free(s, v, step.free)
	case step.remove != nil:
		err = r.remove(step.remove.Number)
	case step.drop != nil:
		l := r.legs.byNumber(step.drop.Number)
		if l == nil { // the monitor has dropped it already
			return errNoStep
		}
		err = r.legs.drop(l, errFailedByHand)
	case step.add:
		u := m.newLeg(s, v)
		if u == nil { // a route has failed meanwhile
			return errNoStep
		}
		err = r.commit(*u)
	case step.resync != nil:
		err = r.resync(ctx, step.resync.Number, skip)
	default:
		return errNoStep
	}
	switch _, _, lost := r.legs.owner(); {
	case err != nil && lost == nil && ctx.Err() == nil:
		m.env.Warnf("volume %s: its repair is tried again in %v: %v", r.legs.name, m.retries.note(step.key(v.ID), began, err), err)
	case err == nil && (step.resync != nil || history.failures > 0):
		m.retries.note(step.key(v.ID), began, nil)
	}
	return err
}

func (r *repairer) remove(number uint32) error {
	u := catalog.Update{RemoveLeg: number, KeepCopies: r.manager.Level() >= release.Level04}
	return errors.Join(r.commit(u), r.legs.stamper.stamp())
}

func (r *repairer) equalize(ctx context.Context, skip bool) error {
	equalize := func() error {
		return r.legs.mirror.Equalize(func(bytes, _ uint64) error { return r.manager.pacer.pace(ctx, bytes) })
	}
	err := equalize()
	if isUnreadable(err) || err == nil && skip { // an earlier attempt may have skipped sectors, and not stored that
		err = r.copyAroundErrors(skip, equalize)
	}
	if _, v, lost := r.legs.owner(); err != nil || lost != nil || !v.Unequal {
		return errors.Join(err, lost)
	}
	r.equal.Store(true)
	return r.commit(catalog.Update{Equal: true})
}

var errErasing = errors.New("the label of a removed copy is still being erased")

// free erases the label of a removed leg, and frees its slabs. If the LUN fails meanwhile, free does not wait
// for it. The leg then stays open until its write has ended, which must not land in a slab that is free.
func (r *repairer) free(s *catalog.State, v *catalog.Volume, g *catalog.Leg) error {
	if l := r.legs.byNumber(g.Number); l != nil && l.fence == g.Fence {
		return errErasing
	}
	if !v.Deleting { // an adoption would miss the leg while the headers name it
		if err := r.legs.stamper.stamp(); err != nil {
			return err
		}
	}
	l, erased := r.legs.add(s, g), make(chan error, 1)
	go func() {
		err := l.slabs.Unlabel(r.legs.pool.Era, s.Clock)
		switch {
		case err == nil:
			_ = l.slabs.Deallocate() // the slabs are free in any case
		case errors.Is(err, block.ErrNoSpace) && l.slabs.Deallocate() == nil: // a copy-on-write file system needs space even to overwrite
			err = l.slabs.Unlabel(r.legs.pool.Era, s.Clock)
		}
		r.legs.remove(l)
		erased <- err
	}()
	for {
		select {
		case err := <-erased:
			if err != nil {
				return err
			}
			return r.commit(catalog.Update{FreeLeg: g.Number})
		case <-time.After(busyReview):
			if err := l.unreachable(r.manager.State()); err != nil {
				return err
			}
		}
	}
}

// resync makes a leg current. After a failure it is dropped, which fences the writes to it.
func (r *repairer) resync(ctx context.Context, number uint32, skip bool) error {
	select {
	case r.manager.pacer.turns <- struct{}{}:
		defer func() { <-r.manager.pacer.turns }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := time.Now()
	l, empty, err := r.attach(number)
	if l == nil {
		return err
	}
	total := uint64(0)
	if err == nil {
		err = r.copyAroundErrors(skip, func() error {
			return r.legs.mirror.Resync(&l.mirror, r.legs.mirror.Size(), empty, r.pace(ctx, l, &total))
		})
	}
	if err == nil {
		err = r.join(l)
	}
	switch {
	case err == nil:
		r.manager.env.Infof("volume %s: its copy on %s is current, after a resync of %d MiB in %v", r.legs.name, l.domain, total>>20, time.Since(began).Round(time.Millisecond))
	case errors.Is(err, errNeedless):
		if err = r.remove(number); err == nil {
			break
		}
		fallthrough
	case ctx.Err() == nil: // else the volume is being closed
		err = errors.Join(err, r.legs.drop(l, err))
	}
	return err
}

// attach lets a leg that is not current take the volume's writes. It gets its slabs, header and labels first.
func (r *repairer) attach(number uint32) (l *leg, empty bool, err error) {
	if err := errors.Join(r.legs.stamper.stamp(), r.legs.mirror.Track()); err != nil {
		return nil, false, err
	}
	// A stale leg can be salvaged until its resync begins, so that waits until a current one answers.
	if err := r.legs.mirror.Probe(); err != nil {
		return nil, false, err
	}
	if last := r.legs.byNumber(number); last != nil { // the cluster did not answer when it failed
		return nil, false, r.legs.drop(last, mirror.ErrDetached)
	}
	r.updating.Lock()
	defer r.updating.Unlock()
	_, before, err := r.legs.owner()
	if err != nil {
		return nil, false, err
	}
	if err := errors.Join(r.update(catalog.Update{Grant: &catalog.Grant{}}), r.update(catalog.Update{Resync: &catalog.Resync{Leg: number}})); err != nil {
		return nil, false, err
	}
	s, v, err := r.legs.owner()
	if err != nil {
		return nil, false, err
	}
	g := v.Leg(number)
	if g == nil || !s.Fenced(g) || g.Length() < v.Length {
		return nil, false, catalog.ErrStale
	}
	l = r.legs.add(s, g)
	if was := l.in(before); was != nil {
		l.mirror.Inherited = was.Inherited()
	}
	if err = r.legs.stamper.disown(l); err == nil {
		// The catalog counts more labels than the owner does after a return of slabs that was lost.
		err = l.slabs.Label(0, max(r.space.labels(), v.Labelled), r.legs.pool.Era, s.Clock)
	}
	if err == nil {
		r.legs.attach(l, false)
	}
	return l, g.State == catalog.Empty, err
}

// errNeedless ends a resync whose leg is no longer wanted, as after an evacuation was cancelled.
var errNeedless = errors.New("the copy is no longer needed")

// pace limits the rate of a resync, and reports its progress.
func (r *repairer) pace(ctx context.Context, l *leg, total *uint64) mirror.Pace {
	var reported time.Time
	return func(bytes, left uint64) error {
		*total = max(*total, left)
		if time.Since(reported) >= progressInterval {
			if s, v, err := r.legs.owner(); err == nil && l.in(v) != nil && r.manager.needless(s, v, l.in(v)) {
				return errNeedless
			}
			reported = time.Now()
			progress := catalog.Resync{Leg: l.number, Total: *total, Left: left, Copied: l.mirror.Copied, Fence: l.fence}
			if err := r.legs.mirror.Flush(); err != nil { // the next owner may go on from there
				return err
			}
			_ = r.commit(catalog.Update{Resync: &progress}) // the last one stays true
		}
		return r.manager.pacer.pace(ctx, bytes)
	}
}

// join makes a resynced leg current: in the headers first, so that they never name fewer legs than
// the catalog.
func (r *repairer) join(l *leg) error {
	if err := r.legs.stamper.join(l); err != nil {
		return err
	}
	for {
		err := r.manager.propose(r.legs.life, &catalog.Change{Join: new(r.legs.ref(l))})
		_, v, lost := r.legs.owner()
		switch {
		case lost != nil:
			return lost
		case l.in(v) != nil && l.in(v).State == catalog.Current:
			r.legs.attach(l, true)
			return nil
		case !errors.Is(err, ErrUnavailable):
			return errors.Join(mirror.ErrDetached, err)
		}
	}
}

// pacer limits the rate of all resyncs of a node.
type pacer struct {
	rate  func() uint64
	turns chan struct{} // has an entry for each resync

	mu   sync.Mutex // protects next
	next time.Time
}

func (p *pacer) pace(ctx context.Context, bytes uint64) error {
	p.mu.Lock()
	delay := max(time.Until(p.next), 0)
	p.next = time.Now().Add(delay + time.Duration(bytes*uint64(time.Second)/max(p.rate(), 1)))
	p.mu.Unlock()
	wait.Sleep(ctx, delay)
	return ctx.Err()
}

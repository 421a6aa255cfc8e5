package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/internal/background"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/pool"
)

const (
	scrubChunk = 1 << 20
	// scrubReport is the time between two reports of a scrub to the catalog, from which it resumes.
	scrubReport = 10 * time.Second
	// scrubRetry is the pause after a scrub has failed.
	scrubRetry = time.Minute
)

// SetIntegrity changes a pool's settings for checksums and scrubs, or starts or stops a scrub.
func (m *Manager) SetIntegrity(ctx context.Context, c catalog.SetIntegrity) error {
	if err := m.Level().Require(release.Level04, "checksumming and scrubbing a pool"); err != nil {
		return err
	}
	err := m.propose(ctx, &catalog.Change{Integrity: &c})
	if err == nil { // not after a failure: the housekeeper calls this too, and would retry without a pause
		m.chores.Notify()
	}
	return err
}

// StartScrub begins a scrub of a pool. If an unfinished scrub was stopped, it resumes that one instead.
func (m *Manager) StartScrub(ctx context.Context, name string) error {
	s := m.State()
	p := s.Pools[name]
	if p == nil {
		return fmt.Errorf("pool %s: %w", name, catalog.ErrNotFound)
	}
	c := catalog.SetIntegrity{Pool: name, Round: p.Integrity.Round, Start: time.Now().Unix()}
	if p.Integrity.Stopped && slices.ContainsFunc(s.VolumesOf(name), p.AwaitsScrub) {
		c.Start, c.Resume = 0, true
	}
	return m.SetIntegrity(ctx, c)
}

// StopScrub pauses the scrub of a pool, until the next one is started.
func (m *Manager) StopScrub(ctx context.Context, name string) error {
	p := m.State().Pools[name]
	if p == nil {
		return fmt.Errorf("pool %s: %w", name, catalog.ErrNotFound)
	}
	return m.SetIntegrity(ctx, catalog.SetIntegrity{Pool: name, Round: p.Integrity.Round, Stop: true})
}

// startScrubs begins the scrubs that are due. Every node proposes them, and the catalog accepts the first proposal.
func (m *Manager) startScrubs(s *catalog.State) {
	for _, name := range slices.Sorted(maps.Keys(s.Pools)) {
		i := s.Pools[name].Integrity
		due := i.Interval() > 0 && time.Since(time.Unix(i.Began, 0)) >= time.Duration(i.Interval())*24*time.Hour
		if due && !s.Pools[name].Adopting && m.Level() >= release.Level04 {
			_ = m.SetIntegrity(m.life, catalog.SetIntegrity{Pool: name, Round: i.Round, Start: time.Now().Unix()}) // the next round tries again
		}
	}
}

// needsScrub reports whether a volume awaits a scrub, and an owner on this node could run it now. A repair comes first.
func (m *Manager) needsScrub(s *catalog.State, v *catalog.Volume) bool {
	p := s.Pools[v.Pool]
	if p.Integrity.Stopped || m.Level() < release.Level04 || !p.AwaitsScrub(v) && !m.getsChecksums(s, v) {
		return false
	}
	return m.WhyScrubWaits(s, v) == nil
}

// WhyScrubWaits says what keeps this node from scrubbing a volume; nil if nothing does.
func (m *Manager) WhyScrubWaits(s *catalog.State, v *catalog.Volume) error {
	if i := slices.IndexFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current && !m.reachable(&g) }); i >= 0 {
		return fmt.Errorf("its copy on %s is unreachable", v.Legs[i].Domain)
	}
	if v.Unequal || m.needsRepair(s, v) {
		return errRepairing
	}
	return nil
}

var errRepairing = errors.New("its copies are being repaired")

// scrubIdle scrubs the volumes without an owner, one after the other.
func (h *housekeeper) scrubIdle() {
	maps.DeleteFunc(h.scrubFailed, func(_ catalog.ID, at time.Time) bool { return time.Since(at) > scrubRetry })
	due := func(s *catalog.State, v *catalog.Volume) bool {
		return v != nil && v.Owner == "" && h.scrubFailed[v.ID].IsZero() && h.needsScrub(s, v)
	}
	before := h.State()
	for _, v := range h.surveyOf(before).toScrub {
		if !due(before, v) {
			continue
		}
		if !h.scrubbing.take(h.life) {
			return
		}
		if s := h.State(); due(s, s.Volumes[v.ID]) {
			err := h.repair(v.ID, func(ctx context.Context, o *owned) error { return o.scrub(ctx) })
			if err != nil && !errors.Is(err, catalog.ErrStale) {
				h.scrubFailed[v.ID] = time.Now()
			}
		}
		h.scrubbing.give()
	}
}

// keepScrubbed scrubs an open volume whenever that is due.
func (o *owned) keepScrubbed(ctx context.Context) {
	m := o.manager
	changed, stop := m.watchVolume(o.legs.id)
	defer stop()
	for {
		if s, v, err := o.legs.owner(); err == nil && m.needsScrub(s, v) && m.scrubbing.take(ctx) {
			err := o.scrub(ctx)
			m.scrubbing.give()
			if err != nil {
				wait.Sleep(ctx, scrubRetry)
			}
		}
		select {
		case <-changed:
		case <-time.After(scrubRetry): // poll, since changes of the level and the routes do not show in the catalog
		case <-ctx.Done():
			return
		}
	}
}

// A turn is a mutex whose wait can be cancelled. It is a channel with room for one token.
type turn chan struct{}

func (t turn) take(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (t turn) give() { <-t }

// scrub continues the scrub of a volume until it is done, stopped, or has to give way to a repair.
func (o *owned) scrub(ctx context.Context) error {
	err := o.addChecksums()
	if err == nil {
		err = o.withPool(func(inner *pool.Pool) error {
			return (&scrubber{owned: o, inner: inner, pacer: &scrubPacer{manager: o.manager}}).run(ctx)
		})
	}
	if _, _, lost := o.legs.owner(); err != nil && lost == nil && ctx.Err() == nil {
		o.manager.env.Warnf("volume %s: its scrub has failed, and is tried again in %v: %v", o.legs.name, scrubRetry, err)
	}
	return err
}

// withPool calls f with the volume's private pool, which knows the blocks in use. A volume that is held only for a
// repair has no open private pool, so withPool opens it read-only.
func (o *owned) withPool(f func(*pool.Pool) error) error {
	if o.content != nil {
		return f(o.content.pool)
	}
	inner, err := pool.OpenElastic(o.legs.mirror, pool.Elastic{Account: o.manager.env.Account, ReadOnly: true})
	if err != nil {
		return err
	}
	defer inner.Close()
	return f(inner)
}

// scrubber reads an owned volume from all its legs.
type scrubber struct {
	*owned
	inner *pool.Pool
	pacer *scrubPacer

	progress catalog.Scrub
	compared uint64 // the legs' checksums were compared up to this offset
}

func (r *scrubber) run(ctx context.Context) error {
	defer background.Enter()()
	for first := true; ; first = false {
		s, v, err := r.legs.owner()
		if err != nil || !r.manager.needsScrub(s, v) || !s.Pools[v.Pool].AwaitsScrub(v) || r.legs.mirror.Unequal() {
			return err
		}
		if first && !v.Scrub.Done {
			r.progress = v.Scrub
		}
		r.pacer.review(s, v)
		// Unflushed writes would be read from the copy that the route keeps, or from a disk's cache.
		if err := r.legs.mirror.Flush(); err != nil {
			return err
		}
		// While checksums are incomplete, free blocks get one too: after a crash, a block that is free now may be in
		// use again.
		all := v.Checksums.Salt != 0 && !v.Checksums.Complete
		for began := time.Now(); err == nil && r.progress.Offset < r.legs.mirror.Size() && time.Since(began) < scrubReport && !r.stopped(); {
			err = r.step(ctx, all)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err := errors.Join(err, r.report(err == nil && r.progress.Offset >= r.legs.mirror.Size())); err != nil || r.progress.Done {
			return err
		}
	}
}

func (r *scrubber) stopped() bool {
	p := r.manager.State().Pools[r.legs.pool.Name]
	return p == nil || p.Integrity.Stopped
}

// step scrubs the next chunk. It skips an unused chunk, unless all is set.
func (r *scrubber) step(ctx context.Context, all bool) (err error) {
	m, p := r.legs.mirror, &r.progress
	n := min(scrubChunk, m.Size()-p.Offset)
	if !all && r.inner.Unused(p.Offset, n) {
		p.Offset += n
		return ctx.Err()
	}
	var found mirror.Findings
	err = r.pacer.pace(ctx, n, func() (err error) {
		if p.Offset >= r.compared {
			if r.compared, err = m.ScrubChecksums(p.Offset); err != nil {
				return err
			}
		}
		found, err = m.Scrub(p.Offset, n, r.inner.Holds)
		return err
	})
	if err == nil {
		p.Offset = p.Offset + n
		p.Repaired = p.Repaired + found.Repaired
		p.Lost = p.Lost + found.Lost
		p.Differing = p.Differing + found.Differing
	}
	return err
}

// report commits the scrub's progress to the catalog. If the scrub is done and has found no lost or differing block,
// the volume's checksums are complete.
func (r *scrubber) report(done bool) error {
	m, p := r.manager, r.progress
	if err := r.legs.mirror.StoreChecksums(); err != nil {
		return err
	}
	s, v, err := r.legs.owner()
	if err != nil {
		return err
	}
	u := catalog.Update{Scrub: &p}
	p.Round = s.Pools[v.Pool].Integrity.Round
	if done {
		p.Done, p.Ended = true, time.Now().Unix()
		r.legs.reportDamage() // first, so that whoever waits for the scrub's end finds the damage recorded
	}
	if c := v.Checksums; done && r.legs.mirror.HasChecksums() && !c.Complete && p.Lost+p.Differing == 0 {
		c.Complete, u.Checksums = true, &c
	}
	if err := r.commit(u); err != nil {
		return err
	}
	r.progress = p
	if done && p.Repaired+p.Lost+p.Differing > 0 {
		m.env.Warnf("volume %s: its scrub has repaired %d blocks; %d have no sound copy, and %d differ without a checksum", r.legs.name, p.Repaired, p.Lost, p.Differing)
	}
	if u.Checksums == nil {
		return nil
	}
	r.legs.mirror.CompleteChecksums()
	m.env.Infof("volume %s: all its data has checksums now", r.legs.name)
	return r.legs.stamper.stamp()
}

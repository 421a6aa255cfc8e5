package clusterpool

import (
	"context"
	"time"

	"ringo/storage/catalog"
)

const (
	// sweepInterval is the least time for which a region is idle before its bit is cleared.
	sweepInterval = 30 * time.Second
	// reportInterval is how often an owner looks whether a report is due; see reportIfDue.
	reportInterval = time.Minute
)

// maintain starts the upkeep of an open volume. Each part waits for other things, so each has its
// own goroutine.
func (o *owned) maintain() {
	var ctx context.Context
	ctx, o.stop = context.WithCancel(o.legs.life)
	o.work.Go(func() { o.followCatalog(ctx) })
	o.work.Go(func() { o.keepSpace(ctx) })
	o.work.Go(func() { o.keepCompact(ctx) })
	o.work.Go(func() { o.keepRepaired(ctx) })
	o.work.Go(func() { o.keepChecksums(ctx) })
	o.work.Go(func() { o.keepScrubbed(ctx) })
}

// followCatalog stamps the headers and lets the volume grow when the catalog changes. It ends the
// volume's I/O when this node has lost it.
func (o *owned) followCatalog(ctx context.Context) {
	redefined := o.manager.redefined.Watch()
	defer redefined.Close()
	changed, stop := o.manager.watchVolume(o.legs.id)
	defer stop()
	for last := (*catalog.Volume)(nil); ; {
		_, v, err := o.legs.owner()
		if err != nil {
			o.sever()
			return
		}
		var retry <-chan time.Time
		if v != last {
			if o.legs.find((*leg).spansLUNs) != nil {
				o.legs.follow()
			}
			last = v
			if o.legs.stamper.stamp() != nil || o.growIfAsked() != nil {
				last, retry = nil, time.After(time.Second)
			}
		}
		select {
		case <-changed:
		case <-retry:
		case <-redefined.C:
			last = nil
		case <-ctx.Done():
			return
		}
	}
}

// growIfAsked applies a size that a user has given the volume since it was last reported.
func (o *owned) growIfAsked() error {
	if v, err := o.askedToGrow(); v == nil {
		return err
	}
	o.resizing.Lock()
	defer o.resizing.Unlock()
	v, err := o.askedToGrow() // a shrink may have come between
	if v == nil {
		return err
	}
	if err := o.followSize(v); err != nil {
		return err
	}
	o.noteSize(v)
	return nil
}

// askedToGrow returns the volume if the catalog has another size than was last reported, and otherwise nil.
func (o *owned) askedToGrow() (*catalog.Volume, error) {
	o.reporting.Lock()
	defer o.reporting.Unlock()
	_, v, err := o.legs.owner()
	if err != nil || v.Size == o.reported.Size {
		return nil, err
	}
	return v, nil
}

// noteSize records that the catalog's size was dealt with, so that the next report may replace it.
func (o *owned) noteSize(v *catalog.Volume) {
	o.reporting.Lock()
	defer o.reporting.Unlock()
	o.reported.Size = v.Size
}

// keepChecksums stores the checksums of new writes, and clears the bitmap. An idle volume wakes it only for sweeps.
func (o *owned) keepChecksums(ctx context.Context) {
	hurry := o.hurry.Watch()
	defer hurry.Close()
	unstored := o.legs.unstored.Watch()
	defer unstored.Close()
	for swept := time.Now(); ; {
		pause, m := time.Second, o.legs.mirror
		switch { // after an error the checksums stay in memory, and their bits stay set
		case time.Since(swept) >= sweepInterval:
			_ = m.Sweep()
			swept = time.Now()
		case o.hurried.Load():
			_ = m.StoreChecksums()
			pause = busyReview
		default:
			_ = m.StoreSomeChecksums(storesPerSecond)
		}
		if !o.hurried.Load() && !m.HasUnstoredChecksums() {
			select {
			case <-unstored.C: // the pause lets more writes join this one
			case <-time.After(time.Until(swept.Add(sweepInterval))):
				continue
			case <-hurry.C:
				continue
			case <-ctx.Done():
				return
			}
		}
		select {
		case <-time.After(pause):
		case <-hurry.C:
		case <-ctx.Done():
			return
		}
	}
}

// keepSpace refills and returns the reserve, and reports the volume's use and the failures of its merges.
func (o *owned) keepSpace(ctx context.Context) {
	shortage := o.manager.shortage.Watch()
	defer shortage.Close()
	review, merges, report := time.NewTimer(time.Second), time.NewTicker(sweepInterval), time.NewTimer(0)
	defer review.Stop()
	defer merges.Stop()
	defer report.Stop()
	for mergeFails, reviewing := false, true; ; {
		select {
		case <-o.space.due:
			o.space.refill()
		case <-shortage.C:
			if !reviewing {
				reviewing = true
				review.Reset(time.Second)
			}
		case <-review.C:
			o.space.giveBack(ctx)
			reviewing = o.manager.isShort.Load()
			if reviewing {
				review.Reset(time.Second) // others get their turn after one that has timed out
			}
		case <-merges.C:
			err := o.content.pool.MergeError()
			if err != nil && !mergeFails {
				o.manager.env.Warnf("volume %s: %v", o.legs.name, err)
			}
			mergeFails = err != nil
		case <-report.C:
			if _, v, err := o.legs.owner(); err == nil && !v.Incomplete {
				if o.reportIfDue() == nil { // else it is repeated
					o.deleteUnlisted()
				}
			}
			report.Reset(reportInterval)
		case <-ctx.Done():
			return
		}
	}
}

// keepRepaired takes each step of repair that becomes possible.
func (o *owned) keepRepaired(ctx context.Context) {
	r := repairer{owned: o}
	changed, stop := o.manager.watchVolume(o.legs.id)
	defer stop()
	for {
		s, newer := o.manager.env.Log.State() // a step may wait for the slabs that another volume frees
		var later <-chan time.Time
		if v := s.Volumes[o.legs.id]; v != nil && (!settled(s, v) || o.legs.mirror.Unequal()) {
			if r.step(ctx) == nil {
				continue
			}
			later = time.After(time.Second)
		} else {
			later, newer = time.After(sweepInterval), nil
		}
		select {
		case <-changed:
		case <-newer:
		case <-later:
		case <-ctx.Done():
			return
		}
	}
}

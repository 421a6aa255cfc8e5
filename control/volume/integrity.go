package volume

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/log"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
)

// Scrub starts a scrub of a pool, or pauses it.
func (m *Manager) Scrub(ctx context.Context, pool string, r v1.ScrubRequest) (v1.Integrity, error) {
	return m.changeIntegrity(pool, func(pools *clusterpool.Manager, now *v1.Integrity) error {
		switch running := now.Scrub.State == v1.ScrubRunning; {
		case r.Stop && !running:
			return errcode.Conflict.New("no scrub of pool "+pool+" is running", "")
		case r.Stop:
			return pools.StopScrub(ctx, pool)
		case running:
			return nil
		}
		return pools.StartScrub(ctx, pool)
	})
}

// SetIntegrity turns the checksums of a pool on or off, or sets the interval of its scrubs.
func (m *Manager) SetIntegrity(ctx context.Context, pool string, s v1.IntegritySettings) (v1.Integrity, error) {
	c := catalog.SetIntegrity{Pool: pool, ScrubDays: s.ScrubDays}
	if s.Checksums != nil {
		c.NoChecksums = new(!*s.Checksums)
	}
	if s.ScrubDays != nil && *s.ScrubDays == 0 {
		c.ScrubDays = new(-1)
	}
	return m.changeIntegrity(pool, func(pools *clusterpool.Manager, _ *v1.Integrity) error { return pools.SetIntegrity(ctx, c) })
}

// changeIntegrity applies change to a pool, and returns the pool's new integrity status.
func (m *Manager) changeIntegrity(pool string, change func(*clusterpool.Manager, *v1.Integrity) error) (v1.Integrity, error) {
	pools, err := m.checkable(pool)
	if err == nil {
		err = change(pools, describeIntegrity(pools, pool))
	}
	if err != nil {
		return v1.Integrity{}, err
	}
	return *describeIntegrity(pools, pool), nil
}

func describeIntegrity(pools *clusterpool.Manager, name string) *v1.Integrity {
	s := pools.State()
	p := s.Pools[name]
	if p == nil {
		return &v1.Integrity{Scrub: v1.Scrub{State: v1.ScrubNone}}
	}
	volumes := slices.DeleteFunc(s.VolumesOf(name), func(v *catalog.Volume) bool { return !v.Listed() || v.Incomplete })
	x := &v1.Integrity{Checksums: !p.Integrity.NoChecksums, ScrubDays: p.Integrity.Interval(), Scrub: v1.Scrub{State: v1.ScrubNone}}
	for _, v := range volumes {
		if v.Damaged {
			x.Damaged = append(x.Damaged, v.FullName())
		}
		if v.Checksums.Complete {
			continue
		}
		x.Unprotected++
		switch err := pools.WhyNoChecksums(s, v); {
		case v.Checksums.Salt == 0 && err != nil:
			x.Why = fmt.Sprintf("%s: %v", v.FullName(), err)
		case v.Checksums.Salt != 0 && v.Scrub.Done:
			x.Why = v.FullName() + ": its copies are damaged or differ; the next scrub tries again"
		}
	}
	if pools.Level() >= release.Level04 {
		x.Scrub = describeScrub(pools, s, p, volumes)
	}
	return x
}

func describeScrub(pools *clusterpool.Manager, s *catalog.State, p *catalog.Pool, volumes []*catalog.Volume) v1.Scrub {
	i, x, ended := p.Integrity, v1.Scrub{State: v1.ScrubDone}, p.Integrity.Began
	began := time.Unix(i.Began, 0).UTC()
	if i.Interval() > 0 && i.Began != 0 {
		x.Next = new(began.AddDate(0, 0, i.Interval()))
	}
	for _, v := range volumes {
		layout, progress := slab.LayoutOf(p, &v.Description), v.Scrub
		size := layout.Data(v.Length)
		if !p.AwaitsScrub(v) {
			progress.Offset, ended = size, max(ended, progress.Ended)
		} else {
			x.State = v1.ScrubRunning
			if progress.Done { // that progress belongs to an earlier scrub
				progress = catalog.Scrub{}
			}
		}
		if why := pools.WhyScrubWaits(s, v); why != nil && p.AwaitsScrub(v) {
			x.Waiting = log.Printable(fmt.Sprintf("%s: %v", v.FullName(), why))
		}
		x.Total, x.Done = x.Total+size, x.Done+min(progress.Offset, size)
		x.Repaired, x.Lost, x.Differing = x.Repaired+progress.Repaired, x.Lost+progress.Lost, x.Differing+progress.Differing
	}
	if i.Round > 0 {
		x.Began = &began
	}
	switch {
	case x.State == v1.ScrubRunning && i.Stopped:
		x.State, x.Waiting = v1.ScrubStopped, ""
	case x.State == v1.ScrubRunning:
	case i.Round == 0 && ended == i.Began:
		x.State = v1.ScrubNone
	default:
		x.Ended = new(time.Unix(ended, 0).UTC())
	}
	return x
}

func describeChecksums(c catalog.Checksums) string {
	switch {
	case c.Complete:
		return v1.ChecksumsComplete
	case c.Salt != 0:
		return v1.ChecksumsPartial
	}
	return v1.ChecksumsNone
}

package clusterpool

import (
	"context"
	"errors"
	"time"

	"ringo/internal/background"
	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

const (
	// compactReview is how often an open volume looks for slabs that it could return.
	compactReview = 15 * time.Second
	// slackTime is how long that must last, since a guest often fills free space again. A pool that is short of space
	// does not wait.
	slackTime = 2 * time.Minute
	// compactRetry is the pause after a compaction has failed, as at a bad sector.
	compactRetry = 10 * time.Minute
	// A volume is compacted once that frees a slab, and 1/slackShare of what it has. In a pool that is short of space a
	// slab is enough.
	slackShare = 16
	// briefCompaction is how long the deletion of a snapshot compacts a volume that no VM uses.
	briefCompaction = 10 * time.Second
)

// keepCompact returns the slabs that the volume has needed for deleted snapshots and discarded data.
func (o *owned) keepCompact(ctx context.Context) {
	for tight := time.Now(); wait.Sleep(ctx, compactReview); {
		s, v, err := o.legs.owner()
		switch {
		case err != nil || !o.worthCompacting(s, v):
		case time.Since(tight) < slackTime && !short(s, v):
			continue
		case !o.tryCompacting(ctx):
			wait.Sleep(ctx, compactRetry)
		}
		tight = time.Now()
	}
}

// tryCompacting compacts the volume in the background, and logs a failure that may last.
func (o *owned) tryCompacting(ctx context.Context) (ok bool) {
	defer background.Enter()()
	err := o.compact(func(bytes uint64) error { return o.manager.pacer.pace(ctx, bytes) })
	if _, _, lost := o.legs.owner(); err == nil || lost != nil || ctx.Err() != nil || errors.Is(err, pool.ErrFrozen) {
		return true
	}
	o.manager.env.Warnf("volume %s: returning its free space has failed, and is tried again in %v: %v", o.legs.name, compactRetry, err)
	return false
}

func (o *owned) worthCompacting(s *catalog.State, v *catalog.Volume) bool {
	if v.Incomplete || v.Sealed || v.Unequal || o.legs.degraded() {
		return false
	}
	visible := o.space.visible()
	least := max(o.legs.layout.Load().Slabs(o.content.pool.Needs()-o.content.pool.Slack()), v.Checksums.Slabs)
	return least < visible && (visible-least >= visible/slackShare || short(s, v))
}

// compact moves the volume's data to its first slabs, and returns the others.
func (o *owned) compact(pace func(bytes uint64) error) error {
	moved := o.content.pool.Compact(pace)
	// A leg that was dropped before the last move still names the old places, and could not be salvaged without them.
	err := o.content.pool.Cut(func(needs uint64) {
		if !o.legs.degraded() {
			o.space.hide(needs)
		}
	})
	o.space.endHiding()
	if err == nil {
		err = o.space.giveBackReserve()
	}
	return errors.Join(moved, err)
}

// errEnough ends a compaction whose time is up.
var errEnough = errors.New("the compaction has had its time")

// compactIfUnused follows an operation that has freed space in a volume. If no VM uses the volume, nothing else would
// return that space. So it compacts the volume then, at most for a time.
func (o *owned) compactIfUnused(limit time.Duration) {
	began := time.Now()
	unused := func(uint64) error {
		_, v, err := o.legs.owner()
		if err != nil || v.Holder != task || time.Since(began) >= limit {
			return errEnough
		}
		return nil
	}
	s, v, err := o.legs.owner()
	if err == nil && v.Holder == task && (o.content.pool.Merging() || o.worthCompacting(s, v)) {
		_ = o.content.pool.Compact(unused) // the release returns the slabs, and the volume's next user does the rest
	}
}

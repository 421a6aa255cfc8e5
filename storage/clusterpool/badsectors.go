package clusterpool

import (
	"errors"
	"fmt"
	"slices"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// loadBadRanges tells a mirror which sectors only one leg may hold.
func loadBadRanges(m *mirror.Mirror, v *catalog.Volume) {
	var all []mirror.BadRange
	for _, r := range v.Unreadable {
		all = append(all, mirror.BadRange(r))
	}
	m.SetBadRanges(all)
}

// storeBadRanges gives the mirror's bad ranges to the catalog and to the headers.
func (o *owned) storeBadRanges() error {
	o.updating.Lock()
	all := []catalog.BadRange{}
	for _, r := range o.legs.mirror.BadRanges() {
		all = append(all, catalog.BadRange(r))
	}
	err := fmt.Errorf("it has more than %d ranges of unreadable sectors", slab.MaxBadRanges)
	if len(all) <= slab.MaxBadRanges {
		err = o.update(catalog.Update{Unreadable: &all})
	}
	o.updating.Unlock()
	if err != nil {
		return err
	}
	return o.legs.stamper.stamp()
}

// copyAroundErrors runs a copy between the legs that passes over bad sectors in free space, and with skip
// over a few others too.
func (r *repairer) copyAroundErrors(skip bool, copy func() error) error {
	m := r.legs.mirror
	policy := mirror.ErrorPolicy{Skip: skip}
	if r.content != nil {
		policy.Unused, policy.Holds = r.content.pool.Unused, r.content.pool.Holds
	} else if inner, err := pool.OpenElastic(m, pool.Elastic{Account: r.manager.env.Account, ReadOnly: true}); err == nil {
		defer inner.Close()
		policy.Unused, policy.Holds = inner.Unused, inner.Holds
	}
	m.SetErrorPolicy(policy)
	err := copy()
	m.SetErrorPolicy(mirror.ErrorPolicy{})
	if bad, ok := errors.AsType[*mirror.UnreadableError](err); ok {
		if from := r.legs.byNumber(bad.Leg); from != nil {
			return fmt.Errorf("its current copy on %s: %w", from.domain, err)
		}
	}
	_, v, lost := r.legs.owner()
	if err != nil || lost != nil {
		return errors.Join(err, lost)
	}
	same := func(a mirror.BadRange, b catalog.BadRange) bool { return catalog.BadRange(a) == b }
	if slices.EqualFunc(m.BadRanges(), v.Unreadable, same) {
		return nil
	}
	if err := r.storeBadRanges(); err != nil {
		return err
	}
	r.manager.env.Warnf("volume %s: its copies leave out sectors that cannot be read; reads of them fail until they are written again", r.legs.name)
	return nil
}

// isUnreadable reports whether a repair has failed at its source.
func isUnreadable(err error) bool {
	_, ok := errors.AsType[*mirror.UnreadableError](err)
	return ok
}

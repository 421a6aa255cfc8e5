package clusterpool

import (
	"errors"
	"maps"
	"slices"
	"time"

	"ringo/storage/catalog"
)

const (
	// The monitor looks at the legs seldom while all routes work, and often while one does not.
	idleReview = 2 * time.Second
	busyReview = 100 * time.Millisecond
	// takeoverFenceLimit replaces fenceLimit when a running VM has taken the volume over, for a leg on the lost node's
	// own disk.
	takeoverFenceLimit = busyReview
)

var (
	errNotFenced    = errors.New("its last owner cannot be fenced there")
	errFailedByHand = errors.New("an administrator has failed the disk or LUN")
)

// monitor drops failed legs, for all volumes in one log entry. It takes no volume's lock, because the holder of one may
// be waiting for such a leg.
func (m *Manager) monitor() {
	routes, failures := m.routes.Watch(), m.failures.Watch()
	defer routes.Close()
	defer failures.Close()
	for {
		pause := idleReview
		if m.review() {
			pause = busyReview
		}
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-routes.C:
		case <-failures.C:
		case <-m.life.Done():
			return
		}
		t.Stop()
	}
}

// review looks at all open legs, and reports whether one is in trouble.
func (m *Manager) review() (busy bool) {
	m.mu.Lock()
	sets := m.sets
	m.mu.Unlock()
	var drop []catalog.LegRef
	state := m.State()
	reasons, counts := map[string]error{}, map[string]int{}
	for _, set := range sets {
		urgent := set.takenOver.Load() != nil
		for _, l := range set.list() {
			if !urgent && l.ready() && l.failure() == nil && time.Since(l.opened) > m.fenceLimit()+idleReview && !l.failedByHand(state) {
				continue
			}
			busy = busy || urgent || !l.ready() || l.failure() != nil
			if why := set.review(l); why != nil {
				drop = append(drop, set.ref(l))
				if !isUnreadable(why) { // otherwise the leg is sound, and its resync reports the error
					reasons[l.domain] = why
					counts[l.domain]++
				}
			}
		}
	}
	if len(drop) > 0 && m.propose(m.life, &catalog.Change{Drop: drop}) == nil {
		for _, domain := range slices.Sorted(maps.Keys(counts)) {
			m.env.Warnf("%d mirrored volumes are degraded, without their copies on %s: %v", counts[domain], domain, reasons[domain])
		}
	}
	return busy
}

func (s *legSet) ref(l *leg) catalog.LegRef {
	return catalog.LegRef{Volume: s.id, Epoch: s.epoch.Load(), Leg: l.number, Fence: l.fence}
}

// review says why a leg is to be dropped; nil if it stays. A current leg does until another is usable.
// A reader cannot drop one, and only takes its reads back from it.
func (s *legSet) review(l *leg) (why error) {
	if s.epoch.Load() == 0 {
		if l.unreachable(s.manager.State()) != nil && s.find((*leg).ready) != nil {
			s.mirror.Recall(&l.mirror)
		}
		return nil
	}
	state, v, err := s.owner()
	if err != nil || l.in(v) == nil || l.in(v).State == catalog.Removed {
		return nil
	}
	if why = l.failure(); why == nil {
		why = l.unreachable(state)
	}
	if why == nil && l.failedByHand(state) {
		why = errFailedByHand
	}
	if why == nil && (time.Since(l.opened) > s.manager.fenceLimit() && !state.Fenced(l.in(v)) || s.lostWithOwner(state, l)) {
		why = errNotFenced
	}
	survivor := func(o *leg) bool {
		g := o.in(v)
		return o != l && g != nil && g.State == catalog.Current && !o.spare.Load() && o.ready() && state.Fenced(g) &&
			(!o.failedByHand(state) || !errors.Is(why, errFailedByHand))
	}
	if why == nil || l.in(v).State == catalog.Current && s.find(survivor) == nil {
		return nil
	}
	return why
}

// lostWithOwner reports whether a takeover should go on without a leg, because the leg is on the disk of a node that
// has not answered its fence. Waiting for the connection to that node to time out would take seconds.
func (s *legSet) lostWithOwner(state *catalog.State, l *leg) bool {
	at := s.takenOver.Load()
	return at != nil && time.Since(*at) >= takeoverFenceLimit && slices.ContainsFunc(*l.luns.Load(), func(x legLUN) bool {
		lun := state.LUNs[x.id]
		return lun != nil && lun.Node != "" && lun.Routes[lun.Node].Number == 0
	})
}

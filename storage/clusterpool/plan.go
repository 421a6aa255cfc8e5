package clusterpool

import (
	"slices"
	"time"

	"ringo/internal/release"
	"ringo/storage/catalog"
)

// replaceAfter is how long a leg may be unreachable, or fail its resyncs, before a new leg is made elsewhere.
const replaceAfter = 10 * time.Minute

// whole reports whether a volume has exactly the number of legs that it should, all current and equal.
func whole(v *catalog.Volume) bool {
	return !v.Unequal && !v.Deleting && len(v.Legs) == v.Copies && v.Count(catalog.Current) == v.Copies
}

// settled reports whether a volume needs no repair: it is whole, and none of its legs has to move.
func settled(s *catalog.State, v *catalog.Volume) bool {
	return whole(v) && !s.Moving(v) && v.CountDomains(isCurrent) == v.Copies
}

func isCurrent(g *catalog.Leg) bool { return g.State == catalog.Current }

// repairStep is what the owner of a volume does next. At most one field is set.
type repairStep struct {
	free, resync, remove, drop *catalog.Leg
	add                        bool
}

// key identifies the step in the record of failed attempts.
func (s repairStep) key(volume catalog.ID) stepKey {
	switch {
	case s.free != nil:
		return stepKey{volume, s.free.Number, true}
	case s.resync != nil:
		return stepKey{volume, s.resync.Number, false}
	}
	return stepKey{volume: volume}
}

// plan chooses the next step that is possible and due now. A leg that is leaving is removed only when another
// has taken its place.
func (m *Manager) plan(s *catalog.State, v *catalog.Volume) (step repairStep) {
	history := func(step repairStep) attempts { return m.retries.of(step.key(v.ID)) }
	due := history(repairStep{}).due()
	// A stale leg stays while it may be all that is left to salvage.
	served := slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool {
		return g.State == catalog.Current && m.reachable(&g) && !s.OnLUN(&g, catalog.Failed)
	})
	var lastResort *catalog.Leg // a leaving leg, which is resynced only if there is no other step
	for i := range v.Legs {
		g := &v.Legs[i]
		failed, resyncs := s.OnLUN(g, catalog.Failed), history(repairStep{resync: g})
		usable := m.reachable(g) && s.Fenced(g) && !failed
		switch {
		case g.State == catalog.Removed:
			if usable && len(v.Readers) == 0 && history(repairStep{free: g}).due() {
				return repairStep{free: g}
			}
		case g.State == catalog.Current:
			if failed && served && due {
				return repairStep{drop: g}
			}
		case m.needless(s, v, g):
			if served && due {
				return repairStep{remove: g}
			}
		case !usable || !resyncs.due() || !s.CanCatchUp(v, g):
		case s.Leaving(g):
			lastResort = g
		case step.resync == nil || resyncs.failures <= history(step).failures:
			step.resync = g
		}
	}
	if step.resync != nil || v.Deleting {
		return step
	}
	if due {
		step.remove = m.surplus(s, v)
		step.add = step.remove == nil && v.CountDomains(m.stays(s, v)) < v.Copies && m.newLeg(s, v) != nil
	}
	if step == (repairStep{}) {
		step.resync = lastResort
	}
	return step
}

// stays returns a function that selects the legs of a volume that need no replacement.
func (m *Manager) stays(s *catalog.State, v *catalog.Volume) func(*catalog.Leg) bool {
	return func(g *catalog.Leg) bool {
		if g.State == catalog.Removed || s.Leaving(g) || m.lost(g) {
			return false
		}
		return g.State == catalog.Current || s.CanCatchUp(v, g) && !m.rejects(v, g)
	}
}

// rejects reports whether the resyncs of a leg keep failing through that leg's own fault, and not because the source is
// unreadable.
func (m *Manager) rejects(v *catalog.Volume, g *catalog.Leg) bool {
	resyncs := m.retries.of(repairStep{resync: g}.key(v.ID))
	return g.State != catalog.Current && !resyncs.unreadable && resyncs.keepsFailing()
}

// needless reports whether a leg that is not current can be removed instead of resynced.
func (m *Manager) needless(s *catalog.State, v *catalog.Volume, g *catalog.Leg) bool {
	kept := func(o *catalog.Leg) bool { return o.State == catalog.Current && !s.Leaving(o) }
	switch {
	case v.CountDomains(kept) >= v.Copies, slices.ContainsFunc(v.Legs, func(o catalog.Leg) bool { return o.FailsWith(g) && kept(&o) }):
		return true
	case g.State == catalog.Empty && s.Leaving(g):
		return true
	}
	return v.CountDomains(isCurrent) >= v.Copies && !m.stays(s, v)(g)
}

// lost reports whether a leg has been unreachable for replaceAfter.
func (m *Manager) lost(g *catalog.Leg) bool {
	return slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool {
		r := m.Route(id)
		return r.Failed && !r.Ready && time.Since(r.Since) >= replaceAfter
	})
}

// newLeg returns the update that gives a volume another leg; nil if there is no room for one.
func (m *Manager) newLeg(s *catalog.State, v *catalog.Volume) *catalog.Update {
	var faulty []catalog.ID
	domains := m.unreachableDomains(s, v.Pool)
	for i := range v.Legs {
		if g := &v.Legs[i]; m.rejects(v, g) || m.retries.of(repairStep{free: g}.key(v.ID)).failures > 0 {
			faulty, domains = append(faulty, g.LUNs()...), append(domains, g.Domain)
		}
	}
	if m.Level() < release.Level04 { // below level 0.4, a domain never has two legs of a volume
		if _, ok := s.NextDomain(v, "", domains); ok {
			return &catalog.Update{AddLeg: &domains}
		}
	} else if p := s.Place(v, m.stays(s, v), func(l *catalog.LUN) bool { return m.usable(l) && !slices.Contains(faulty, l.ID) }); p != nil {
		return &catalog.Update{PlaceLeg: p}
	}
	return nil
}

// usable reports whether a LUN can take a new leg. A LUN whose route is just being changed counts as usable. Otherwise
// each fence would divert the next leg to another LUN.
func (m *Manager) usable(l *catalog.LUN) bool {
	r := m.Route(l.ID)
	return r.Size > 0 && !r.Failed
}

// surplus chooses a current leg that a volume does not need, or returns nil. If two current legs share a domain, it
// chooses one of them. Otherwise it chooses a leg only if the volume has too many.
//
// It prefers an unreachable leg, then a leaving one, then one that shares its site with another, and then the newest.
func (m *Manager) surplus(s *catalog.State, v *catalog.Volume) (worst *catalog.Leg) {
	const leaving, unreachable = catalog.MaxCopies + 1, catalog.MaxCopies + 2
	domains := v.CountDomains(isCurrent)
	paired := v.Count(catalog.Current) > domains
	if !paired && domains <= v.Copies {
		return nil
	}
	sites, most := map[string]int{}, -1
	for i := range v.Legs {
		g := &v.Legs[i]
		if g.State != catalog.Current {
			continue
		}
		site := s.LUNs[g.Runs[0].LUN].Site
		score := sites[site]
		sites[site]++
		switch {
		case s.Leaving(g) && m.reachable(g):
			score = leaving
		case !m.reachable(g) && s.Moving(v) && !s.Leaving(g):
			return nil // wait until this leg comes back or is dropped
		case !m.reachable(g):
			score = unreachable
		}
		partner := func(o catalog.Leg) bool {
			return o.Number != g.Number && o.State == catalog.Current && o.FailsWith(g)
		}
		if score >= most && (!paired || slices.ContainsFunc(v.Legs, partner)) {
			worst, most = g, score
		}
	}
	return worst
}

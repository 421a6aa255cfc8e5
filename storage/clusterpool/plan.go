package clusterpool

import (
	"slices"
	"time"

	"ringo/storage/catalog"
)

// replaceAfter is how long a leg is unreachable, or fails its resyncs, before another is made elsewhere.
const replaceAfter = 10 * time.Minute

// whole reports whether a volume has the legs that it should, and nothing else.
func whole(v *catalog.Volume) bool {
	return !v.Unequal && !v.Deleting && len(v.Legs) == v.Copies && v.Count(catalog.Current) == v.Copies
}

// repairStep is what the owner of a volume does next. At most one field is set.
type repairStep struct {
	free, resync, remove *catalog.Leg
	add                  bool
}

// key names the step for its backoff.
func (s repairStep) key(volume catalog.ID) stepKey {
	switch {
	case s.free != nil:
		return stepKey{volume, s.free.Number, true}
	case s.resync != nil:
		return stepKey{volume, s.resync.Number, false}
	}
	return stepKey{volume: volume}
}

// plan chooses the next step that is possible and due now.
func (m *Manager) plan(s *catalog.State, v *catalog.Volume) (step repairStep) {
	history := func(step repairStep) attempts { return m.retries.of(step.key(v.ID)) }
	current, live, due := v.Count(catalog.Current), 0, history(repairStep{}).due()
	// A stale leg stays while it may be all that is left to salvage.
	served := slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current && m.reachable(&g) })
	for i := range v.Legs {
		g := &v.Legs[i]
		usable, resyncs := m.reachable(g) && s.Fenced(g), history(repairStep{resync: g})
		switch {
		case g.State == catalog.Removed:
			if usable && len(v.Readers) == 0 && history(repairStep{free: g}).due() {
				return repairStep{free: g}
			}
			continue
		case g.State == catalog.Current:
		case current >= v.Copies:
			if served && due {
				return repairStep{remove: g}
			}
		case g.Length()+s.FreeIn(v.Pool, g.Domain) < v.Length:
			continue // it has no room to catch up, so another domain may take its place
		case usable && resyncs.due() && (step.resync == nil || resyncs.failures <= history(step).failures):
			step.resync = g
		}
		if !m.lost(g) && (g.State == catalog.Current || resyncs.unreadable || !resyncs.keepsFailing()) {
			live++
		}
	}
	switch {
	case step.resync != nil || v.Deleting || !due:
	case current > v.Copies:
		step.remove = m.surplus(s, v)
	case live < v.Copies:
		_, step.add = s.NextDomain(v, "", m.unusableDomains(s, v))
	}
	return step
}

// lost reports whether a leg has been unreachable for long.
func (m *Manager) lost(g *catalog.Leg) bool {
	return slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool {
		r := m.Route(id)
		return r.Failed && !r.Ready && time.Since(r.Since) >= replaceAfter
	})
}

// unusableDomains lists the domains that get no new leg of a volume: those without a route, and those
// that fail to free its last one.
func (m *Manager) unusableDomains(s *catalog.State, v *catalog.Volume) []string {
	domains := m.unreachableDomains(s, v.Pool)
	for i, g := range v.Legs {
		if m.retries.of(repairStep{free: &v.Legs[i]}.key(v.ID)).failures > 0 {
			domains = append(domains, g.Domain)
		}
	}
	return domains
}

// surplus chooses the current leg that a volume needs least: one that is unreachable, or shares its
// site with another, or else the newest.
func (m *Manager) surplus(s *catalog.State, v *catalog.Volume) (worst *catalog.Leg) {
	sites, most := map[string]int{}, -1
	for i := range v.Legs {
		g := &v.Legs[i]
		if g.State != catalog.Current {
			continue
		}
		site := s.LUNs[g.Runs[0].LUN].Site
		score := sites[site]
		if sites[site]++; !m.reachable(g) {
			score = catalog.MaxCopies + 1
		}
		if score >= most {
			worst, most = g, score
		}
	}
	return worst
}

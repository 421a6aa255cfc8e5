package catalog

import (
	"cmp"
	"fmt"
	"slices"
)

// Placement lists the LUNs on which a new leg gets its first slabs. In a cluster pool they lie in one domain.
type Placement struct {
	LUNs []ID `json:"luns"`
}

// Place chooses the LUNs for another leg of a volume. It returns nil if there is no room. stays selects the legs that
// are not being replaced, whose domains are ruled out. usable selects the LUNs that may be taken.
//
// The order of preference is: the successor of a replaced leg's LUN; the replaced leg's domain; the site with the
// fewest legs that stay; the domain with the most free slabs.
func (s *State) Place(v *Volume, stays func(*Leg) bool, usable func(*LUN) bool) *Placement {
	type choice struct {
		Placement
		site       string
		free, rank uint32
	}
	const successor, sameDomain, elsewhere = 0, 1, 2
	occupied, vacated, sites := map[string]bool{}, map[string]bool{}, map[string]int{}
	var successors []ID
	for i := range v.Legs {
		switch g := &v.Legs[i]; {
		case g.State == Removed:
		case stays(g):
			for _, id := range g.LUNs() {
				occupied[s.LUNs[id].Domain()] = true
			}
			sites[s.LUNs[g.Runs[0].LUN].Site]++
		default:
			vacated[g.Domain] = true
			for _, id := range g.LUNs() {
				successors = append(successors, s.LUNs[id].Successor)
			}
		}
	}
	var all []*choice
	domains := map[string]*choice{}
	for _, l := range s.LUNsOf(v.Pool) {
		if l.State != Active || l.Slabs == 0 || occupied[l.Domain()] || !usable(l) {
			continue
		}
		c := domains[l.Domain()]
		if c == nil {
			c = &choice{site: l.Site, rank: elsewhere}
			domains[l.Domain()], all = c, append(all, c)
		}
		c.LUNs, c.free = append(c.LUNs, l.ID), c.free+l.FreeSlabs()
		if vacated[l.Domain()] {
			c.rank = min(c.rank, sameDomain)
		}
		if slices.Contains(successors, l.ID) {
			all = append(all, &choice{Placement{[]ID{l.ID}}, l.Site, l.FreeSlabs(), successor})
		}
	}
	if all = slices.DeleteFunc(all, func(c *choice) bool { return c.free < v.Length }); len(all) == 0 {
		if s.IsLocal() {
			return s.placeAcross(v, func(l *LUN) bool { return domains[l.Domain()] != nil })
		}
		return nil
	}
	return &slices.MinFunc(all, func(a, b *choice) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(sites[a.site], sites[b.site]), cmp.Compare(b.free, a.free))
	}).Placement
}

// placeLeg adds an empty leg to v, which is the caller's copy. The new leg may share its domain with the leg that it
// replaces.
func (s *State) placeLeg(v *Volume, p *Placement) error {
	luns := slices.DeleteFunc(s.LUNsOf(v.Pool), func(l *LUN) bool { return l.State != Active || !slices.Contains(p.LUNs, l.ID) })
	for _, l := range luns {
		if l.Domain() != luns[0].Domain() && !s.IsLocal() {
			return fmt.Errorf("%w: a leg lies in one domain", ErrInvalid)
		}
	}
	if v.Deleting || freeSlabsOf(luns) < max(v.Length, 1) {
		return fmt.Errorf("another copy of volume %s: %w", v.FullName(), ErrNoSpace)
	}
	v.LastLeg++
	g := Leg{Number: v.LastLeg, Domain: luns[0].Domain(), State: Empty}
	s.extendOn(&g, v.Length, func(l *LUN) bool { return slices.Contains(p.LUNs, l.ID) && l.State == Active && l.Pool == v.Pool })
	if len(g.Runs) > 0 {
		g.Domain = s.LUNs[g.Runs[0].LUN].Domain()
	}
	v.Legs = append(v.Legs, g)
	return nil
}

// Stuck returns the volumes whose legs on the given LUNs cannot be replaced for lack of room. It rehearses the moves of
// all leaving legs of the pool on a copy of the state, since they compete for the same slabs.
func (s *State) Stuck(pool string, luns []ID, usable func(*LUN) bool) (stuck []*Volume) {
	s = s.Snapshot()
	pending := slices.DeleteFunc(s.VolumesOf(pool), func(v *Volume) bool { return !s.Moving(v) })
	for before := -1; before != len(pending); { // a leg that has moved may leave room for another
		before = len(pending)
		pending = slices.DeleteFunc(pending, func(v *Volume) bool { return s.rehearse(s.editVolume(v.ID), usable) })
	}
	return slices.DeleteFunc(pending, func(v *Volume) bool {
		return !slices.ContainsFunc(s.Volumes[v.ID].Legs, func(g Leg) bool { return g.State != Removed && g.On(luns...) })
	})
}

// rehearse replaces the leaving legs of a volume in a copy of the state. It reports whether all of them have found a
// new place.
func (s *State) rehearse(v *Volume, usable func(*LUN) bool) bool {
	reached := func(g *Leg) bool {
		return !slices.ContainsFunc(g.LUNs(), func(id ID) bool { return !usable(s.LUNs[id]) })
	}
	stays := func(g *Leg) bool {
		return g.State != Removed && !s.Leaving(g) && (g.State != Empty || reached(g) && s.CanCatchUp(v, g))
	}
	for v.CountDomains(stays) < v.Copies {
		if p := s.Place(v, stays, usable); p == nil || s.placeLeg(v, p) != nil {
			break
		}
	}
	for i := range v.Legs {
		g := &v.Legs[i]
		replaced := v.CountDomains(stays) >= v.Copies || slices.ContainsFunc(v.Legs, func(o Leg) bool { return o.FailsWith(g) && stays(&o) })
		if !s.Leaving(g) || !replaced {
			continue
		}
		// A removed leg's slabs are free only once its label is erased, which needs its LUNs and no reader.
		g.State = Removed
		if len(v.Readers) == 0 && reached(g) && !s.OnLUN(g, Failed) {
			s.cut(g, 0)
		}
	}
	return !s.Moving(v)
}

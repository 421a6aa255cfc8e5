package catalog

import (
	"fmt"
	"maps"
	"slices"
)

// Check returns the violated invariants of a pool: each slab is free or in exactly one leg, and each
// volume has a current leg of its full length.
func (s *State) Check(pool string) (problems []string) {
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	all, claims := map[ID][]Span{}, map[ID][]claim{}
	for _, l := range s.LUNsOf(pool) {
		all[l.ID], claims[l.ID] = []Span{{0, l.Slabs}}, nil
		for _, p := range l.Free {
			claims[l.ID] = append(claims[l.ID], claim{p, "the free list"})
		}
	}
	for _, v := range s.VolumesOf(pool) {
		if v.Count(Current) == 0 && !v.Deleting {
			add("volume %s has no current leg", v.Name)
		}
		if v.Base != 0 && !v.Deleting && (s.Volumes[v.Base] == nil || s.Volumes[v.Base].Deleting) {
			add("volume %s has lost its template", v.Name)
		}
		for _, g := range v.Legs {
			if g.State == Current && g.Length() != v.Length {
				add("leg %d of volume %s has %d slabs, not %d", g.Number, v.Name, g.Length(), v.Length)
			}
		}
		v.addClaims(claims)
	}
	for _, id := range slices.Sorted(maps.Keys(claims)) {
		unclaimed, refused := subtract(all[id], claims[id])
		for _, c := range refused {
			add("%s has %d slabs from %d on LUN %016x, which are not all its own", c.by, c.Count, c.First, id)
		}
		if len(unclaimed) > 0 {
			add("%s has slabs that are neither free nor in a leg: %v", s.LUNs[id], unclaimed)
		}
	}
	return problems
}

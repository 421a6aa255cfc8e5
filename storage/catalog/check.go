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
	unclaimed := map[ID][]Span{}
	claim := func(lun ID, p Span, by string) {
		var ok bool
		if unclaimed[lun], ok = cutSpan(unclaimed[lun], p); !ok {
			add("%s has %d slabs from %d on LUN %016x, which are not all its own", by, p.Count, p.First, lun)
		}
	}
	for _, l := range s.LUNsOf(pool) {
		if l.Slabs > 0 {
			unclaimed[l.ID] = []Span{{0, l.Slabs}}
		}
		for _, p := range l.Free {
			claim(l.ID, p, "the free list")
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
			for _, r := range g.Runs {
				claim(r.LUN, r.Span, "volume "+v.Name)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(unclaimed)) {
		if len(unclaimed[id]) > 0 {
			add("%s has slabs that are neither free nor in a leg: %v", s.LUNs[id], unclaimed[id])
		}
	}
	return problems
}

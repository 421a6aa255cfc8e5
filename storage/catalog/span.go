package catalog

import (
	"cmp"
	"fmt"
	"slices"
)

// In a local pool each disk is a domain, so a volume could never outgrow its disks. There a leg goes on, when its
// disks are full, on a disk that has no other leg of the volume. Its Domain stays that of its first slab.

// allotment is free slabs of a disk that one leg may take.
type allotment struct {
	lun   ID
	slabs uint32
}

// allotments has those of each leg of a volume, by its number, in the order in which they are used.
type allotments map[uint32][]allotment

func (a allotments) room(g *Leg) (n uint32) {
	for _, x := range a[g.Number] {
		n += x.slabs
	}
	return n
}

// IsLocal reports whether the state is that of a local pool.
func (s *State) IsLocal() bool { return s.Nodes[LocalNode] != 0 }

// allot divides the free slabs of a local pool among the legs of a volume. Each has those of its own disks. Of the
// other disks, except some, the emptiest goes to the leg that could grow least, and so on.
func (s *State) allot(v *Volume, avoid []ID) allotments {
	all := allotments{}
	var unclaimed []*LUN
	for _, l := range s.LUNsOf(v.Pool) {
		there := slices.DeleteFunc(slices.Clone(v.Legs), func(g Leg) bool { return g.State == Removed || !g.On(l.ID) })
		if len(there) == 0 && l.State == Active && !slices.Contains(avoid, l.ID) {
			unclaimed = append(unclaimed, l)
		}
		for _, g := range there { // two while one replaces the other
			if l.State == Active || l.State == Evacuating {
				all[g.Number] = append(all[g.Number], allotment{l.ID, l.FreeSlabs() / uint32(len(there))})
			}
		}
	}
	takers := slices.DeleteFunc(slices.Clone(v.Legs), func(g Leg) bool {
		return g.State == Removed || g.State != Current && (g.On(avoid...) || s.Leaving(&g))
	})
	slices.SortStableFunc(unclaimed, func(a, b *LUN) int { return cmp.Compare(b.FreeSlabs(), a.FreeSlabs()) })
	for i := 0; i < len(unclaimed) && len(takers) > 0; i++ {
		g := slices.MinFunc(takers, func(a, b Leg) int { return cmp.Compare(a.Length()+all.room(&a), b.Length()+all.room(&b)) })
		all[g.Number] = append(all[g.Number], allotment{unclaimed[i].ID, unclaimed[i].FreeSlabs()})
	}
	return all
}

// Room counts the slabs into which a volume's leg in a domain can grow.
func (s *State) Room(v *Volume, domain string) uint32 {
	i := slices.IndexFunc(v.Legs, func(g Leg) bool { return g.Domain == domain && g.State != Removed })
	if i < 0 || !s.IsLocal() {
		return s.FreeIn(v.Pool, domain)
	}
	return s.allot(v, nil).room(&v.Legs[i])
}

// grantLocal is grant in a local pool.
func (s *State) grantLocal(v *Volume, want *Grant) error {
	all, length := s.allot(v, want.Avoid), max(want.Most, want.Least, v.Length)
	for _, g := range v.Legs {
		if g.State == Current {
			length = min(length, g.Length()+all.room(&g))
		}
	}
	if length < want.Least {
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrNoSpace)
	}
	v.Length = length
	for i := range v.Legs {
		g := &v.Legs[i]
		if g.State == Removed || g.Length() >= length || g.Length()+all.room(g) < length {
			continue
		}
		for _, x := range all[g.Number] {
			s.extendOn(g, min(x.slabs, length-g.Length()), func(l *LUN) bool { return l.ID == x.lun })
		}
	}
	return nil
}

// placeAcross chooses the fewest of some disks of a local pool that have room for a leg together; nil if they
// have not.
func (s *State) placeAcross(v *Volume, may func(*LUN) bool) *Placement {
	disks := slices.DeleteFunc(s.LUNsOf(v.Pool), func(l *LUN) bool { return !may(l) })
	slices.SortStableFunc(disks, func(a, b *LUN) int { return cmp.Compare(b.FreeSlabs(), a.FreeSlabs()) })
	p, free := &Placement{}, uint32(0)
	for _, l := range disks {
		p.LUNs, free = append(p.LUNs, l.ID), free+l.FreeSlabs()
		if free >= v.Length {
			return p
		}
	}
	return nil
}

package catalog

import (
	"cmp"
	"fmt"
	"slices"
)

// In a local pool each disk is a domain, so without the rules in this file no volume could be larger than one disk.
// When a leg's disks are full, it grows onto a disk that holds no other leg of the volume. The leg's Domain remains the
// disk of its first slab.

// allotment is the number of free slabs on one disk that one leg may take.
type allotment struct {
	lun   ID
	slabs uint32
}

// allotments maps the number of each leg of a volume to its allotments, in the order in which it uses them.
type allotments map[uint32][]allotment

func (a allotments) room(g *Leg) (n uint32) {
	for _, x := range a[g.Number] {
		n += x.slabs
	}
	return n
}

// IsLocal reports whether this is the catalog of a local pool.
func (s *State) IsLocal() bool { return s.Nodes[LocalNode] != 0 }

// allot divides the free slabs of a local pool among the legs of a volume. Each leg gets the free slabs of the disks on
// which it already lies. The remaining disks, except the ones in avoid, are dealt out whole: the emptiest goes to the
// leg that has the least room so far.
//
// Each copy that the volume lacks takes part as a leg without slabs. Otherwise the other legs could grow onto the last
// disk on which that copy can be made.
func (s *State) allot(v *Volume, avoid []ID) allotments {
	all := allotments{}
	var unclaimed []*LUN
	for _, l := range s.LUNsOf(v.Pool) {
		there := slices.DeleteFunc(slices.Clone(v.Legs), func(g Leg) bool { return g.State == Removed || !g.On(l.ID) })
		if len(there) == 0 && l.State == Active && !slices.Contains(avoid, l.ID) {
			unclaimed = append(unclaimed, l)
		}
		for _, g := range there { // there are two while one replaces the other
			if l.State == Active || l.State == Evacuating {
				all[g.Number] = append(all[g.Number], allotment{l.ID, l.FreeSlabs() / uint32(len(there))})
			}
		}
	}
	takers := slices.DeleteFunc(slices.Clone(v.Legs), func(g Leg) bool {
		return g.State == Removed || g.State != Current && (g.On(avoid...) || s.Leaving(&g))
	})
	if freeSlabsOf(unclaimed) >= v.Length {
		for number := v.LastLeg + 1; len(takers) < v.Copies; number++ {
			takers = append(takers, Leg{Number: number})
		}
	}
	slices.SortStableFunc(unclaimed, func(a, b *LUN) int { return cmp.Compare(b.FreeSlabs(), a.FreeSlabs()) })
	for i := 0; i < len(unclaimed) && len(takers) > 0; i++ {
		g := slices.MinFunc(takers, func(a, b Leg) int { return cmp.Compare(a.Length()+all.room(&a), b.Length()+all.room(&b)) })
		all[g.Number] = append(all[g.Number], allotment{unclaimed[i].ID, unclaimed[i].FreeSlabs()})
	}
	return all
}

func freeSlabsOf(luns []*LUN) (n uint32) {
	for _, l := range luns {
		n += l.FreeSlabs()
	}
	return n
}

// Room counts the slabs into which a volume's leg in a domain can grow.
func (s *State) Room(v *Volume, domain string) uint32 {
	i := slices.IndexFunc(v.Legs, func(g Leg) bool { return g.Domain == domain && g.State != Removed })
	if i < 0 || !s.IsLocal() {
		return s.FreeIn(v.Pool, domain)
	}
	return s.allot(v, nil).room(&v.Legs[i])
}

// grantLocal lengthens the legs of a local pool's volume, each within its allotments. The current leg with the least
// room limits the grant.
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

// placeAcross places a leg that fits on no single disk of a local pool. It chooses as few disks as possible among the
// ones that may selects, and returns nil if all of them together are too small.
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

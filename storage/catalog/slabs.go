package catalog

import (
	"cmp"
	"slices"
)

// Span is consecutive slabs.
type Span struct {
	First uint32 `json:"first"`
	Count uint32 `json:"count"`
}

func (p Span) end() uint32 { return p.First + p.Count }

// addSpan returns a free list with more slabs.
func addSpan(list []Span, p Span) []Span {
	i, _ := slices.BinarySearchFunc(list, p, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	before, after := list[:i], list[i:]
	if i > 0 && before[i-1].end() == p.First {
		before, p = before[:i-1], Span{before[i-1].First, before[i-1].Count + p.Count}
	}
	if len(after) > 0 && after[0].First == p.end() {
		after, p.Count = after[1:], p.Count+after[0].Count
	}
	return slices.Concat(before, []Span{p}, after)
}

// claim is slabs that somebody has.
type claim struct {
	Span
	by string
}

// subtract returns a free list without the slabs of many claims, and those claims whose slabs it does
// not have. It sorts the claims.
func subtract(list []Span, claims []claim) (rest []Span, refused []claim) {
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(a.First, b.First) })
	list = slices.Clone(list)
	for _, c := range claims {
		for len(list) > 0 && list[0].end() <= c.First {
			rest, list = append(rest, list[0]), list[1:]
		}
		if len(list) == 0 || c.First < list[0].First || c.end() <= c.First || c.end() > list[0].end() {
			refused = append(refused, c)
			continue
		}
		rest = append(rest, Span{list[0].First, c.First - list[0].First})
		list[0] = Span{c.end(), list[0].end() - c.end()}
	}
	return slices.DeleteFunc(append(rest, list...), func(p Span) bool { return p.Count == 0 }), refused
}

// addClaims notes the slabs of a volume, by LUN.
func (v *Volume) addClaims(claims map[ID][]claim) {
	by := "volume " + v.Name
	for _, g := range v.Legs {
		for _, r := range g.Runs {
			claims[r.LUN] = append(claims[r.LUN], claim{r.Span, by})
		}
	}
}

// FreeSlabs counts the free slabs of a LUN.
func (l *LUN) FreeSlabs() (n uint32) {
	for _, p := range l.Free {
		n += p.Count
	}
	return n
}

// FreeIn counts the slabs of a pool into which the legs in one domain can grow.
func (s *State) FreeIn(pool, domain string) (n uint32) {
	for _, l := range s.LUNs {
		if l.Pool == pool && l.Domain() == domain && (l.State == Active || l.State == Evacuating) {
			n += l.FreeSlabs()
		}
	}
	return n
}

// Domain describes the LUNs of a pool that fail together.
type Domain struct {
	Name, Node, Site string
	Slabs, Free      uint32
}

// Domains lists the domains of a pool that have slabs. Only active LUNs count.
func (s *State) Domains(pool string) (all []Domain) {
	for _, l := range s.LUNsOf(pool) {
		if l.Slabs == 0 || l.State != Active {
			continue
		}
		i := slices.IndexFunc(all, func(d Domain) bool { return d.Name == l.Domain() })
		if i < 0 {
			i, all = len(all), append(all, Domain{Name: l.Domain(), Node: l.Node, Site: l.Site})
		}
		all[i].Slabs += l.Slabs
		all[i].Free += l.FreeSlabs()
	}
	return all
}

// NextDomain chooses the domain for another leg of a volume: one that has room and no leg of it,
// if possible in a site without a current leg, then on the node near, then the emptiest.
func (s *State) NextDomain(v *Volume, near string, avoid []string) (Domain, bool) {
	domains, sites := s.Domains(v.Pool), map[string]int{}
	domains = slices.DeleteFunc(domains, func(d Domain) bool {
		i := slices.IndexFunc(v.Legs, func(g Leg) bool { return g.Domain == d.Name && g.State != Removed })
		if i >= 0 && v.Legs[i].State == Current {
			sites[d.Site]++
		}
		return i >= 0 || d.Free < v.Length || slices.Contains(avoid, d.Name)
	})
	if len(domains) == 0 {
		return Domain{}, false
	}
	far := func(d Domain) int {
		if near != "" && d.Node == near && d.Free > d.Slabs/4 {
			return 0
		}
		return 1
	}
	return slices.MinFunc(domains, func(a, b Domain) int {
		return cmp.Or(cmp.Compare(sites[a.Site], sites[b.Site]), cmp.Compare(far(a), far(b)), cmp.Compare(b.Free, a.Free))
	}), true
}

// addLeg gives the caller's copy of a volume one more leg, if a domain has room.
func (s *State) addLeg(v *Volume, state LegState, near string, avoid []string) bool {
	d, ok := s.NextDomain(v, near, avoid)
	if ok {
		v.LastLeg++
		g := Leg{Number: v.LastLeg, Domain: d.Name, State: state}
		s.extend(v.Pool, &g, v.Length)
		v.Legs = append(v.Legs, g)
	}
	return ok
}

// extend gives a leg n more slabs; the caller has checked that its domain has them. If the leg already lies on an
// evacuating LUN, it grows there first, since it has to move anyway. Other evacuating LUNs are the last resort: a
// guest's write matters more than the evacuation.
func (s *State) extend(pool string, g *Leg, n uint32) {
	in := func(l *LUN, state LUNState) bool { return l.State == state && l.Pool == pool && l.Domain() == g.Domain }
	n = s.extendOn(g, n, func(l *LUN) bool { return in(l, Evacuating) && g.On(l.ID) })
	n = s.extendOn(g, n, func(l *LUN) bool { return in(l, Active) })
	s.extendOn(g, n, func(l *LUN) bool { return in(l, Evacuating) })
}

// extendOn gives a leg up to n slabs on the LUNs that on selects, and returns how many are still missing. The leg stays
// on its last LUN while that LUN has free slabs.
func (s *State) extendOn(g *Leg, n uint32, on func(*LUN) bool) uint32 {
	g.Runs = slices.Clone(g.Runs)
	for n > 0 {
		l, p := s.nextSpan(g, on)
		if l == nil {
			break
		}
		p.Count = min(p.Count, n)
		l = s.editLUN(l.ID)
		l.Free, _ = subtract(l.Free, []claim{{Span: p}})
		if last := len(g.Runs) - 1; last >= 0 && g.Runs[last].LUN == l.ID && g.Runs[last].end() == p.First {
			g.Runs[last].Count += p.Count
		} else {
			g.Runs = append(g.Runs, Run{l.ID, p})
		}
		n -= p.Count
	}
	return n
}

// nextSpan finds free slabs for a leg: those right behind its last one, else the second half of the
// largest gap, which leaves the leg before that gap room to grow in one run. The LUN is nil if there are none.
func (s *State) nextSpan(g *Leg, on func(*LUN) bool) (*LUN, Span) {
	var l *LUN
	if len(g.Runs) > 0 && on(s.LUNs[g.Runs[len(g.Runs)-1].LUN]) {
		last := g.Runs[len(g.Runs)-1]
		l = s.LUNs[last.LUN]
		if i := slices.IndexFunc(l.Free, func(f Span) bool { return f.First == last.end() }); i >= 0 {
			return l, l.Free[i]
		}
	}
	if l == nil || len(l.Free) == 0 {
		luns := s.selectLUNs(func(l *LUN) bool { return len(l.Free) > 0 && on(l) })
		if len(luns) == 0 {
			return nil, Span{}
		}
		l = slices.MaxFunc(luns, func(a, b *LUN) int { return cmp.Compare(a.FreeSlabs(), b.FreeSlabs()) })
	}
	p := slices.MaxFunc(l.Free, func(a, b Span) int { return cmp.Compare(a.Count, b.Count) })
	if p.First > 0 {
		p = Span{p.First + p.Count/2, p.Count - p.Count/2}
	}
	return l, p
}

// cut frees the slabs of a leg from a position on.
func (s *State) cut(g *Leg, length uint32) {
	kept := g.FirstRuns(length)
	for _, r := range g.Runs {
		keep := min(r.Count, length)
		length -= keep
		if keep < r.Count {
			l := s.editLUN(r.LUN)
			l.Free = addSpan(l.Free, Span{r.First + keep, r.Count - keep})
		}
	}
	g.Runs = kept
}

package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// LUN is a LUN of a SAN, or a node's own disk, that belongs to a pool.
type LUN struct {
	ID   ID     `json:"id"`
	Pool string `json:"pool"`
	Name string `json:"name"`           // SAN/NUMBER, or the name that the disk had when it was added
	Node string `json:"node,omitempty"` // that has the disk; empty for a LUN of a SAN
	Site string `json:"site,omitempty"`
	WWN  string `json:"wwn,omitempty"`
	// Adder is the node that is writing its header. Until that is done it has no slabs.
	Adder string `json:"adder,omitempty"`

	State     LUNState `json:"state,omitempty"`
	Successor ID       `json:"successor,omitempty"` // see Mark
	ToMove    uint32   `json:"toMove,omitempty"`    // SlabsToMove at the moment when it stopped being active

	Slabs uint32 `json:"slabs,omitempty"`
	Free  []Span `json:"free,omitempty"` // in ascending order

	Errors Errors `json:"errors,omitzero"`

	Routes  map[string]Route  `json:"routes,omitempty"`  // the current one of each node
	Retired []Route           `json:"retired,omitempty"` // and not closed yet
	Last    map[string]uint32 `json:"last,omitempty"`    // the number of each node's last route
}

// String returns SAN/NUMBER or NODE:DISK; in a local pool it returns DISK.
func (l *LUN) String() string {
	if l.Node != "" && l.Node != LocalNode {
		return l.Node + ":" + l.Name
	}
	return l.Name
}

// Domain names what fails as a whole with the LUN: its SAN, its node, or in a local pool the disk. The legs
// of a volume lie in different domains, except while one replaces another.
func (l *LUN) Domain() string {
	if l.Node == LocalNode {
		return "disk " + l.Name
	}
	if l.Node != "" {
		return "node " + l.Node
	}
	san, _, _ := strings.Cut(l.Name, "/")
	return "SAN " + san
}

// AddLUN claims a LUN for a pool before its header is written, so that two nodes never both write
// one. SizeLUN completes it.
type AddLUN struct {
	LUN LUN `json:"lun"`
	// Slab and Sector must be the pool's, if that has LUNs.
	Slab   uint64 `json:"slab"`
	Sector uint32 `json:"sector"`
}

// SizeLUN says that a LUN has its header and at least so many slabs.
type SizeLUN struct {
	LUN   ID     `json:"lun"`
	Slabs uint32 `json:"slabs"`
	// Copies, unless it is 0, is passed to RaiseCopies. Only a local pool allows that.
	Copies int `json:"copies,omitempty"`
}

func (s *State) createPool(p Pool) error {
	switch {
	case p.ID == 0 || p.Name == "" || p.Copies < 1 || p.Copies > MaxCopies:
		return fmt.Errorf("%w: a pool needs a name, and 1 to %d copies", ErrInvalid, MaxCopies)
	case s.Pools[p.Name] != nil:
		return fmt.Errorf("pool %s: %w", p.Name, ErrExists)
	}
	s.Pools[p.Name] = &p
	return nil
}

// deletePool forgets a pool without volumes, and its LUNs.
func (s *State) deletePool(p *Pool) error {
	if now := s.Pools[p.Name]; now == nil || now.ID != p.ID {
		return fmt.Errorf("pool %s: %w", p.Name, ErrNotFound)
	}
	volumes := s.VolumesOf(p.Name)
	if i := slices.IndexFunc(volumes, (*Volume).Listed); i >= 0 {
		return fmt.Errorf("pool %s: %w: it has the volume %s; delete its volumes first", p.Name, ErrInUse, volumes[i].Name)
	}
	for _, v := range volumes {
		delete(s.Volumes, v.ID)
	}
	s.byName = s.index()
	for _, l := range s.LUNsOf(p.Name) {
		delete(s.LUNs, l.ID)
	}
	delete(s.Pools, p.Name)
	return nil
}

func (s *State) addLUN(from string, a *AddLUN) error {
	l, p := a.LUN, s.Pools[a.LUN.Pool]
	switch {
	case p == nil:
		return fmt.Errorf("pool %s: %w", l.Pool, ErrNotFound)
	case l.ID == 0 || a.Slab == 0 || p.Slab != 0 && p.Slab != a.Slab:
		return fmt.Errorf("%w: pool %s has slabs of %d bytes, not %d", ErrStale, p.Name, p.Slab, a.Slab)
	case p.Sector != 0 && p.Sector != a.Sector:
		return fmt.Errorf("%w: %s has sectors of %d bytes, and pool %s has %d", ErrInvalid, &l, a.Sector, p.Name, p.Sector)
	}
	// Two targets may give their LUNs the same name, as tgt does. Once one has its header, that tells them apart.
	for _, o := range s.LUNs {
		if o.ID == l.ID || l.Node == "" && o.Node == "" && (o.Name == l.Name || o.WWN == l.WWN && o.Adder != "") {
			return fmt.Errorf("%s: %w, in pool %s", &l, ErrExists, o.Pool)
		}
	}
	next := *p
	next.Slab, next.Sector = a.Slab, a.Sector
	s.Pools[p.Name] = &next
	s.LUNs[l.ID] = &LUN{ID: l.ID, Pool: l.Pool, Name: l.Name, Node: l.Node, Site: l.Site, WWN: l.WWN, Adder: from}
	return nil
}

func (s *State) sizeLUN(z *SizeLUN) error {
	if s.LUNs[z.LUN] == nil {
		return fmt.Errorf("the disk or LUN: %w", ErrNotFound)
	}
	l := s.editLUN(z.LUN)
	l.Adder = ""
	if z.Slabs > l.Slabs {
		l.Free, l.Slabs = addSpan(l.Free, Span{l.Slabs, z.Slabs - l.Slabs}), z.Slabs
	}
	if z.Copies != 0 {
		return s.RaiseCopies(l.Pool, z.Copies)
	}
	return nil
}

// removeLUN takes a LUN out of its pool, with the legs that lie on it. No volume may depend on them.
func (s *State) removeLUN(id ID) error {
	l := s.LUNs[id]
	if l == nil {
		return fmt.Errorf("the disk or LUN: %w", ErrNotFound)
	}
	on := func(g Leg) bool { return slices.Contains(g.LUNs(), id) }
	volumes := slices.DeleteFunc(s.VolumesOf(l.Pool), func(v *Volume) bool { return !slices.ContainsFunc(v.Legs, on) })
	for _, v := range volumes {
		switch current := slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && on(g) }); {
		case current && !slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && !on(g) }) && (v.Listed() || len(s.ClonesOf(v.ID)) > 0):
			return fmt.Errorf("%s: %w: it has the only current copy of volume %s", l, ErrInUse, v.Name)
		case current && (v.Owner != "" || len(v.Readers) > 0):
			return fmt.Errorf("%s: %w: volume %s is open, and has a current copy there", l, ErrInUse, v.Name)
		}
	}
	for _, v := range volumes {
		v = s.editVolume(v.ID)
		for i := range v.Legs {
			if g := &v.Legs[i]; on(*g) {
				s.fenceLeg(g, v.Owner)
				g.State = Removed
				g.Runs = slices.DeleteFunc(slices.Clone(g.Runs), func(r Run) bool { return r.LUN == id })
			}
		}
		if v.Count(Current) == 0 {
			v.condemn()
		}
	}
	delete(s.LUNs, id)
	return nil
}

// Adopt enters the volumes that were read from the LUNs of a pool, and ends its adoption.
type Adopt struct {
	Pool    Pool     `json:"pool"`
	Volumes []Volume `json:"volumes,omitempty"`
}

func (s *State) adopt(a *Adopt) error {
	p := s.Pools[a.Pool.Name]
	if p == nil || p.ID != a.Pool.ID || !p.Adopting {
		return fmt.Errorf("%w: pool %s is not being adopted", ErrStale, a.Pool.Name)
	}
	claims, free := map[ID][]claim{}, map[ID][]Span{}
	for _, v := range a.Volumes {
		if s.Volumes[v.ID] != nil {
			return fmt.Errorf("volume %s: %w", v.Name, ErrExists)
		}
		v.addClaims(claims)
	}
	for _, l := range s.LUNsOf(p.Name) {
		free[l.ID] = l.Free
	}
	for _, id := range slices.Sorted(maps.Keys(claims)) {
		var refused []claim
		if free[id], refused = subtract(free[id], claims[id]); len(refused) > 0 {
			return fmt.Errorf("%w: %s has slabs that are not free", ErrInvalid, refused[0].by)
		}
	}
	for id, spans := range free {
		s.editLUN(id).Free = spans
	}
	for _, v := range a.Volumes {
		v.Pool, v.Epoch = p.Name, s.Clock
		s.Volumes[v.ID] = &v
	}
	s.byName = s.index()
	next := *p
	next.Adopting, next.Era = false, max(p.Era, a.Pool.Era)
	s.Pools[p.Name] = &next
	return nil
}

package catalog

import (
	"fmt"
	"slices"
)

// LUNState says whether a LUN is to keep its legs. All but Active need level 0.4.
type LUNState string

// The states. Only an active LUN gets new legs.
const (
	Active     LUNState = ""
	Evacuating LUNState = "evacuating" // its legs stay in use until others have replaced them
	Failed     LUNState = "failed"     // by hand: its legs are dropped, and replaced
	Lost       LUNState = "lost"       // it is unreachable, and its legs are replaced at once; it is active again when it answers
)

// Mark gives LUNs a state.
type Mark struct {
	LUNs  []ID     `json:"luns"`
	State LUNState `json:"state,omitempty"`
	// Successor is the LUN that replaces evacuating ones. They leave the pool when they are empty.
	Successor ID `json:"successor,omitempty"`
	// Only, unless it is nil, skips the LUNs that are in another state.
	Only *LUNState `json:"only,omitempty"`
}

func (s *State) mark(m *Mark) error {
	if !slices.Contains([]LUNState{Active, Evacuating, Failed, Lost}, m.State) {
		return fmt.Errorf("%w: a LUN has no state %q", ErrInvalid, m.State)
	}
	for _, id := range m.LUNs {
		if s.LUNs[id] == nil || s.LUNs[id].Adder != "" {
			return fmt.Errorf("the LUN: %w", ErrNotFound)
		}
		if m.State == Failed {
			if err := s.checkFailure(s.LUNs[id], m.LUNs); err != nil {
				return err
			}
		}
	}
	for _, id := range m.LUNs {
		if m.Only != nil && s.LUNs[id].State != *m.Only {
			continue
		}
		l := s.editLUN(id)
		if l.State == Active {
			l.ToMove = s.SlabsToMove(id)
		}
		l.State, l.Successor = m.State, m.Successor
		if l.State == Active {
			l.ToMove = 0
		}
	}
	return nil
}

// checkFailure refuses to fail a LUN, together with others, if a volume would have no current leg left.
func (s *State) checkFailure(l *LUN, others []ID) error {
	for _, v := range s.VolumesOf(l.Pool) {
		there := slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && g.On(l.ID) })
		if there && !slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && !g.On(others...) && !s.OnLUN(&g, Failed) }) {
			return fmt.Errorf("%s: %w: it has the only current copy of volume %s%s; evacuate it instead", s.NameOf(l), ErrInUse, v.Name, v.TrashNote())
		}
	}
	return nil
}

// TrashNote follows the name of a volume in a message.
func (v *Volume) TrashNote() string {
	if v.Trashed != 0 {
		return " (in the trash)"
	}
	return ""
}

// removeReplaced takes a LUN out of its pool that has a successor and is empty.
func (s *State) removeReplaced(id ID) error {
	if l := s.LUNs[id]; l == nil || l.Successor == 0 || s.SlabsToMove(id) > 0 {
		return fmt.Errorf("the LUN: %w", ErrStale)
	}
	return s.removeLUN(id)
}

// On reports whether a leg has slabs on any of some LUNs.
func (g *Leg) On(luns ...ID) bool {
	return slices.ContainsFunc(g.Runs, func(r Run) bool { return slices.Contains(luns, r.LUN) })
}

// OnLUN reports whether a leg has slabs on a LUN that is in one of the states.
func (s *State) OnLUN(g *Leg, states ...LUNState) bool {
	return slices.ContainsFunc(g.Runs, func(r Run) bool { return slices.Contains(states, s.LUNs[r.LUN].State) })
}

// Leaving reports whether a leg is to be replaced, because of the state of a LUN.
func (s *State) Leaving(g *Leg) bool {
	return g.State != Removed && s.OnLUN(g, Evacuating, Failed, Lost)
}

// Moving reports whether a volume has a leg that is leaving.
func (s *State) Moving(v *Volume) bool {
	return slices.ContainsFunc(v.Legs, func(g Leg) bool { return s.Leaving(&g) })
}

// SlabsToMove is the length of all legs that have slabs on a LUN. A leg moves as a whole.
func (s *State) SlabsToMove(lun ID) (n uint32) {
	for _, v := range s.Volumes {
		for _, g := range v.Legs {
			if g.State != Removed && g.On(lun) {
				n += g.Length()
			}
		}
	}
	return n
}

// FailsWith reports whether two legs share a domain, as they may while one replaces the other. A leg of a local
// pool can span several.
func (g *Leg) FailsWith(o *Leg) bool {
	return g.Domain == o.Domain || slices.ContainsFunc(o.Runs, func(r Run) bool { return g.On(r.LUN) })
}

// CountDomains counts a volume's legs of a kind, and as one those that fail together.
func (v *Volume) CountDomains(which func(*Leg) bool) (n int) {
	for i := range v.Legs {
		if which(&v.Legs[i]) && !slices.ContainsFunc(v.Legs[:i], func(o Leg) bool { return which(&o) && o.FailsWith(&v.Legs[i]) }) {
			n++
		}
	}
	return n
}

// needs reports whether the volume would lose a copy that it should have with a leg.
func (v *Volume) needs(g *Leg) bool {
	current := v.CountDomains(func(o *Leg) bool { return o.State == Current })
	return v.CountDomains(func(o *Leg) bool { return o.State == Current && o.Number != g.Number }) < min(current, v.Copies)
}

// NameOf returns the name of a LUN. If another of its pool has the same, as a disk may have after a swap, it is
// the TaggedName.
func (s *State) NameOf(l *LUN) string {
	for _, o := range s.LUNs {
		if o.ID != l.ID && o.Pool == l.Pool && o.Node == l.Node && o.Name == l.Name {
			return l.TaggedName()
		}
	}
	return l.String()
}

// TaggedName is the name with the beginning of the ID.
func (l *LUN) TaggedName() string { return fmt.Sprintf("%s#%06x", l, uint64(l.ID)>>40) }

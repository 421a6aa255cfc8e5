package catalog

import (
	"fmt"
	"slices"
)

// LUNState says whether a LUN keeps its legs or has them replaced. Every state but Active needs level 0.4.
type LUNState string

// The states. Only an active LUN gets new legs.
const (
	Active     LUNState = ""
	Evacuating LUNState = "evacuating" // its legs stay in use until others have replaced them
	Failed     LUNState = "failed"     // an administrator has failed it: its legs are dropped, and replaced
	Lost       LUNState = "lost"       // it is unreachable, and its legs are replaced at once; it is active again when it answers
)

// Mark changes the state of some LUNs.
type Mark struct {
	LUNs  []ID     `json:"luns"`
	State LUNState `json:"state,omitempty"`
	// Successor is the LUN that replaces evacuating ones. They leave the pool when they are empty.
	Successor ID `json:"successor,omitempty"`
	// Only restricts the change to the LUNs that are in this state now. nil means all of them.
	Only *LUNState `json:"only,omitempty"`
}

func (s *State) mark(m *Mark) error {
	if !slices.Contains([]LUNState{Active, Evacuating, Failed, Lost}, m.State) {
		return fmt.Errorf("%w: a LUN has no state %q", ErrInvalid, m.State)
	}
	for _, id := range m.LUNs {
		if s.LUNs[id] == nil || s.LUNs[id].Adder != "" {
			return fmt.Errorf("the disk or LUN: %w", ErrNotFound)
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

// checkFailure refuses to fail l, together with the LUNs in others, if a volume would have no current leg left.
func (s *State) checkFailure(l *LUN, others []ID) error {
	for _, v := range s.VolumesOf(l.Pool) {
		there := slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && g.On(l.ID) })
		if there && !slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && !g.On(others...) && !s.OnLUN(&g, Failed) }) {
			return fmt.Errorf("%s: %w: it has the only current copy of volume %s%s; evacuate it instead", s.NameOf(l), ErrInUse, v.Name, v.TrashNote())
		}
	}
	return nil
}

// TrashNote returns " (in the trash)" for a trashed volume, and "" otherwise. Messages append it to the name.
func (v *Volume) TrashNote() string {
	if v.Trashed != 0 {
		return " (in the trash)"
	}
	return ""
}

// removeReplaced takes a LUN out of its pool, provided that it has a successor and is empty.
func (s *State) removeReplaced(id ID) error {
	if l := s.LUNs[id]; l == nil || l.Successor == 0 || s.SlabsToMove(id) > 0 {
		return fmt.Errorf("the disk or LUN: %w", ErrStale)
	}
	return s.removeLUN(id)
}

// On reports whether the leg has slabs on any of the given LUNs.
func (g *Leg) On(luns ...ID) bool {
	return slices.ContainsFunc(g.Runs, func(r Run) bool { return slices.Contains(luns, r.LUN) })
}

// OnLUN reports whether a leg has slabs on a LUN that is in one of the states.
func (s *State) OnLUN(g *Leg, states ...LUNState) bool {
	return slices.ContainsFunc(g.Runs, func(r Run) bool { return slices.Contains(states, s.LUNs[r.LUN].State) })
}

// Leaving reports whether a leg must be replaced because one of its LUNs is evacuating, failed or lost.
func (s *State) Leaving(g *Leg) bool {
	return g.State != Removed && s.OnLUN(g, Evacuating, Failed, Lost)
}

// Moving reports whether a volume has a leg that is leaving.
func (s *State) Moving(v *Volume) bool {
	return slices.ContainsFunc(v.Legs, func(g Leg) bool { return s.Leaving(&g) })
}

// SlabsToMove counts the slabs that an evacuation of a LUN has to copy. A leg moves as a whole, so its slabs on other
// LUNs count too.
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

// FailsWith reports whether one failure can take both legs. Two legs may share a domain while one replaces the other.
// In a local pool they may also share a disk other than their first.
func (g *Leg) FailsWith(o *Leg) bool {
	return g.Domain == o.Domain || slices.ContainsFunc(o.Runs, func(r Run) bool { return g.On(r.LUN) })
}

// CountDomains counts the legs that which selects. Legs that fail together count as one.
func (v *Volume) CountDomains(which func(*Leg) bool) (n int) {
	for i := range v.Legs {
		if which(&v.Legs[i]) && !slices.ContainsFunc(v.Legs[:i], func(o Leg) bool { return which(&o) && o.FailsWith(&v.Legs[i]) }) {
			n++
		}
	}
	return n
}

// needs reports whether removing g would leave the volume with fewer current copies than it has and should have.
func (v *Volume) needs(g *Leg) bool {
	current := v.CountDomains(func(o *Leg) bool { return o.State == Current })
	return v.CountDomains(func(o *Leg) bool { return o.State == Current && o.Number != g.Number }) < min(current, v.Copies)
}

// NameOf returns a name that is unique in the LUN's pool. After a disk was swapped, two LUNs may have the same plain
// name; both then get their TaggedName.
func (s *State) NameOf(l *LUN) string {
	for _, o := range s.LUNs {
		if o.ID != l.ID && o.Pool == l.Pool && o.Node == l.Node && o.Name == l.Name {
			return l.TaggedName()
		}
	}
	return l.String()
}

// TaggedName returns the LUN's name, followed by # and the first six digits of its ID.
func (l *LUN) TaggedName() string { return fmt.Sprintf("%s#%06x", l, uint64(l.ID)>>40) }

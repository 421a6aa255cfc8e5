package catalog

import (
	"fmt"
	"slices"
)

// Leg is one copy of a volume: a list of slabs on the LUNs of one domain.
type Leg struct {
	Number uint32   `json:"number"` // in its volume, from 1; never used again
	Domain string   `json:"domain"`
	State  LegState `json:"state"`
	Runs   []Run    `json:"runs"`
	// Fence is when its last writer lost it with writes in flight. Nobody uses it before the routes
	// that were retired by then are closed.
	Fence uint64 `json:"fence,omitempty"`
	// Dropped is when it last became stale.
	Dropped uint64 `json:"dropped,omitempty"`
	// Resync is set from the first write of a resync until the leg is current. Meanwhile it is not
	// even an old copy of the volume.
	Resync *Resync `json:"resync,omitempty"`
}

// Resync is the progress of one, in bytes.
type Resync struct {
	Leg   uint32 `json:"leg"`
	Total uint64 `json:"total,omitempty"`
	Left  uint64 `json:"left,omitempty"`
	// Copied is how many bytes from the start the leg has up to date, for as long as it has this Fence and
	// the volume this epoch. Earlier versions drop these fields, and their resyncs start over.
	Copied uint64 `json:"copied,omitempty"`
	Fence  uint64 `json:"fence,omitempty"`
	// Inherited is Copied as it was at the live migration that began this epoch.
	Inherited uint64 `json:"inherited,omitempty"`
}

// Inherited returns how many bytes from the start the leg had up to date when this epoch began.
func (g *Leg) Inherited() uint64 {
	if g.Resync == nil || g.Resync.Fence != g.Fence {
		return 0
	}
	return g.Resync.Inherited
}

// passResyncs ends the epoch of the legs' progress. Only a live migration keeps it: its source has sent all
// writes to those legs, and has had their answers.
func (v *Volume) passResyncs(migrated bool) {
	for i, g := range v.Legs {
		if g.Resync == nil {
			continue
		}
		next := Resync{Leg: g.Resync.Leg, Total: g.Resync.Total, Left: g.Resync.Left}
		if migrated {
			next.Fence, next.Inherited = g.Resync.Fence, g.Resync.Copied
		}
		v.Legs[i].Resync = &next
	}
}

// LegState says what a leg holds.
type LegState string

// The states.
const (
	Current LegState = "current" // every write that was answered
	Stale   LegState = "stale"   // the same, except in the marked regions
	Empty   LegState = "empty"   // nothing yet
	Removed LegState = "removed" // its slabs wait to be freed
)

// Run is consecutive slabs of a LUN.
type Run struct {
	LUN ID `json:"lun"`
	Span
}

// Salvageable reports whether a leg is an old and consistent copy of its volume. The leg may be nil.
func (g *Leg) Salvageable() bool { return g != nil && g.State == Stale && g.Resync == nil }

// Length counts the slabs of a leg.
func (g *Leg) Length() (n uint32) {
	for _, r := range g.Runs {
		n += r.Count
	}
	return n
}

// FirstRuns returns the runs of the leg's first slabs.
func (g *Leg) FirstRuns(length uint32) (runs []Run) {
	for _, r := range g.Runs {
		if r.Count = min(r.Count, length); r.Count > 0 {
			runs, length = append(runs, r), length-r.Count
		}
	}
	return runs
}

// LUNs lists the LUNs of a leg, each once.
func (g *Leg) LUNs() (ids []ID) {
	for _, r := range g.Runs {
		if !slices.Contains(ids, r.LUN) {
			ids = append(ids, r.LUN)
		}
	}
	return ids
}

// Leg finds a leg by its number. The volume and the result may be nil.
func (v *Volume) Leg(number uint32) *Leg {
	if v == nil {
		return nil
	}
	if i := slices.IndexFunc(v.Legs, func(g Leg) bool { return g.Number == number }); i >= 0 {
		return &v.Legs[i]
	}
	return nil
}

// Count counts the legs that are in one of the states.
func (v *Volume) Count(states ...LegState) (n int) {
	for _, g := range v.Legs {
		if slices.Contains(states, g.State) {
			n++
		}
	}
	return n
}

// LegRef names a leg as its owner knows it. It is outdated when the volume has another epoch or the
// leg another fence.
type LegRef struct {
	Volume ID     `json:"volume"`
	Epoch  uint64 `json:"epoch"`
	Leg    uint32 `json:"leg"`
	Fence  uint64 `json:"fence"`
}

func (s *State) valid(from string, r *LegRef) bool {
	v := s.Volumes[r.Volume]
	g := v.Leg(r.Leg)
	return v.OwnedBy(from, r.Epoch) && g != nil && g.Fence == r.Fence && g.State != Removed
}

// drop makes legs stale, except the last current one of a volume. For a leg that is not current it
// voids a Join that is still in flight. The owner finds the outcome in the state.
func (s *State) drop(from string, legs []LegRef) {
	for _, r := range legs {
		if !s.valid(from, &r) {
			continue
		}
		if v := s.Volumes[r.Volume]; v.Leg(r.Leg).State == Current && v.Count(Current) == 1 {
			continue
		}
		g := s.editVolume(r.Volume).Leg(r.Leg)
		s.fenceLeg(g, from)
		if g.State == Current {
			g.State, g.Dropped = Stale, s.Clock
		}
	}
}

// join makes a leg current after its resync.
func (s *State) join(from string, r *LegRef) error {
	if !s.valid(from, r) || s.Volumes[r.Volume].Leg(r.Leg).Length() != s.Volumes[r.Volume].Length {
		return fmt.Errorf("the leg: %w", ErrStale)
	}
	g := s.editVolume(r.Volume).Leg(r.Leg)
	g.State, g.Resync = Current, nil
	return nil
}

// updateLegs takes the step of an Update that changes legs. v is the caller's copy.
func (s *State) updateLegs(v *Volume, u *Update) error {
	switch {
	case u.Grant != nil:
		return s.grant(v, u.Grant)
	case u.Shorten != 0:
		s.shorten(v, max(u.Shorten, v.Checksums.Slabs))
	case u.AddLeg != nil:
		if v.Deleting || !s.addLeg(v, Empty, "", *u.AddLeg) {
			return fmt.Errorf("another copy of volume %s: %w", v.FullName(), ErrNoSpace)
		}
	case u.PlaceLeg != nil:
		return s.placeLeg(v, u.PlaceLeg)
	case u.RemoveLeg != 0:
		g := v.Leg(u.RemoveLeg)
		if g == nil || g.State == Current && v.Count(Current) == 1 || u.KeepCopies && v.needs(g) {
			return fmt.Errorf("the leg: %w", ErrStale)
		}
		s.fenceLeg(g, v.Owner)
		g.State = Removed
	case u.Resync != nil:
		if g := v.Leg(u.Resync.Leg); g != nil && g.State != Current {
			g.Resync = u.Resync
		}
	case u.FreeLeg != 0:
		g := v.Leg(u.FreeLeg)
		if g == nil || g.State != Removed || !s.Fenced(g) || len(v.Readers) > 0 {
			return fmt.Errorf("the leg: %w", ErrInUse)
		}
		s.cut(g, 0)
		v.Legs = slices.DeleteFunc(v.Legs, func(g Leg) bool { return g.Number == u.FreeLeg })
	}
	return nil
}

func (s *State) grant(v *Volume, want *Grant) error {
	if s.IsLocal() {
		return s.grantLocal(v, want)
	}
	length := max(want.Most, want.Least, v.Length)
	for _, g := range v.Legs {
		if g.State == Current {
			sharing := v.countCurrentIn(g.Domain)
			length = min(length, g.Length()+s.FreeIn(v.Pool, g.Domain)/sharing)
		}
	}
	if length < want.Least {
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrNoSpace)
	}
	v.Length = length
	for i := range v.Legs {
		if g := &v.Legs[i]; g.State != Removed && g.Length() < length && (g.State == Current || s.CanCatchUp(v, g)) {
			s.extend(v.Pool, g, length-g.Length())
		}
	}
	return nil
}

func (v *Volume) countCurrentIn(domain string) (n uint32) {
	for _, g := range v.Legs {
		if g.State == Current && g.Domain == domain {
			n++
		}
	}
	return n
}

// CanCatchUp reports whether a leg that is not current has room to grow to the volume's length. The current legs in its
// domain get their slabs first.
func (s *State) CanCatchUp(v *Volume, g *Leg) bool {
	if g.Length() >= v.Length {
		return true
	}
	needs := v.Length - g.Length()
	if s.IsLocal() {
		return needs <= s.allot(v, nil).room(g) && !s.OnLUN(g, Failed, Lost)
	}
	for _, o := range v.Legs {
		if o.State == Current && o.Domain == g.Domain {
			needs += v.Length - o.Length()
		}
	}
	return needs <= s.FreeIn(v.Pool, g.Domain) && !s.OnLUN(g, Failed, Lost)
}

// shorten frees the ends of legs. One that is not fenced yet keeps its slabs for now.
func (s *State) shorten(v *Volume, length uint32) {
	for i := range v.Legs {
		if v.Legs[i].State != Removed && !s.Fenced(&v.Legs[i]) {
			return
		}
	}
	v.Length, v.Labelled = min(v.Length, length), min(v.Labelled, length)
	for i := range v.Legs {
		if g := &v.Legs[i]; g.State != Removed {
			s.cut(g, v.Length)
		}
	}
}

package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const theVolume, theClone = 7, 8

// world has the pool p on the LUNs 1 and 2 of two SANs, to which node a has routes, and a mirrored volume
// without an owner. Tests change it in place.
type world struct {
	*State
	t *testing.T
}

func newWorld(t *testing.T) world {
	w := world{New(), t}
	w.must("a", Change{CreatePool: &Pool{ID: 1, Name: "p", Copies: 2}})
	for _, l := range []LUN{{ID: 1, Pool: "p", Name: "x/1", WWN: "1"}, {ID: 2, Pool: "p", Name: "y/1", WWN: "2"}} {
		w.must("a", Change{AddLUN: &AddLUN{l, 1 << 20, 512}})
		w.must("a", Change{SizeLUN: &SizeLUN{LUN: l.ID, Slabs: 10}})
		w.must("a", Change{Route: &NewRoute{LUN: l.ID, Number: 1, Drained: 1}})
	}
	w.must("a", create(theVolume, "v", 0))
	w.must("a", w.update(Update{Content: &Content{Size: 4096}, Release: Drained}))
	return w
}

func (w world) try(from string, c Change) error {
	c.From = from
	return w.Apply(&c)
}

func (w world) must(from string, c Change) { require.NoError(w.t, w.try(from, c)) }
func (w world) v() *Volume                 { return w.Volumes[theVolume] }

func create(id ID, name string, base ID) Change {
	return Change{Create: &Create{ID: id, Pool: "p", Name: name, Size: 4096, Copies: 2, Base: base}}
}

func (w world) update(u Update) Change {
	u.Volume, u.Epoch, u.Serial = theVolume, w.v().Epoch, w.v().Serial+1
	return Change{Update: &u}
}

func (w world) edit(e Edit) Change {
	e.Volume, e.Epoch = theVolume, w.v().Epoch
	return Change{Edit: &e}
}

func (w world) acquire(kind HolderKind) Change {
	return Change{Acquire: &Acquire{Volume: theVolume, Epoch: w.v().Epoch, Holder: Holder{Kind: kind, Name: "web"}}}
}

func (w world) leg(n uint32) *LegRef { return &LegRef{theVolume, w.v().Epoch, n, w.v().Leg(n).Fence} }

// legOn returns the volume's leg on a LUN.
func (w world) legOn(lun ID) *Leg {
	if w.v().Legs[0].Runs[0].LUN == lun {
		return &w.v().Legs[0]
	}
	return &w.v().Legs[1]
}

// Steps that prepare a case.
func held(kind HolderKind) func(world) { return func(w world) { w.must("a", w.acquire(kind)) } }
func read(w world)                     { w.must("b", Change{Share: &Share{Volume: theVolume, Token: 4}}) }
func sealed(w world)                   { w.v().Sealed = true }
func trashed(w world)                  { w.v().Trashed = 1 }
func deleting(w world)                 { w.v().Deleting = true }
func incomplete(w world)               { w.v().Incomplete = true }
func cloned(w world) {
	sealed(w)
	w.must("a", create(theClone, "c", theVolume))
}
func cloneTrashed(w world)              { w.Volumes[theClone].Trashed = 1 }
func cloneDeleting(w world)             { w.Volumes[theClone].Deleting = true }
func adopting(w world)                  { w.Pools["p"].Adopting = true }
func second(s LegState) func(world)     { return func(w world) { w.v().Leg(2).State = s } }
func on(lun ID, s LegState) func(world) { return func(w world) { w.legOn(lun).State = s } }
func full(w world)                      { w.LUNs[1].Free, w.LUNs[2].Free = nil, nil }

// unfenced leaves a route open by which the second leg may be written.
func unfenced(w world) {
	w.Clock++
	w.fenceLeg(w.v().Leg(2), "a")
}

type steps = []func(world)

func (w world) after(all steps) world {
	for _, f := range all {
		f(w)
	}
	return w
}

// The kinds of changes of a case.
func acquiring(kind HolderKind) func(world) Change {
	return func(w world) Change { return w.acquire(kind) }
}
func updating(u Update) func(world) Change { return func(w world) Change { return w.update(u) } }
func editing(e Edit) func(world) Change    { return func(w world) Change { return w.edit(e) } }
func just(c Change) func(world) Change     { return func(world) Change { return c } }
func joining(w world) Change               { return Change{Join: w.leg(2)} }

func sharing(token uint64, end bool) func(world) Change {
	return just(Change{Share: &Share{theVolume, token, end}})
}

func adding(l LUN, slab uint64, sector uint32) func(world) Change {
	return just(Change{AddLUN: &AddLUN{l, slab, sector}})
}

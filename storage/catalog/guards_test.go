package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Commands find a LUN by this name, so the same disk of two nodes must not share it.
func TestNameOfADiskIncludesItsNode(t *testing.T) {
	require.Equal(t, "b:sda", (&LUN{Node: "b", Name: "sda"}).String())
	require.Equal(t, "sda", (&LUN{Node: LocalNode, Name: "sda"}).String())
	require.Equal(t, "east/1", (&LUN{Name: "east/1"}).String())
}

func TestGuards(t *testing.T) {
	task, trash, remove := held(Task), editing(Edit{Trash: 1}), just(Change{RemoveLUN: 1})
	ownDisk := func(w world) { w.LUNs[1].Node = "b" }
	for i, c := range []struct {
		before steps
		change func(world) Change
		want   error
	}{
		// One writer, and none beside readers.
		{steps{held(HAVM)}, acquiring(Task), ErrInUse},
		{steps{held(LocalVM)}, acquiring(HAVM), ErrInUse},
		{steps{task}, acquiring(HAVM), ErrInUse},
		{steps{read}, acquiring(HAVM), ErrInUse},
		{steps{read}, acquiring(Repair), nil},
		{steps{task}, acquiring(Repair), ErrStale},
		{steps{held(Repair)}, acquiring(HAVM), nil},
		{steps{sealed}, acquiring(HAVM), ErrInvalid},
		{steps{sealed}, acquiring(LocalVM), ErrInvalid},
		{steps{sealed}, acquiring(Task), nil},
		{steps{trashed}, acquiring(HAVM), ErrNotFound},
		{steps{deleting}, acquiring(Task), ErrNotFound},
		{steps{trashed}, acquiring(Repair), nil},
		{steps{task}, sharing(1, false), ErrInUse},
		{steps{held(Repair)}, sharing(1, false), nil},
		{steps{deleting}, sharing(1, false), ErrNotFound},
		{steps{incomplete}, sharing(1, false), ErrNotFound},
		{steps{deleting}, sharing(1, true), nil},
		{steps{func(w world) { w.v().Readers = map[string]uint64{"a": 4} }}, sharing(2, true), ErrStale},
		{steps{func(w world) { w.must("b", w.acquire(Task)) }}, updating(Update{}), ErrStale},

		// The last current leg stays, and slabs are freed only when nobody can use them.
		{steps{task, second(Stale)}, updating(Update{RemoveLeg: 1}), ErrStale},
		{steps{task, second(Stale)}, updating(Update{RemoveLeg: 2}), nil},
		{steps{task}, updating(Update{RemoveLeg: 1}), nil},
		{steps{task}, updating(Update{RemoveLeg: 9}), ErrStale},
		{steps{task}, updating(Update{FreeLeg: 2}), ErrInUse},
		{steps{task}, updating(Update{FreeLeg: 9}), ErrInUse},
		{steps{task, second(Removed), unfenced}, updating(Update{FreeLeg: 2}), ErrInUse},
		{steps{read, held(Repair), second(Removed)}, updating(Update{FreeLeg: 2}), ErrInUse},
		{steps{task}, updating(Update{Resync: &Resync{Leg: 9}}), nil},
		{steps{task}, updating(Update{AddLeg: &[]string{}}), ErrNoSpace},
		{steps{task, second(Removed), updated(Update{FreeLeg: 2}), deleting}, updating(Update{AddLeg: &[]string{}}), ErrNoSpace},
		{steps{task, full}, updating(Update{Grant: &Grant{Least: 2, Most: 2}}), ErrNoSpace},
		{steps{task, second(Stale)}, joining, nil},
		{steps{task, second(Removed)}, joining, ErrStale},
		{steps{task, second(Stale), func(w world) { w.v().Length++ }}, joining, ErrStale},
		{steps{func(w world) { w.must("b", w.acquire(Task)) }, second(Stale)}, joining, ErrStale},

		// Nothing is taken from its user.
		{steps{task}, trash, ErrInUse},
		{steps{deleting}, trash, ErrNotFound},
		{steps{sealed}, editing(Edit{Grow: 8192}), ErrInvalid},
		{steps{read}, editing(Edit{Grow: 8192}), ErrInUse},
		{steps{read}, editing(Edit{Copies: 1}), nil},
		{nil, editing(Edit{Copies: 3}), ErrInvalid},
		{nil, editing(Edit{Copies: -1}), ErrInvalid},
		{nil, editing(Edit{Restore: "v"}), ErrExists},
		{steps{cloned}, trash, ErrInUse},
		{steps{cloned, cloneTrashed}, trash, nil},
		{steps{cloned, cloneTrashed}, editing(Edit{Delete: true}), ErrInUse},
		{steps{cloned, cloneDeleting}, editing(Edit{Delete: true}), nil},
		{steps{cloned, trashed}, editing(Edit{Restore: "w"}), nil},
		{steps{cloned}, editing(Edit{Copies: 1}), ErrInvalid},
		{steps{cloned}, editing(Edit{Copies: 2}), nil},
		{steps{cloned, cloneTrashed}, editing(Edit{Copies: 1}), nil},
		{steps{cloned, func(w world) { w.v().Base, w.Volumes[theClone].Base = theClone, 0 }, cloneTrashed, trashed}, editing(Edit{Restore: "w"}), ErrInvalid},

		{nil, just(create(9, "v", 0)), ErrExists},
		{nil, just(create(0, "w", 0)), ErrExists},
		{steps{adopting}, just(create(9, "w", 0)), ErrInUse},
		{steps{full}, just(create(9, "w", 0)), ErrNoSpace},
		{nil, just(create(9, "w", theVolume)), ErrInvalid},
		{nil, just(create(9, "w", 99)), ErrInvalid},
		{steps{sealed, trashed}, just(create(9, "w", theVolume)), ErrInvalid},
		{steps{cloned, func(w world) { w.Volumes[theClone].Sealed = true }}, just(create(9, "w", theClone)), ErrInvalid},
		{nil, just(Change{Create: &Create{ID: 9, Pool: "p"}}), ErrInvalid},

		// A LUN leaves its pool only if no volume depends on it, and is in one pool once.
		{steps{on(2, Stale)}, remove, ErrInUse},
		{steps{cloned, func(w world) { w.Volumes[theClone].Legs = nil }, trashed, on(2, Stale)}, remove, ErrInUse},
		{steps{on(2, Stale), trashed}, remove, nil},
		{steps{task}, remove, ErrInUse},
		{steps{read}, remove, ErrInUse},
		{steps{task, on(1, Stale)}, remove, nil},
		{nil, just(Change{DeletePool: &Pool{ID: 1, Name: "p"}}), ErrInUse},
		{steps{trashed}, just(Change{DeletePool: &Pool{ID: 2, Name: "p"}}), ErrNotFound},
		{nil, just(Change{CreatePool: &Pool{ID: 2, Name: "p", Copies: 1}}), ErrExists},
		{nil, adding(LUN{ID: 3, Pool: "p", Name: "x/1"}, 1<<20, 512), ErrExists},
		{nil, adding(LUN{ID: 3, Pool: "p", Name: "z/1", WWN: "1"}, 1<<20, 512), nil},
		{steps{func(w world) { w.LUNs[1].Adder = "b" }}, adding(LUN{ID: 3, Pool: "p", Name: "z/1", WWN: "1"}, 1<<20, 512), ErrExists},
		{nil, adding(LUN{ID: 3, Pool: "p", Name: "z/1"}, 2<<20, 512), ErrStale},
		{nil, adding(LUN{ID: 3, Pool: "p", Name: "z/1"}, 1<<20, 4096), ErrInvalid},
		{nil, just(Change{Adopt: &Adopt{Pool: Pool{ID: 1, Name: "p"}}}), ErrStale},
		{steps{adopting}, just(Change{Adopt: &Adopt{Pool: Pool{ID: 2, Name: "p"}}}), ErrStale},
		{steps{adopting}, just(Change{Adopt: &Adopt{Pool{ID: 1, Name: "p"}, []Volume{{ID: theVolume}}}}), ErrExists},

		{nil, just(Change{Route: &NewRoute{LUN: 1, Number: 2, Via: "a"}}), ErrInvalid},
		{steps{ownDisk}, just(Change{Route: &NewRoute{LUN: 1, Number: 2}}), ErrInvalid},
		{steps{ownDisk}, just(Change{Route: &NewRoute{LUN: 1, Number: 2, Via: "b"}}), nil},
	} {
		w := newWorld(t).after(c.before)
		change, before := c.change(w), text(t, w.State)
		require.ErrorIs(t, w.try("a", change), c.want, "case %d: %s", i, text(t, change))
		if c.want != nil {
			require.Equal(t, before, text(t, w.State), "case %d", i)
		}
	}
}

func updated(u Update) func(world) { return func(w world) { w.must("a", w.update(u)) } }

// A change may arrive after what it names is gone. It must not stop the nodes that apply it.
func TestChangesOfWhatIsGone(t *testing.T) {
	w := newWorld(t)
	for _, c := range []Change{
		{Acquire: &Acquire{Volume: 9}}, {Share: &Share{Volume: 9}}, {Update: &Update{Volume: 9}}, {Edit: &Edit{Volume: 9}}, {Join: &LegRef{Volume: 9}},
		{Route: &NewRoute{LUN: 9}}, {Closed: &RouteList{LUN: 9}}, {Create: &Create{Pool: "q"}}, {AddLUN: &AddLUN{}}, {Adopt: &Adopt{}},
	} {
		require.Error(t, w.try("a", c))
	}
	w.must("a", Change{Retire: &RouteList{9, []Route{{}}}})
	delete(w.LUNs, 1)
	w.fenceLeg(w.legOn(1), "a")
	require.True(t, w.Fenced(w.legOn(1)))
	require.Zero(t, w.MostCopies("q"))
	var none *State
	none.MoveVMs(nil, false)
	none.Lose("a")
	none.Reset("a")
	require.False(t, none.Awaits("a") || none.RevocableReaders("a") != nil)
}

func TestWhoKeepsAVolume(t *testing.T) {
	move := func(vm string, drained bool) func(world) {
		return func(w world) { w.MoveVMs(map[string]string{vm: "b"}, drained) }
	}
	lose, reset := func(n string) func(world) { return func(w world) { w.Lose(n) } }, func(n string) func(world) { return func(w world) { w.Reset(n) } }
	for i, c := range []struct {
		steps           steps
		owner           string
		fenced, unequal bool
	}{
		{steps{held(HAVM), move("web", false)}, "b", true, true},
		{steps{held(HAVM), second(Stale), move("web", false)}, "b", true, false},
		{steps{held(HAVM), move("web", true)}, "b", false, false},
		{steps{held(HAVM), move("db", false)}, "a", false, false},
		{steps{held(LocalVM), move("web", false)}, "a", false, false},
		{steps{held(LocalVM), lose("a")}, "a", false, false},
		{steps{held(Task), lose("b")}, "a", false, false},
		{steps{held(Task), lose("a")}, "", true, true},
		{steps{held(Repair), lose("a")}, "", true, false},
		{steps{held(HAVM), reset("a")}, "a", true, true},
		{steps{held(LocalVM), reset("a")}, "", true, true},
		{steps{read, held(Repair), reset("b")}, "a", false, false},
		{steps{held(Task), lose("a"), held(Repair), updated(Update{}), lose("a")}, "", true, true},
		{steps{held(Task), lose("a"), held(Repair), updated(Update{Equal: true})}, "a", true, false},
	} {
		w := newWorld(t).after(c.steps)
		v := w.v()
		require.Equal(t, []any{c.owner, c.fenced, c.unequal}, []any{v.Owner, !w.Fenced(v.Leg(1)), v.Unequal}, "case %d", i)
		require.Equal(t, v.Holder.Kind == Task || v.Holder.Kind == Repair, w.Awaits("a"), "case %d", i)
		require.Equal(t, c.owner == "", v.User() == "" && v.Holder == Holder{}, "case %d", i)
	}

	w := newWorld(t).after(steps{read, func(w world) { w.LUNs[2].Adder = "b" }, reset("b")})
	require.Empty(t, w.v().Readers)
	require.Len(t, w.LUNs, 1, "the header of the other was not written")
	for n, revocable := range []bool{false, true} {
		w.must("b", Change{Share: &Share{Volume: theVolume, Token: ReaderToken(uint64(n+1), revocable)}})
		require.Equal(t, revocable, len(w.RevocableReaders("b")) > 0)
	}
	w = newWorld(t).after(steps{held(Task), incomplete, lose("a")})
	require.True(t, w.v().Deleting)
}

func TestWhatAnUpdateKeeps(t *testing.T) {
	w := newWorld(t).after(steps{held(Task), updated(Update{Seal: true, Unreadable: &[]BadRange{{0, 512, 1}}}), updated(Update{Resync: &Resync{Leg: 1}})})
	require.True(t, w.v().Sealed && len(w.v().Unreadable) == 1 && w.v().Leg(1).Resync == nil)
	for _, c := range []struct{ size, was, want uint64 }{{512, 4096, 512}, {8192, 4096, 8192}, {512, 4096, 8192}} {
		w.must("a", w.update(Update{Content: &Content{Size: c.size, Was: c.was}}))
		require.Equal(t, c.want, w.v().Size)
	}

	w.LUNs[2].Free = nil
	w.after(steps{on(2, Stale), updated(Update{Grant: &Grant{Least: 2, Most: 3}})})
	require.EqualValues(t, []uint32{3, 3, 1}, []uint32{w.v().Length, w.legOn(1).Length(), w.legOn(2).Length()})
	w.must("a", w.update(Update{Grant: &Grant{Least: 4, Most: 99}}))
	require.EqualValues(t, 10, w.v().Length)

	w = newWorld(t).after(steps{held(Task), updated(Update{Grant: &Grant{Least: 3, Most: 3}}), unfenced, updated(Update{Shorten: 1})})
	require.EqualValues(t, 3, w.v().Length, "a write may still land at its end")
	w.after(steps{second(Removed), updated(Update{Shorten: 1})})
	require.EqualValues(t, []uint32{1, 3}, []uint32{w.v().Length, w.v().Leg(2).Length()})
	w.must("a", w.update(Update{Grant: &Grant{Least: 5, Most: 5}}))
	require.EqualValues(t, 3, w.v().Leg(2).Length())

	w = newWorld(t)
	w.must("a", w.edit(Edit{Delete: true}))
	w.after(steps{held(Repair), updated(Update{FreeLeg: 1}), updated(Update{FreeLeg: 2})})
	require.Nil(t, w.v())
	w = newWorld(t)
	w.must("a", w.edit(Edit{Trash: 1}))
	w.must("a", Change{SizeLUN: &SizeLUN{LUN: 1, Slabs: 5}})
	require.True(t, !w.v().Listed() && w.LUNs[1].Slabs == 10)
}

func TestDroppedAndRemovedLegs(t *testing.T) {
	for before, want := range map[LegState]LegState{Current: Stale, Stale: Stale, Empty: Empty} {
		w := newWorld(t).after(steps{held(Task), second(before)})
		join := joining(w)
		w.must("a", Change{Drop: []LegRef{*w.leg(2), *w.leg(1)}})
		require.Equal(t, []LegState{Current, want}, []LegState{w.v().Leg(1).State, w.v().Leg(2).State})
		require.ErrorIs(t, w.try("a", join), ErrStale)
		require.Equal(t, want == Stale, w.v().Leg(2).Salvageable())
		w.must("a", w.update(Update{Resync: &Resync{Leg: 2}}))
		require.False(t, w.v().Leg(2).Salvageable() || w.v().Leg(9).Salvageable())
	}

	w := newWorld(t)
	lost, kept := w.legOn(1).Number, w.legOn(2).Number
	w.v().Leg(lost).Runs = append(w.v().Leg(lost).Runs, Run{LUN: 9})
	w.must("a", Change{RemoveLUN: 1})
	require.True(t, w.v().Listed() && w.v().Leg(kept).State == Current && w.v().Leg(lost).State == Removed)
	require.Equal(t, []ID{9}, w.v().Leg(lost).LUNs())
	trashed(w)
	w.must("a", Change{RemoveLUN: 2})
	require.True(t, w.v().Deleting)
}

// A route stays open for as long as a write by it may land.
func TestWhatClosesARoute(t *testing.T) {
	a1 := Route{Node: "a", Number: 1}
	a2 := Route{Node: "a", Number: 2}
	b1 := Route{Node: "b", Number: 1}
	c1 := Route{Node: "c", Number: 1}
	route := func(r Route, via string, drained uint32) func(world) {
		return func(w world) { w.must(r.Node, Change{Route: &NewRoute{1, r.Number, via, drained}}) }
	}
	retire := func(r Route) func(world) {
		return func(w world) { w.must("c", Change{Retire: &RouteList{1, []Route{r}}}) }
	}
	closed := func(by string, r Route) func(world) {
		return func(w world) { w.must(by, Change{Closed: &RouteList{1, []Route{r}}}) }
	}
	forwarded := steps{route(b1, "a", 1), retire(b1)}
	for i, c := range []struct {
		steps steps
		route Route
		open  bool
	}{
		{nil, a1, true},
		{nil, b1, false},
		{steps{retire(a1)}, a1, true},
		{steps{retire(a1), closed("c", a1)}, a1, false},
		{steps{retire(a1), closed("c", b1)}, a1, true},
		{steps{route(a2, "", 1)}, a1, false},
		{steps{route(a2, "", 2)}, a1, true},
		{steps{retire(a1), route(b1, "", 1)}, a1, true},
		{forwarded, b1, true},
		{append(forwarded, closed("c", b1)), b1, true},
		{append(forwarded, closed("a", b1)), b1, false},
		{append(forwarded, route(c1, "", 1), retire(c1), closed("a", b1)), b1, false},
		{append(forwarded, retire(a1), closed("a", b1)), b1, true},
		{append(forwarded, route(a2, "", 2), closed("c", a1)), b1, false},
		{append(steps{route(c1, "", 1), retire(c1)}, append(forwarded, route(a2, "", 1))...), b1, false},
	} {
		require.Equal(t, c.open, newWorld(t).after(c.steps).LUNs[1].Open(c.route), "case %d", i)
	}
	w := newWorld(t).after(steps{retire(a1)})
	require.True(t, w.Fenced(w.legOn(1)), "the route was retired after the leg's last change of owner")
}

func TestTemplateKeepsItsCopies(t *testing.T) {
	w := newWorld(t).after(steps{cloned})
	w.must("a", Change{Edit: &Edit{Volume: theClone, Copies: 1}})
	require.Equal(t, 2, w.v().Copies)
}

// An owner that was lost may have left anything in the headers.
func TestOnlyAReleaseVouchesForTheHeaders(t *testing.T) {
	w := newWorld(t).after(steps{held(Task), updated(Update{Release: Drained, Stamped: Stamp{Volume: 5}}), held(Task)})
	require.NotZero(t, w.v().Stamped)
	w.Lose("a")
	require.Zero(t, w.v().Stamped)
}

func TestOnlyACurrentLegCountsInItsDomain(t *testing.T) {
	v := newWorld(t).v()
	first, second := v.Legs[0].Domain, v.Legs[1].Domain
	v.Legs[1].State = Stale
	require.True(t, v.HasCurrentLegIn(first))
	require.False(t, v.HasCurrentLegIn(second))
}

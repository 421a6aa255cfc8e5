package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// withSpare gives the SAN x the LUN 3, and the volume an owner.
func withSpare(t *testing.T, slabs uint32) world {
	w := newWorld(t)
	w.must("a", Change{AddLUN: &AddLUN{LUN{ID: 3, Pool: "p", Name: "x/2", WWN: "3"}, 1 << 20, 512}})
	w.must("a", Change{SizeLUN: &SizeLUN{LUN: 3, Slabs: slabs}})
	w.must("a", w.acquire(Task))
	return w
}

func marking(state LUNState, luns ...ID) Change { return Change{Mark: &Mark{LUNs: luns, State: state}} }
func placing(luns ...ID) Update                 { return Update{PlaceLeg: &Placement{luns}} }
func growing(least, most uint32) Update         { return Update{Grant: &Grant{Least: least, Most: most}} }

func TestMarkGuards(t *testing.T) {
	w := withSpare(t, 10)
	require.ErrorIs(t, w.try("a", marking("gone", 1)), ErrInvalid)
	require.ErrorIs(t, w.try("a", marking(Evacuating, 1, 9)), ErrNotFound)
	require.ErrorIs(t, w.try("a", marking(Failed, 1, 2)), ErrInUse)
	require.Equal(t, Active, w.LUNs[1].State)
	w.must("a", marking(Failed, 1))
	require.ErrorIs(t, w.try("a", marking(Failed, 2)), ErrInUse, "the other copy is about to be dropped")
	w.must("a", Change{Mark: &Mark{LUNs: []ID{1}, Only: new(Lost)}})
	require.Equal(t, Failed, w.LUNs[1].State)

	require.ErrorIs(t, w.try("a", Change{RemoveLUN: 3, Replaced: true}), ErrStale, "it has no successor")
	w.must("a", Change{Mark: &Mark{LUNs: []ID{1}, State: Evacuating, Successor: 3}})
	w.legOn(1).State = Stale
	require.ErrorIs(t, w.try("a", Change{RemoveLUN: 1, Replaced: true}), ErrStale, "it is not empty")
}

func TestPlaceLegGuards(t *testing.T) {
	w := withSpare(t, 2)
	require.ErrorIs(t, w.try("a", w.update(placing(2, 3))), ErrInvalid)
	w.must("a", w.update(growing(3, 3)))
	require.ErrorIs(t, w.try("a", w.update(placing(3))), ErrNoSpace)
	w.must("a", marking(Evacuating, 1))
	require.ErrorIs(t, w.try("a", w.update(placing(1))), ErrNoSpace)
}

func TestTwoLegsShareTheRoomOfTheirDomain(t *testing.T) {
	w := withSpare(t, 4)
	w.must("a", Change{SizeLUN: &SizeLUN{LUN: 2, Slabs: 30}})
	w.must("a", marking(Evacuating, 1))
	w.must("a", w.update(placing(3)))
	w.must("a", Change{Join: w.leg(3)})
	w.must("a", w.update(growing(0, 30)))
	require.EqualValues(t, 7, w.v().Length)
	require.Empty(t, w.Check("p"))

	old, other := w.legOn(1).Number, w.legOn(2).Number
	require.ErrorIs(t, w.try("a", w.update(Update{RemoveLeg: other, KeepCopies: true})), ErrStale)
	w.must("a", w.update(Update{RemoveLeg: old, KeepCopies: true}))
}

func TestCurrentLegGrowsBeforeItsReplacement(t *testing.T) {
	w := withSpare(t, 2)
	w.must("a", marking(Evacuating, 1))
	w.must("a", w.update(placing(3)))
	legs := w.v().Legs
	legs[0], legs[2] = legs[2], legs[0]
	w.must("a", w.update(growing(10, 10)))
	require.Empty(t, w.Check("p"))
	require.False(t, w.CanCatchUp(w.v(), w.v().Leg(3)))
}

func TestNoLegGrowsOntoAFailedLUN(t *testing.T) {
	w := withSpare(t, 10)
	w.must("a", Change{SizeLUN: &SizeLUN{LUN: 2, Slabs: 30}})
	w.must("a", marking(Failed, 3))
	require.ErrorIs(t, w.try("a", w.update(growing(11, 11))), ErrNoSpace)
	w.must("a", marking(Evacuating, 3))
	w.must("a", w.update(growing(11, 11)))
	require.EqualValues(t, 9, w.LUNs[3].FreeSlabs(), "an evacuating LUN is the last resort")
}

func TestLegsThatShareADiskAreOneCopy(t *testing.T) {
	v := &Volume{Legs: []Leg{{Domain: "disk a", Runs: []Run{{LUN: 1}, {LUN: 2}}}, {Domain: "disk b", Runs: []Run{{LUN: 2}}}, {Domain: "disk c", Runs: []Run{{LUN: 3}}}}}
	require.Equal(t, 2, v.CountDomains(func(*Leg) bool { return true }))
}

package catalog

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// An entry is applied while the node's agent waits, so its work must be linear.
func TestAdoptionOfManyVolumes(t *testing.T) {
	const volumes, runs = 8000, 8
	s, p := New(), Pool{ID: 1, Name: "p", Copies: 1, Adopting: true}
	for _, c := range []Change{{CreatePool: &p}, {AddLUN: &AddLUN{LUN{ID: 1, Pool: "p", Name: "x/1"}, 256 << 20, 512}}, {SizeLUN: &SizeLUN{LUN: 1, Slabs: 5 * volumes * runs}}} {
		require.NoError(t, s.Apply(&c))
	}
	a, places := &Adopt{Pool: p}, rand.Perm(volumes*runs)
	for i := range volumes {
		g := Leg{Number: 1, Domain: "SAN x", State: Current}
		for _, at := range places[i*runs:][:runs] {
			g.Runs = append(g.Runs, Run{1, Span{5 * uint32(at), 4}})
		}
		a.Volumes = append(a.Volumes, Volume{ID: ID(i + 1), Name: fmt.Sprint(i), Length: 4 * runs, Legs: []Leg{g}})
	}
	first := &a.Volumes[volumes-1].Legs[0].Runs[0].Span
	right := *first
	*first = a.Volumes[0].Legs[0].Runs[0].Span
	require.ErrorContains(t, s.Apply(&Change{Adopt: a}), "not free")
	*first = right

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.NoError(t, s.Apply(&Change{Adopt: a}))
	require.Empty(t, s.Check("p"))
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100<<20))
	require.EqualValues(t, volumes*runs, s.FreeIn("p", "SAN x"))
}

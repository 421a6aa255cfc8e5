package snapshots

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node/snapshot"
)

// TestTheTreeFollowsFromTimesAndReverts compares it with a model that stores each snapshot's parent.
func TestTheTreeFollowsFromTimesAndReverts(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var all []v1.Snapshot // of the model, with StemsFrom
		var jumps []jump
		current := ""
		for step := range 60 {
			now := time.Unix(int64(1000+step), 0)
			switch action := random.IntN(3); {
			case action == 0 || len(all) == 0:
				all = append(all, v1.Snapshot{Name: fmt.Sprint("s", step), Made: now, StemsFrom: current})
				current = all[len(all)-1].Name
			case action == 1:
				to := all[random.IntN(len(all))]
				jumps = neededJumps(all, append(jumps, jump{now, to.Made}))
				current = to.Name
			default:
				all, current = withoutSnapshot(all, current, random.IntN(len(all)))
			}
			want, got := slices.Clone(all), slices.Clone(all)
			for i := range all {
				want[i].Parent = all[i].Name == current
				got[i].StemsFrom = ""
			}
			drawTree(got, jumps)
			require.Equal(t, want, got, "seed %d, step %d", seed, step)
		}
	}
}

func withoutSnapshot(all []v1.Snapshot, current string, at int) ([]v1.Snapshot, string) {
	deleted := all[at]
	for i := range all {
		if all[i].StemsFrom == deleted.Name {
			all[i].StemsFrom = deleted.StemsFrom
		}
	}
	if current == deleted.Name {
		current = deleted.StemsFrom
	}
	return slices.Delete(all, at, at+1), current
}

func TestRepeatedRevertsLeaveOneRecord(t *testing.T) {
	all := []v1.Snapshot{{Name: "clean", Made: time.Unix(1, 0)}}
	var jumps []jump
	for i := range int64(100) {
		jumps = neededJumps(all, append(jumps, jump{time.Unix(2+i, 0), all[0].Made}))
	}
	require.Len(t, jumps, 1)
}

func TestARevertThatRelease04HasRecorded(t *testing.T) {
	all := []v1.Snapshot{{Name: "first", StoredAs: "a", Made: time.Unix(1, 0)}, {Name: "b", Made: time.Unix(2, 0)}, {Name: "c", Made: time.Unix(4, 0)}}
	r := reverts{Snapshot: "a", Time: time.Unix(3, 0)}
	drawTree(all, r.jumps(all))
	require.Equal(t, []string{"", "first", "first"}, []string{all[0].StemsFrom, all[1].StemsFrom, all[2].StemsFrom})
}

func TestNoTwoSnapshotsShowOneName(t *testing.T) {
	made := time.Unix(1, 0)
	stored := []snapshot.Snapshot{{Name: "a", Made: made}, {Name: "b", Made: made}, {Name: "adopted", Made: made}}
	names := func(labels ...label) (all []string) {
		for _, x := range applyLabels(stored, labels) {
			all = append(all, x.name)
		}
		return all
	}
	require.Equal(t, []string{"b", "a", "adopted"}, names(label{"a", made, "b", nil}, label{"b", made, "a", nil}))
	require.Equal(t, []string{"a", "b", "adopted"}, names(label{"a", made, "b", nil}, label{"b", made, "adopted", nil}))
	require.Equal(t, []string{"a", "b", "adopted"}, names(label{"a", made.Add(-time.Second), "of-an-earlier-one", nil}))
}

package place

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRulesAtAStart(t *testing.T) {
	for _, test := range []struct {
		about         string
		running, more []*VM
		want          map[string]string
	}{
		{"preferred, although fuller", []*VM{{Memory: 50, Last: "b"}}, []*VM{{Name: "x", Memory: 10, Preferred: []string{"b"}}}, map[string]string{"x": "b"}},
		{"preferred is full", []*VM{{Memory: 95, Last: "b"}}, []*VM{{Name: "x", Memory: 10, Preferred: []string{"b"}}}, map[string]string{"x": "a"}},
		{"strict is full", []*VM{{Memory: 95, Last: "b"}}, []*VM{{Name: "x", Memory: 10, Nodes: []string{"b"}}}, map[string]string{}},
		{"joins its group", []*VM{{Memory: 50, Last: "c", Affinity: "g"}}, []*VM{{Name: "x", Memory: 10, Affinity: "g"}}, map[string]string{"x": "c"}},
		{"where all may run", nil, []*VM{{Name: "x", Memory: 20, Affinity: "g"}, {Name: "y", Memory: 10, Affinity: "g", Nodes: []string{"c"}}}, map[string]string{"x": "c", "y": "c"}},
		{
			"no other VM takes the group's room", []*VM{{Memory: 30, Last: "b"}, {Memory: 40, Last: "c"}},
			[]*VM{{Name: "x", Memory: 50, Affinity: "g"}, {Name: "z", Memory: 45, Preferred: []string{"a"}}, {Name: "y", Memory: 40, Affinity: "g"}},
			map[string]string{"x": "a", "y": "a", "z": "b"},
		},
		{
			"priority comes before a group", []*VM{{Memory: 100, Last: "b"}, {Memory: 100, Last: "c"}},
			[]*VM{{Name: "x", Memory: 40, Affinity: "g", Priority: 2}, {Name: "z", Memory: 40, Priority: 1}, {Name: "y", Memory: 40, Affinity: "g"}},
			map[string]string{"x": "a", "z": "a"},
		},
	} {
		require.Equal(t, test.want, Choose(put("abc", test.running...), test.more), test.about)
	}
}

func TestRulesInABalance(t *testing.T) {
	in := func(name, node string, memory uint64) *VM {
		return &VM{Name: name, Last: node, Memory: memory, Affinity: "g"}
	}
	for _, test := range []struct {
		about string
		vms   []*VM
		want  []Move
	}{
		{"back to its node", []*VM{{Name: "x", Memory: 10, Last: "a", Preferred: []string{"b"}}, {Memory: 50, Last: "b", Nodes: []string{"b"}}}, []Move{{"x", "a", "b"}}},
		{"not from its node", []*VM{{Name: "x", Memory: 40, Last: "a", Preferred: []string{"a"}}, {Memory: 40, Last: "a", Nodes: []string{"a"}}}, nil},
		{"the fewer join the others", []*VM{in("x", "a", 9), in("y", "b", 1), in("z", "b", 1)}, []Move{{"x", "a", "b"}}},
		{"unless they are bound", []*VM{{Name: "x", Last: "a", Affinity: "g", Preferred: []string{"a"}}, in("y", "b", 1), in("z", "b", 1)}, []Move{{"y", "b", "a"}, {"z", "b", "a"}}},
		{"a group is not split", []*VM{in("x", "a", 40), in("y", "a", 40)}, nil},
		{"it moves whole", []*VM{in("x", "a", 20), in("y", "a", 20), {Memory: 50, Last: "a", Nodes: []string{"a"}}}, []Move{{"x", "a", "b"}, {"y", "a", "b"}}},
	} {
		moves, _ := Balance(put("ab", test.vms...), test.vms)
		require.Equal(t, test.want, moves, test.about)
	}
}

// fortnight balances a cluster automatically while its load follows the day, with noise, and a node
// fails now and then. It counts the moves, and those for load to a node that the VM had left.
func fortnight(t *testing.T, seed uint64, remembers bool) (moves, back int) {
	random := rand.New(rand.NewPCG(seed, 0))
	names, byName := "abcd", map[string]*VM{}
	var vms []*VM
	peak := map[*VM]float64{}
	for i := range 20 {
		v := &VM{Name: fmt.Sprint("vm", i), Memory: 4 + random.Uint64N(10), Last: "a"}
		switch i % 10 {
		case 0, 1:
			v.Affinity = fmt.Sprint(i / 10)
		case 2:
			v.AntiAffinity = "apart"
		case 3:
			v.Preferred = []string{"b"}
		case 4:
			v.Nodes = []string{"c", "d"}
		}
		vms, byName[v.Name], peak[v] = append(vms, v), v, random.Float64()
	}
	place := func(up string, some []*VM) {
		for name, node := range Choose(put(up, vms...), some) {
			byName[name].Last = node
		}
	}
	for _, v := range vms {
		v.Last = ""
	}
	place(names, vms)
	history, begin := map[string]History{}, time.Unix(0, 0)
	var proposed []Move
	for now := begin; now.Sub(begin) < 2*Memory; now = now.Add(Interval) {
		for _, v := range vms {
			v.CPUs = int(15*(1+math.Sin(2*math.Pi*(now.Sub(begin).Hours()/24+peak[v])))) + random.IntN(8)
		}
		if random.IntN(1000) == 0 {
			lost := random.IntN(len(names))
			place(names[:lost]+names[lost+1:], slices.DeleteFunc(slices.Clone(vms), func(v *VM) bool { return v.Last != names[lost:][:1] }))
		}
		movable := vms
		if remembers {
			movable = Restrain(vms, func(vm string) History { return history[vm] }, func(string) bool { return true }, now)
		}
		before := proposed
		proposed, _ = Balance(put(names, vms...), movable)
		for _, m := range Confirmed(proposed, before, func(vm string) string { return byName[vm].Affinity }) {
			v, h := byName[m.VM], history[m.VM].Recent(now)
			require.True(t, len(v.Nodes) == 0 || slices.Contains(v.Nodes, m.To))
			if remembers && len(h) > 0 {
				require.GreaterOrEqual(t, now.Sub(h[len(h)-1].Time), time.Hour, "%s has not rested", m.VM)
			}
			forRule := len(v.Preferred) > 0 || v.AntiAffinity != "" || v.Affinity != ""
			if !forRule && slices.ContainsFunc(h, func(d Departure) bool { return d.From == m.To }) {
				back++
			}
			v.Last, history[m.VM], proposed = m.To, append(h, Departure{m.From, now}), nil
			moves++
		}
	}
	return moves, back
}

func TestAutomaticBalancingDoesNotFlap(t *testing.T) {
	for seed := range uint64(3) {
		moves, back := fortnight(t, seed, true)
		require.Positive(t, moves)
		require.Zero(t, back)
		all, flaps := fortnight(t, seed, false)
		require.Positive(t, flaps, "this load makes VMs flap without the history")
		t.Logf("seed %d: %d moves; without the history %d, of which %d go back", seed, moves, all, flaps)
	}
}

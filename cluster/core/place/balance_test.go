package place

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// put makes nodes of 100 bytes and 100 CPUs with the VMs that are there.
func put(names string, vms ...*VM) []*Node {
	var nodes []*Node
	for _, name := range names {
		n := &Node{Name: string(name), Memory: 100, CPUs: 100}
		for _, v := range vms {
			if v.Last == n.Name {
				n.Add(v)
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func TestBalance(t *testing.T) {
	for _, test := range []struct {
		about string
		nodes string
		vms   []*VM
		want  []Move
		why   string
	}{
		{"memory", "abc", []*VM{{Name: "x", Memory: 40, Last: "a"}, {Name: "y", Memory: 40, Last: "a"}}, []Move{{"x", "a", "b"}}, ""},
		{"processors", "ab", []*VM{{Name: "x", Memory: 1, CPUs: 60, Last: "a"}, {Name: "y", Memory: 1, CPUs: 50, Last: "a"}}, []Move{{"x", "a", "b"}}, ""},
		{"a low priority moves", "ab", []*VM{{Name: "x", Memory: 40, Last: "a", Priority: 1}, {Name: "y", Memory: 41, Last: "a"}}, []Move{{"y", "a", "b"}}, ""},
		{"apart", "ab", []*VM{{Name: "x", Memory: 1, Last: "a", AntiAffinity: "db"}, {Name: "y", Memory: 2, Last: "a", AntiAffinity: "db"}}, []Move{{"x", "a", "b"}}, ""},
		{"not together", "ab", []*VM{{Name: "x", Memory: 60, Last: "a", AntiAffinity: "db"}, {Name: "y", Memory: 2, Last: "b", AntiAffinity: "db"}, {Name: "z", Memory: 30, Last: "a"}}, []Move{{"z", "a", "b"}}, ""},
		{"reach", "abc", []*VM{{Name: "x", Memory: 40, Last: "a", Nodes: []string{"a", "c"}}, {Name: "y", Memory: 40, Last: "a", Nodes: []string{"a"}}}, []Move{{"x", "a", "c"}}, ""},
		{"alike", "ab", []*VM{{Name: "x", Memory: 5, Last: "a"}, {Name: "y", Memory: 4, Last: "a"}}, nil, "much the same load: 0% to 9%"},
		{"one", "a", nil, nil, "fewer than two nodes"},
		{"it would only be elsewhere", "ab", []*VM{{Name: "x", Memory: 80, Last: "a"}}, nil, "a has the highest load, 80%, and wherever its VMs went, it would be hardly better there"},
		{"no room", "ab", []*VM{{Name: "x", Memory: 70, Last: "a"}, {Name: "y", Memory: 40, Last: "b"}}, nil, "has the memory for one of them"},
	} {
		moves, why := Balance(put(test.nodes, test.vms...), test.vms)
		require.Equal(t, test.want, moves, test.about)
		require.Contains(t, why, test.why, test.about)
		require.Equal(t, test.why == "", why == "", test.about)
	}
	var many []*VM
	for i := range 90 {
		many = append(many, &VM{Name: fmt.Sprint(i), Memory: 1, Last: "a"})
	}
	nodes := put("abc", many...)
	Balance(nodes, many)
	for _, n := range nodes {
		require.InDelta(t, 30, n.UsedMemory, 5, "each is too small to count alone")
	}
	own := put("ab")
	own[0].UsedMemory = 70
	_, why := Balance(own, nil)
	require.Contains(t, why, "no VM that could migrate")
}

// crowd counts the pairs of VMs on one node that shall be apart.
func crowd(nodes []*Node) (pairs int) {
	for _, n := range nodes {
		for _, k := range n.AntiAffinity {
			pairs += k * (k - 1) / 2
		}
	}
	return pairs
}

func highest(nodes []*Node) uint64 {
	return slices.MaxFunc(nodes, func(a, b *Node) int { return int(a.currentLoad()) - int(b.currentLoad()) }).currentLoad()
}

// TestBalanceMakesNothingWorse carries out proposals, move by move, until there are none.
func TestBalanceMakesNothingWorse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var names []string
		var vms []*VM
		byName := map[string]*VM{}
		size := map[string]*Node{}
		for i := range rapid.IntRange(1, 6).Draw(t, "nodes") {
			name := string(rune('a' + i))
			names = append(names, name)
			size[name] = &Node{
				Name: name, Memory: rapid.Uint64Range(1, 200).Draw(t, "memory"), CPUs: rapid.IntRange(1, 100).Draw(t, "cpus"),
				UsedMemory: rapid.Uint64Range(0, 50).Draw(t, "own"), UsedCPUs: rapid.IntRange(0, 50).Draw(t, "own CPUs"),
			}
		}
		for i := range rapid.IntRange(0, 30).Draw(t, "vms") {
			v := &VM{
				Name: fmt.Sprint(i), Memory: rapid.Uint64Range(1, 50).Draw(t, "need"), CPUs: rapid.IntRange(0, 50).Draw(t, "use"),
				Priority: rapid.IntRange(0, 2).Draw(t, "priority"), AntiAffinity: rapid.SampledFrom([]string{"", "", "x", "y"}).Draw(t, "apart"),
				Last: rapid.SampledFrom(names).Draw(t, "at"),
			}
			if rapid.IntRange(0, 3).Draw(t, "bound") == 0 {
				v.Nodes = []string{v.Last, rapid.SampledFrom(names).Draw(t, "reaches")}
			}
			vms, byName[v.Name] = append(vms, v), v
		}
		now := func() (nodes []*Node) {
			for _, name := range names {
				n := *size[name]
				for _, v := range vms {
					if v.Last == name {
						n.Add(v)
					}
				}
				nodes = append(nodes, &n)
			}
			return nodes
		}
		for round := 0; ; round++ {
			before, planned := now(), now()
			moves, why := Balance(planned, vms)
			if (len(moves) == 0) == (why == "") {
				t.Fatalf("%d moves, and %q", len(moves), why)
			}
			if len(moves) == 0 {
				return
			}
			if round > 3*len(vms) {
				t.Fatal("it does not end")
			}
			moved := map[string]bool{}
			for _, m := range moves {
				was, v := now(), byName[m.VM]
				if moved[m.VM] || v.Last != m.From || len(v.Nodes) > 0 && !slices.Contains(v.Nodes, m.To) {
					t.Fatalf("%v must not be", m)
				}
				moved[m.VM] = true
				v.Last = m.To
				is := now()
				to := is[slices.Index(names, m.To)]
				if to.UsedMemory > to.Memory || crowd(is) > crowd(was) || highest(is) > highest(was) {
					t.Fatalf("%v makes it worse", m)
				}
			}
			after := now()
			for i, n := range after {
				if n.currentLoad() != planned[i].currentLoad() {
					t.Fatalf("%s has the load %d, and %d was said", n.Name, n.currentLoad(), planned[i].currentLoad())
				}
			}
			if crowd(after) == crowd(before) && !clearly(before, after) {
				t.Fatalf("%v is hardly better", moves)
			}
		}
	})
}

// clearly says whether some node has clearly less, and no other one as much as that had.
func clearly(before, after []*Node) bool {
	for i, n := range before {
		rise := uint64(0)
		for k, m := range after {
			if m.currentLoad() > before[k].currentLoad() {
				rise = max(rise, m.currentLoad())
			}
		}
		if max(after[i].currentLoad(), rise)+minGain <= n.currentLoad() {
			return true
		}
	}
	return false
}

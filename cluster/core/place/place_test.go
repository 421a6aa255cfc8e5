package place

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestChoose(t *testing.T) {
	const g = 1 << 30
	nodes := func() []*Node {
		return []*Node{{Name: "a", Memory: 8 * g, CPUs: 8}, {Name: "b", Memory: 4 * g, CPUs: 8}, {Name: "c", Memory: 4 * g, CPUs: 2}}
	}
	require.Equal(t, map[string]string{"x": "a"}, Choose(nodes(), []*VM{{Name: "x", Memory: g, CPUs: 1}}), "the emptiest")
	require.Equal(t, map[string]string{"x": "c"}, Choose(nodes(), []*VM{{Name: "x", Memory: g, Nodes: []string{"c"}}}), "the one that has its disk")
	require.Equal(t, map[string]string{"high": "a"}, Choose(nodes(), []*VM{{Name: "big", Memory: 7 * g}, {Name: "high", Memory: 6 * g, Priority: 1}}),
		"a high priority goes first, and what then has no room is left out")
	apart := Choose(nodes(), []*VM{{Name: "x", Memory: g, AntiAffinity: "db"}, {Name: "y", Memory: g, AntiAffinity: "db"}, {Name: "z", Memory: g, AntiAffinity: "db"}})
	require.Len(t, map[string]bool{apart["x"]: true, apart["y"]: true, apart["z"]: true}, 3)
	require.Equal(t, map[string]string{"x": "b"}, Choose(nodes(), []*VM{{Name: "x", Memory: g, Refused: map[string]string{"a": "no disk"}}}))
	require.Equal(t, map[string]string{"x": "a"}, Choose(nodes(), []*VM{{Name: "x", Memory: 5 * g, Refused: map[string]string{"a": "no disk"}}}), "no other one has room")
	all := map[string]string{"a": "no disk", "b": "no disk", "c": "no disk"}
	require.Equal(t, map[string]string{"x": "c"}, Choose(nodes(), []*VM{{Name: "x", Memory: g, Refused: all, RefusalOrder: map[string]int{"a": 3, "b": 2, "c": 1}}}), "each is tried in turn")
	same := []*Node{{Name: "a", Memory: g, CPUs: 1}, {Name: "b", Memory: g, CPUs: 1}}
	require.Equal(t, map[string]string{"x": "b"}, Choose(same, []*VM{{Name: "x", Memory: 1, CPUs: 1, Last: "b"}}))
}

func TestChooseNeverFillsMoreThanThereIs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var nodes []*Node
		var vms []*VM
		for i := range rapid.IntRange(0, 5).Draw(t, "nodes") {
			nodes = append(nodes, &Node{Name: fmt.Sprint(i), Memory: rapid.Uint64Range(0, 100).Draw(t, "memory"), CPUs: rapid.IntRange(0, 4).Draw(t, "cpus")})
		}
		for i := range rapid.IntRange(0, 20).Draw(t, "vms") {
			vms = append(vms, &VM{Name: fmt.Sprint(i), Memory: rapid.Uint64Range(1, 50).Draw(t, "need"), CPUs: 1, Priority: rapid.IntRange(0, 2).Draw(t, "priority")})
		}
		chosen := Choose(nodes, vms)
		used := map[string]uint64{}
		for _, v := range vms {
			if to, ok := chosen[v.Name]; ok {
				used[to] += v.Memory
			}
		}
		for _, n := range nodes {
			if used[n.Name] > n.Memory || used[n.Name] != n.UsedMemory {
				t.Fatalf("node %s: %d of %d used, %d counted", n.Name, used[n.Name], n.Memory, n.UsedMemory)
			}
			for _, v := range vms {
				if _, ok := chosen[v.Name]; !ok && v.Memory <= n.Memory-n.UsedMemory {
					t.Fatalf("VM %s was left out though %s has room", v.Name, n.Name)
				}
			}
		}
	})
}

func TestPreferredSite(t *testing.T) {
	nodes := func() []*Node {
		return []*Node{{Name: "a", Site: "east", Memory: 100, CPUs: 8}, {Name: "b", Site: "west", Memory: 10, CPUs: 8}}
	}
	x, y := &VM{Name: "x", Memory: 6, Site: "west", Last: "a"}, &VM{Name: "y", Memory: 6, Site: "west", Last: "a"}
	require.Equal(t, map[string]string{"x": "b", "y": "a"}, Choose(nodes(), []*VM{x, y}), "until the site is full")

	all := nodes()
	all[0].Add(x)
	all[0].Add(y)
	moves, _ := Balance(all, []*VM{x, y})
	require.Equal(t, []Move{{"x", "a", "b"}}, moves)
	x.Last = "b"
	moves, _ = Balance(all, []*VM{x, y})
	require.Empty(t, moves, "load takes no VM out of its site")
}

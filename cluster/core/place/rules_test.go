package place

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// violations counts what is wrong with a placement, the most important rule first.
func violations(nodes []*Node, vms []*VM) []int {
	var away, split, abroad int
	for _, v := range vms {
		n := nodes[slices.IndexFunc(nodes, func(n *Node) bool { return n.Name == v.Last })]
		if !v.prefers(n) {
			away++
		}
		if !n.suits(v) {
			abroad++
		}
	}
	for _, group := range groupsOf(vms) {
		if slices.ContainsFunc(group, func(v *VM) bool { return v.Last != group[0].Last }) {
			split++
		}
	}
	return []int{away, split, crowd(nodes), abroad}
}

// TestBalanceEndsWithAnyRules carries out proposals until there are none. No placement comes twice.
func TestBalanceEndsWithAnyRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := "abcde"[:rapid.IntRange(2, 5).Draw(t, "nodes")]
		node := rapid.Custom(func(t *rapid.T) string { return string(rapid.SampledFrom([]byte(names)).Draw(t, "node")) })
		some := func(what string, values ...string) string {
			return rapid.SampledFrom(append([]string{"", ""}, values...)).Draw(t, what)
		}
		var vms, movable []*VM
		byName := map[string]*VM{}
		for i := range rapid.IntRange(1, 16).Draw(t, "vms") {
			v := &VM{
				Name: fmt.Sprint(i), Memory: rapid.Uint64Range(1, 40).Draw(t, "need"), CPUs: rapid.IntRange(0, 40).Draw(t, "use"), Last: node.Draw(t, "at"),
				Priority: rapid.IntRange(0, 1).Draw(t, "priority"), AntiAffinity: some("apart", "x", "y"), Affinity: some("together", "g", "h"), Site: some("site", "0", "1"),
			}
			switch some("bound", "strict", "preferred") {
			case "strict":
				v.Nodes = []string{v.Last, node.Draw(t, "allowed")}
			case "preferred":
				v.Preferred = rapid.SliceOfN(node, 1, 2).Draw(t, "preferred")
			}
			vms, byName[v.Name] = append(vms, v), v
			if rapid.IntRange(0, 7).Draw(t, "paused") < 7 {
				movable = append(movable, v)
			}
		}
		now := func() []*Node {
			nodes := put(names, vms...)
			for i, n := range nodes {
				n.Site = fmt.Sprint(i % 2)
			}
			return nodes
		}
		for seen := map[string]bool{}; ; {
			where := ""
			for _, v := range vms {
				where += v.Last
			}
			require.False(t, seen[where], "moves undo each other")
			seen[where] = true
			before := violations(now(), vms)
			moves, _ := Balance(now(), movable)
			if len(moves) == 0 {
				return
			}
			for _, m := range moves {
				v := byName[m.VM]
				require.Equal(t, v.Last, m.From)
				require.True(t, now()[m.To[0]-'a'].Fits(v), "%v", m)
				v.Last = m.To
			}
			require.LessOrEqual(t, slices.Compare(violations(now(), vms), before), 0, "%v break a rule for a lesser one", moves)
		}
	})
}

// largeCluster has 64 nodes, and 5,000 VMs on the first half of them. rule gives the VM of a number its rules.
func largeCluster(rule func(v *VM, i int)) (nodes []*Node, vms []*VM) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 64 {
		nodes = append(nodes, &Node{Name: fmt.Sprint("node", i), Site: fmt.Sprint(i / 32), Memory: 800, CPUs: 64000})
	}
	for i := range 5000 {
		v, on := &VM{Name: fmt.Sprint("vm", i), Memory: 1 + random.Uint64N(8), CPUs: random.IntN(400)}, nodes[i/2%32]
		v.Last = on.Name
		rule(v, i)
		on.Add(v)
		vms = append(vms, v)
	}
	return nodes, vms
}

var largeRules = map[string]func(v *VM, i int){
	"none":      func(*VM, int) {},
	"together":  func(v *VM, i int) { v.Affinity = fmt.Sprint(i / 2) },
	"scattered": func(v *VM, i int) { v.Affinity = fmt.Sprint(i % 1001) },
	"apart":     func(v *VM, i int) { v.AntiAffinity = fmt.Sprint(i / 2) },
	"site":      func(v *VM, i int) { v.Site = fmt.Sprint(i % 2) },
	"preferred": func(v *VM, i int) { v.Preferred = []string{fmt.Sprint("node", i%64)} },
}

func BenchmarkLargeCluster(b *testing.B) {
	for name, rule := range largeRules {
		nodes, vms := largeCluster(rule)
		b.Run("Balance/"+name, func(b *testing.B) {
			for b.Loop() {
				Balance(clones(nodes), vms)
			}
		})
		b.Run("Choose/"+name, func(b *testing.B) {
			for b.Loop() {
				empty := clones(nodes)
				for _, n := range empty {
					*n = Node{Name: n.Name, Site: n.Site, Memory: n.Memory, CPUs: n.CPUs}
				}
				Choose(empty, vms)
			}
		})
	}
}

func TestAGroupRestsAsAWhole(t *testing.T) {
	vms := []*VM{{Name: "x", Last: "a", Affinity: "g", Preferred: []string{"b"}}, {Name: "y", Last: "a", Affinity: "g"}}
	now := time.Unix(1e6, 0)
	moves := func(moved, started string) []Move {
		history := map[string]History{moved: {{"c", now}}}
		all, _ := Balance(put("ab", vms...), Restrain(vms, func(vm string) History { return history[vm] }, func(vm string) bool { return vm != started }, now))
		return all
	}
	require.Len(t, moves("", ""), 2)
	require.Empty(t, moves("y", ""))
	require.Empty(t, moves("", "y"))
}

func TestAGroupIsConfirmedAsAWhole(t *testing.T) {
	moves := []Move{{"w", "a", "b"}, {"x", "a", "b"}, {"z", "c", "b"}, {"y", "a", "b"}}
	groupOf := func(vm string) string { return map[string]string{"x": "g", "y": "g"}[vm] }
	require.Equal(t, moves[:1], Confirmed(moves, moves[:1], groupOf))
	require.Equal(t, moves, Confirmed(moves, moves, groupOf))
}

// TestABoundVMTakesNoFailoverCapacity: a shortfall refuses the start of every HA VM.
func TestABoundVMTakesNoFailoverCapacity(t *testing.T) {
	running := []*VM{{Name: "x", Memory: 10, Last: "a", Nodes: []string{"a", "down"}}}
	require.Empty(t, Shortfalls(put("ab", running...), running, []*VM{{Name: "y", Memory: 10, Nodes: []string{"removed"}}}))
	running = []*VM{{Name: "x", Memory: 60, Last: "a", Nodes: []string{"a", "b"}}, {Name: "y", Memory: 60, Last: "b"}}
	require.Len(t, Shortfalls(put("abc", running...), running, nil), 1, "room on its other node would help")
}

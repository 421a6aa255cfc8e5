package place

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory/backing"
)

const gib = 1 << 30

func dynamic(name string, size, least, demand uint64) *VM {
	return &VM{Name: name, Memory: size * gib, Dynamic: &Dynamic{Min: least * gib, Demand: demand * gib}}
}

// start puts a VM on a node, as its Last one.
func start(n *Node, v *VM) *VM {
	held := n.Add(v)
	v.Last = n.Name
	if v.Dynamic != nil {
		v.Dynamic.Held = held
	}
	return v
}

func TestDynamicVMsFitByTheirBacking(t *testing.T) {
	for name, c := range map[string]struct {
		node   Node
		placed int
	}{
		"no swap":       {Node{Memory: 8 * gib}, 2},
		"swap for all":  {Node{Memory: 8 * gib, Swap: 64 * gib}, 8},
		"swap for four": {Node{Memory: 8 * gib, Swap: 16 * gib}, 5},
		"unbacked":      {Node{Memory: 8 * gib, Unbacked: 12 * gib}, 5},
	} {
		var vms []*VM
		for i := range 10 {
			vms = append(vms, dynamic(fmt.Sprint(i), 4, 1, 2))
		}
		require.Len(t, Choose([]*Node{&c.node}, vms), c.placed, name)
	}
}

func TestDemandRanksNodes(t *testing.T) {
	a, b := &Node{Name: "a", Memory: 8 * gib, Swap: 64 * gib}, &Node{Name: "b", Memory: 8 * gib, Swap: 64 * gib}
	busy := []*VM{start(a, dynamic("x", 4, 1, 4)), start(a, dynamic("y", 4, 1, 4))}
	idle := []*VM{start(b, dynamic("u", 8, 1, 1)), start(b, dynamic("v", 8, 1, 1)), start(b, dynamic("w", 8, 1, 1))}
	require.Equal(t, "b", Choose([]*Node{a.Clone(), b.Clone()}, []*VM{dynamic("z", 2, 1, 2)})["z"], "although more is reserved there")

	moves, _ := Balance([]*Node{a, b}, append(busy, idle...))
	require.Equal(t, []Move{{"x", "a", "b"}, {"u", "b", "a"}}, moves)
	require.Equal(t, backing.Amounts{RAM: 2 * gib, Swap: 12 * gib}, a.used())
	require.EqualValues(t, 3*gib, a.Wanted)
}

func TestShortfalls(t *testing.T) {
	a, b, c := &Node{Name: "a", Memory: 8 * gib}, &Node{Name: "b", Memory: 4 * gib}, &Node{Name: "c", Memory: 4 * gib}
	running := []*VM{start(a, dynamic("big", 6, 1, 1)), start(b, &VM{Name: "small", Memory: gib})}
	check := func(waiting ...*VM) []Shortfall {
		return Shortfalls([]*Node{a.Clone(), b.Clone(), c.Clone()}, running, waiting)
	}
	require.Equal(t, []Shortfall{{Lost: "a", VMs: 1, Memory: 6 * gib, VM: "big", Best: "c", Needs: 6 * gib, Left: 4 * gib}}, check(), "7 GiB are free, on two nodes")
	b.Swap = 6 * gib
	require.Empty(t, check())
	require.Equal(t, "", check(&VM{Name: "huge", Memory: 5 * gib})[0].Lost)
	require.Equal(t, "c", check(&VM{Name: "new", Memory: 4 * gib})[0].Lost, "the node that it would start on")
	require.Equal(t, []Shortfall{{Lost: "a", VMs: 1, Memory: 6 * gib, VM: "big", Needs: 6 * gib}}, Shortfalls([]*Node{a}, running[:1], nil))
}

// TestShortfallsAgreeWithChoose: the shortcut for roomy clusters hides none.
func TestShortfallsAgreeWithChoose(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var nodes []*Node
		var running []*VM
		for i := range rapid.IntRange(1, 5).Draw(t, "nodes") {
			n := &Node{Name: fmt.Sprint(i), Memory: gib * rapid.Uint64Range(0, 24).Draw(t, "RAM"), Swap: gib * rapid.Uint64Range(0, 12).Draw(t, "swap")}
			for j := range rapid.IntRange(0, 4).Draw(t, "VMs") {
				size := rapid.Uint64Range(1, 8).Draw(t, "size")
				if v := dynamic(fmt.Sprint(i, "-", j), size, rapid.Uint64Range(1, size).Draw(t, "minimum"), size); n.Fits(v) {
					running = append(running, start(n, v))
				}
			}
			nodes = append(nodes, n)
		}
		found := Shortfalls(nodes, running, nil)
		for _, lost := range nodes {
			var others []*Node
			for _, n := range nodes {
				if n != lost {
					others = append(others, n.Clone())
				}
			}
			vms := slices.DeleteFunc(slices.Clone(running), func(v *VM) bool { return v.Last != lost.Name })
			require.Equal(t, len(Choose(others, vms)) < len(vms), slices.ContainsFunc(found, func(s Shortfall) bool { return s.Lost == lost.Name }))
		}
	})
}

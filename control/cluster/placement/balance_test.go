package placement

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/cluster/core/place"
)

// TestVMsThatCannotMigrateBlockNoOthers has more nodes than proposals.
func TestVMsThatCannotMigrateBlockNoOthers(t *testing.T) {
	for _, stuck := range []int{1, 20} {
		x := &placement{}
		var names []string
		for i := range 16 {
			names = append(names, fmt.Sprint("node", i))
			x.nodes = append(x.nodes, &place.Node{Name: names[i], Memory: 100, CPUs: 1})
		}
		add := func(name string, node int, memory uint64) {
			x.vms = append(x.vms, &place.VM{Name: name, Memory: memory, Last: names[node], Nodes: slices.Clone(names)})
			x.nodes[node].Add(x.vms[len(x.vms)-1])
		}
		for i := range stuck {
			add(fmt.Sprint("stuck", i), 0, uint64(40/stuck))
		}
		x.nodes[0].UsedMemory += 30
		add("x", 1, 30)
		add("y", 1, 30)
		moves, _, _, err := x.plan(t.Context(), func(m place.Move) error {
			if strings.HasPrefix(m.VM, "stuck") {
				return errors.New("no")
			}
			return nil
		})
		require.NoError(t, err)
		require.Len(t, moves, 1)
		require.Equal(t, "x", moves[0].VM)
	}
}

func TestMigrationsKeepAGroupWhole(t *testing.T) {
	moves := []v1.BalanceMove{{VM: "g1"}, {VM: "x"}, {VM: "g2"}, {VM: "y"}}
	tried := func(fails, turnedOffAt string) (all string) {
		failsFor := func(vm string, m v1.BalanceMove) error { return map[string]error{vm: errors.New("no")}[m.VM] }
		require.Error(t, migrateAll(t.Context(), moves, func(vm string) string { return vm[:len(vm)-1] },
			func(m v1.BalanceMove) error { return failsFor(turnedOffAt, m) },
			func(_ int, m v1.BalanceMove) error {
				all += m.VM + " "
				return failsFor(fails, m)
			}))
		return all
	}
	require.Equal(t, "g1 x y ", tried("g1", ""))
	require.Equal(t, "g1 x g2 y ", tried("x", ""))
	require.Equal(t, "g1 g2 ", tried("", "x"))
	require.Empty(t, tried("", "g1"))
}

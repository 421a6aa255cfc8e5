package member_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/machine/nvram"
)

func TestNVRAMFailsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, a)
		time.Sleep(5 * time.Second)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "desk", Definition: "{name: desk, memory: 8M, firmware: uefi}", On: true}))
		record := func(m *machine) nvram.Record {
			v, err := m.Node.VMs.Find("desk")
			require.NoError(t, err)
			content, err := v.NVRAM().Get()
			require.NoError(t, err)
			r, err := nvram.Decode(content)
			require.NoError(t, err)
			return r
		}
		time.Sleep(3 * time.Second)
		first := owner(t, "desk", a, b, c)
		before := record(first)
		require.NotZero(t, before.Generation, "made by its first start")

		first.cut()
		time.Sleep(20 * time.Second)
		second := owner(t, "desk", a, b, c)
		require.Equal(t, before, record(second))
		require.Empty(t, second.Node.Problems())
		for _, m := range []*machine{a, b, c} {
			m.cut()
		}
	})
}

package member_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/node/store"
)

func TestAPartialEntryIsCompletedWhenThereIsRoom(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a, b, c := all[0], all[1], all[2]
		define := func(m *machine, name string) {
			text := sized(name, 8) + "cloud-init: {user-data: \"#cloud-config\\n#" + strings.Repeat("x", 30<<10) + "\"}\n"
			require.NoError(t, m.Node.Editor.Define(name, []byte(text), ""))
			time.Sleep(2 * time.Second)
		}
		hasPartial := func(node string) bool {
			return slices.ContainsFunc(c.Inventories()[node], func(v *state.LocalVM) bool { return v.Partial })
		}
		for i := 0; !hasPartial("a"); i++ {
			define(a, fmt.Sprint("filler", i))
		}
		require.NoError(t, a.Node.Editor.Delete(a.Node.VMs.Local()[len(a.Node.VMs.Local())-1].Name(), store.Any))
		define(b, "web")
		require.True(t, hasPartial("b"))

		require.NoError(t, a.Node.Editor.Delete("filler0", store.Any))
		time.Sleep(3 * time.Second)
		require.False(t, hasPartial("b"))
	})
}

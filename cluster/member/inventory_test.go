package member_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/machine/nvram"
	"ringo/node/store"
)

func TestAPartialEntryIsCompletedWhenThereIsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		defer cutAll(a, b)
		a.occupy(t, 3*mib)
		gather(t, a, b)
		hasPartial := func() bool {
			return slices.ContainsFunc(a.Inventories()["b"], func(v *state.LocalVM) bool { return v.Partial })
		}
		a.fill(t, "filler")
		text := sized("web", 8) + "cloud-init: {user-data: \"#cloud-config\\n#" + strings.Repeat("x", 62<<10) + "\"}\n"
		require.NoError(t, b.Node.Editor.Define("web", []byte(text), ""))
		time.Sleep(2 * time.Second)
		require.True(t, hasPartial())

		for _, name := range []string{"filler0", "filler1"} {
			require.NoError(t, a.Delete(t.Context(), name, 1))
		}
		time.Sleep(time.Minute + 2*time.Second)
		require.False(t, hasPartial())
	})
}

func TestAwaitReportCoversEachEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		defer cutAll(a, b)
		gather(t, a, b)
		time.Sleep(time.Minute)
		reported := func(edit error) map[string]uint64 {
			require.NoError(t, edit)
			b.AwaitReport(t.Context())
			require.NoError(t, a.CatchUp(t.Context()))
			memory := map[string]uint64{}
			for _, v := range a.Inventories()["b"] {
				memory[v.Name] = v.Memory
			}
			return memory
		}
		editor := b.Node.Editor
		require.EqualValues(t, 8*mib, reported(editor.Define("web", []byte(sized("web", 8)), ""))["web"])
		require.EqualValues(t, 4*mib, reported(editor.Define("web", []byte(sized("web", 4)), store.Any))["web"])
		renamed := reported(editor.Rename(b.vm("web"), "www"))
		require.Contains(t, renamed, "www")
		require.NotContains(t, renamed, "web")
		require.NotContains(t, reported(editor.Delete("www", store.Any)), "www")
	})
}

// A restore, a clone and a revert give a VM its NVRAM after its definition, which may have been reported by then.
func TestReplacedNVRAMIsReportedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		require.NoError(t, a.Node.Editor.Define("desk", []byte(desk), ""))
		a.AwaitReport(t.Context())

		content := must(nvram.NewGeneration(must((&nvram.Record{Variables: make([]byte, nvram.VariablesSize)}).Encode())))
		v := a.vm("desk")
		require.NoError(t, v.NVRAM().Set(content))
		a.AwaitReport(t.Context())
		id := v.ID()
		reported := must(member.Read(a.Member, func(view agent.View) []byte { return view.Inventories["a"][id].NVRAM }))
		require.Equal(t, content, reported)
	})
}

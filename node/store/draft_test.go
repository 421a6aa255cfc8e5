package store_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/yamltext"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/testkit/tier"
)

const commented = `# the node
node: {state: sda}
vms: # all of them
  # the first
  - {name: v0, memory: 8M, kernel: talk, autostart: false, cmdline: a–b}

  - name: v1 # the second
    memory: 8M
    kernel: talk
    autostart: false
  # the end
networks: [{name: lan}]
`

// randomDefinition may be wrong, or in conflict with another.
func randomDefinition(r *rand.Rand, name string) []byte {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	mac := fmt.Sprintf("02:00:00:00:00:0%d", r.IntN(4))
	return []byte(pick("", "# head\n", "# apart\n\n") + "name: " + pick(name, name, name, name, name, "v1") + pick("\n", " # line\n") +
		"kernel: talk\nmemory: " + pick("8M", "8M", "8M", "16M", "16M", "1") + "\n" +
		pick("", "cmdline: a–b\n", "cpuid.hide: avx\n", "tags: &t [a]\n", "") +
		pick("", "nics: [{network: lan}]\n", "nics: [{network: lan, mac: '"+mac+"'}]\n", "nics: [{network: lan, extra-macs: ['"+mac+"']}]\n", "nics: [{network: wan}]\n") +
		pick("", "notes: |+\n  a\n\n", "notes: |\n    - name: x\n   \n", "# foot\n", "\n# foot\n"))
}

func requireSameBundle(t *testing.T, want, got *bundle.Bundle) {
	t.Helper()
	require.Len(t, got.VMs, len(want.VMs))
	for i := range want.VMs {
		require.Equal(t, want.VMs[i], got.VMs[i])
	}
	require.Equal(t, want.Notes.Error(), got.Notes.Error())
	require.Equal(t, want.Networks, got.Networks)
}

// TestDraftVMAgreesWithDraft also checks that a draft leaves the configuration and earlier drafts as they are.
func TestDraftVMAgreesWithDraft(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, commented)
	tx := n.Config.Lock()
	defer tx.Unlock()
	r, rounds, made := rand.New(rand.NewPCG(1, 2)), tier.Pick(120, 1000, 20_000), 0
	var droppedWant, droppedGot *bundle.Bundle
	var droppedText string
	for range rounds {
		name := fmt.Sprint("v", r.IntN(8))
		text, deletes := randomDefinition(r, name), r.IntN(4) == 0 && len(tx.Bundle().VMs) > 1
		change := func(t *settings.Tree) error {
			if deletes {
				t.Delete("vms", name)
				return nil
			}
			return t.Put("vms", name, text)
		}
		only := settings.Empty()
		require.NoError(t, change(only))
		got := tx.DraftVM(name, only)
		want, err := tx.Draft(change)
		if err != nil || !deletes && !strings.Contains(string(text), "name: "+name) {
			require.Nil(t, got, "%s", text)
			continue
		}
		require.NotNil(t, got, "%s", text)
		requireSameBundle(t, want.Bundle, got.Bundle)
		require.Empty(t, settings.Diff(want.Tree, got.Tree))
		stored, err := tx.Bundle().WithGenerated(got.Bundle.Config())
		require.NoError(t, err)
		requireSameBundle(t, want.Bundle, stored)
		whole, err := got.Tree.Text()
		require.NoError(t, err)
		require.Equal(t, strings.Fields(string(whole)), strings.Fields(string(got.Bundle.Config())), "with all comments")
		if droppedGot != nil {
			requireSameBundle(t, droppedWant, droppedGot)
			require.Equal(t, droppedText, string(droppedGot.Config()))
		}
		made++
		if r.IntN(3) == 0 {
			droppedWant, droppedGot = want.Bundle, got.Bundle
			droppedText = string(got.Bundle.Config())
		} else {
			require.NoError(t, tx.Commit(got, nil, tx.Identities()))
			values, known := n.Config.Values()
			require.True(t, known)
			counted := yamltext.Count(got.Bundle.Config(), math.MaxInt)
			require.GreaterOrEqual(t, values, counted)
			require.Less(t, values, 2*counted)
		}
	}
	require.Greater(t, made, rounds/3)
}

// Drafts share the text of the other VMs, and extend it in place.
func TestDraftsThatAddVMsKeepTheirOwnTexts(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, commented)
	tx := n.Config.Lock()
	defer tx.Unlock()
	draft := func(name, notes string) *store.Draft {
		only := settings.Empty()
		require.NoError(t, only.Put("vms", name, []byte("{name: "+name+", memory: 8M, kernel: talk, notes: "+notes+"}")))
		return tx.DraftVM(name, only)
	}
	for i := range 20 {
		name := fmt.Sprint("new", i)
		require.NoError(t, tx.Commit(draft(name, "first"), nil, tx.Identities()))
		dropped := draft("other", "none")
		want := string(dropped.Bundle.Config())
		require.NoError(t, tx.Commit(draft(name, "later"), nil, tx.Identities()))
		require.Contains(t, string(draft("other", "none").Bundle.Config()), name+", memory: 8M, kernel: talk, notes: later")
		require.Equal(t, want, string(dropped.Bundle.Config()))
	}
}

func TestChangeOfOneVMParsesNoOther(t *testing.T) {
	allocations := func(vms int) float64 {
		config := "node: {state: sda}\nnetworks: [{name: lan}]\nvms:\n"
		for i := range vms {
			config += fmt.Sprintf("  - {name: v%d, memory: 8M, kernel: talk, autostart: false}\n", i)
		}
		_, n := nodetest.Load(t, 1<<30, config)
		return testing.AllocsPerRun(3, func() {
			require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]"), ""))
			require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 16M\nkernel: talk"), store.Any))
			require.NoError(t, n.Editor.Delete("web", store.Any))
		})
	}
	require.Less(t, allocations(100), 2*allocations(5))
}

func TestDraftVMKeepsTheLimitsOfTheWholeText(t *testing.T) {
	for name, filler := range map[string]string{
		"bytes":  "cloud-init: {user-data: '#cloud-config " + strings.Repeat("x", 60_000) + "'}",
		"values": "cpuid: {hide: [" + strings.Repeat("a, ", 255) + "a]}",
	} {
		t.Run(name, func(t *testing.T) {
			_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
			tx := n.Config.Lock()
			defer tx.Unlock()
			for i := range bundle.MaxVMs {
				name, only := fmt.Sprint("v", i), settings.Empty()
				require.NoError(t, only.Put("vms", name, []byte("name: "+name+"\nmemory: 8M\nkernel: talk\n"+filler)))
				d := tx.DraftVM(name, only)
				if d == nil {
					break
				}
				require.NoError(t, tx.Commit(d, nil, store.Identities{}))
			}
			require.Greater(t, len(tx.Bundle().VMs), 10)
			_, err := tx.Bundle().With(tx.Bundle().Config())
			require.NoError(t, err, "the next start can read it")
		})
	}
}

// TestEditChangesNoAddressOfAnotherVM: a restored copy states the address that its original has from its name.
func TestEditChangesNoAddressOfAnotherVM(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, commented)
	const keys = "\nmemory: 8M\nkernel: talk\nnics: [{network: lan"
	require.NoError(t, n.Editor.Restore("web", []byte("name: web"+keys+"}]"), ""))
	web := func() *bundle.VM { return &n.Config.Bundle().VMs[2] }
	derived, err := network.MACOf(web(), 0)
	require.NoError(t, err)
	require.NoError(t, n.Editor.Define("old", []byte("name: old"+keys+", mac: '"+derived.String()+"'}]"), ""))
	now, err := network.MACOf(web(), 0)
	require.NoError(t, err)
	require.Equal(t, derived, now)
}

package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/config/settings"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
)

// sharing makes a cluster that defines a network.
func sharing(t *testing.T, text string, names ...string) (all []*site) {
	i := install(t)
	for _, name := range names {
		s := clustered(t, i, name)
		if all = append(all, s); len(all) == 1 {
			require.NoError(t, s.As("ann").Cluster().Create(t.Context(), "office"))
		} else {
			require.NoError(t, s.As("ann").Cluster().Join(t.Context(), all[0].Address))
		}
	}
	time.Sleep(5 * time.Second)
	require.NoError(t, all[0].share(text))
	time.Sleep(time.Second)
	return all
}

func (s *site) share(text string) error {
	_, err := s.As("ann").Settings().ApplyShared(s.t.Context(), client.Any, text, false)
	return err
}

// edit replaces a part of the node's ringo.yaml.
func (s *site) edit(old, next string) error {
	now, err := s.As("ann").Settings().Get(s.t.Context())
	require.NoError(s.t, err)
	require.Contains(s.t, now.Text, old)
	return s.As("ann").Settings().Apply(s.t.Context(), now.Version, strings.Replace(now.Text, old, next, 1))
}

func (s *site) mtus() map[string]int {
	all := map[string]int{}
	for _, w := range s.Node.Networks.List() {
		all[w.Name] = w.MTU
	}
	return all
}

func TestSharedSettingsOutliveAMember(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		const text = "networks: [{name: store, mtu: 9000, nodes: {b: {bond-hash: null}}}]"
		all := sharing(t, text, "a", "b")
		a, b := all[0], all[1]
		require.NoError(t, b.As("ann").Do(t.Context(), "POST", "/v1/cluster/leave", client.Any, map[string]any{}, nil))
		time.Sleep(5 * time.Second)

		// What b has from its former cluster is its own in the next one.
		require.NoError(t, b.As("ann").Cluster().Create(t.Context(), "lab"))
		time.Sleep(5 * time.Second)
		require.NoError(t, b.share("networks: [{name: lab}]"))
		if got := b.mtus(); got["store"] != 9000 || got["lab"] == 0 {
			t.Errorf("b has the networks %v", got)
		}

		require.NoError(t, a.share(strings.Replace(text, "9000", "8000", 1)), "the text still names b")
		require.ErrorContains(t, a.share(strings.Replace(text, "{b:", "{c:", 1)), `no node "c"`)
	})
}

// TestCutOffMemberCanBeRepaired: its networks may be the reason why it has no cluster.
func TestCutOffMemberCanBeRepaired(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := sharing(t, "networks: [{name: store, mtu: 9000}]", "a", "b")
		a, b := all[0], all[1]
		require.ErrorContains(t, b.edit("9000", "1400"), "defined by the cluster")
		a.Fail()
		time.Sleep(5 * time.Second)
		require.NoError(t, b.edit("9000", "1400"))
		time.Sleep(5 * time.Second)
		require.Equal(t, 1400, b.mtus()["store"])
		a.Boot(nil)
		eventually(t, "the cluster's definition counts again", func() bool { return b.mtus()["store"] == 9000 })
	})
}

// TestLostSharedSettingsDeleteNothing: release 0.1 drops them from the cluster's state.
func TestLostSharedSettingsDeleteNothing(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a := clustered(t, install(t), "a")
		require.NoError(t, a.As("ann").Cluster().Create(t.Context(), "office"))
		time.Sleep(5 * time.Second)
		require.NoError(t, a.edit("- {name: lan}", "- {name: lan}\n- name: store # defined by the cluster"))
		require.ErrorContains(t, a.share("networks: [{name: lab}]"), "networks: store")
		require.NoError(t, a.share("networks: [{name: lab}, {name: store}]"))
	})
}

func TestSANOfAClusterPoolStays(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		const east = "san:\n  - {name: east, portals: 10.1.0.2:3260, target: \"iqn.2026-01.org.example:east\", site: east}\n"
		const west = "  - {name: west, portals: 10.1.0.3:3260, target: \"iqn.2026-01.org.example:west\", site: west}\n"
		apply := (&site{r.Nodes[0], t}).share
		require.NoError(t, apply(east+west))
		require.Equal(t, "san: east cannot be deleted, because east/1 is in the pool tank", refused(t, http.StatusConflict, apply("san:\n"+west)).Found)
		require.NoError(t, apply(east))
	}, "east/1")
}

// A member rewrites its ringo.yaml when it follows the previous change, or when one of its VMs changes. The user of
// the cluster's settings has read no version of that file, so this must not fail the request.
func TestSharedSettingsAreCheckedWhileAMemberChanges(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := sharing(t, "networks: [{name: store}]", "a", "b")
		a, b := all[0], all[1]
		// With two editors, one always waits for the lock, and gets it between two steps of the check.
		var editors sync.WaitGroup
		for _, network := range []string{"first", "second"} {
			editors.Go(func() {
				for mtu := 1400; mtu < 1420; mtu++ {
					assert.NoError(t, b.Node.Editor.Change(func(tree *settings.Tree) error {
						time.Sleep(10 * time.Millisecond)
						return tree.Put("networks", network, fmt.Appendf(nil, "{name: %s, mtu: %d}", network, mtu))
					}))
					time.Sleep(time.Millisecond) // or this editor would take the lock again at once
				}
			})
		}
		done, err := a.As("ann").Settings().ApplyShared(t.Context(), client.Any, "networks: [{name: store, mtu: 9000}]", false)
		editors.Wait()
		require.NoError(t, err)
		require.Empty(t, done.Warnings)
		eventually(t, "b has the change", func() bool { return b.mtus()["store"] == 9000 })
	})
}

// drivenCard is a card in a driver VM, whose own MTU follows its network's.
type drivenCard struct {
	ether.Link
	mtu atomic.Int32
}

func (c *drivenCard) Features() ether.Features { return ether.Features{MTU: 9000} }
func (c *drivenCard) CardMTU() int             { return int(c.mtu.Load()) }
func (c *drivenCard) SetCardMTU(mtu int)       { c.mtu.Store(int32(mtu)) }

func TestASharedMTUWarnsOfEachNodeThatLosesItsOnlyLink(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		a := clustered(t, i, "a")
		link, _ := nettest.Cable()
		card := &drivenCard{Link: link}
		card.SetCardMTU(9000)
		i.Customize = func(h *node.Host) { h.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 5: 1}, Link: card}} }
		a.FormCluster(clustered(t, i, "b").Site)
		const text = "networks: [{name: store, mtu: %d, nodes: {b: {uplinks: [eth0]}}}]"
		require.NoError(t, a.share(fmt.Sprintf(text, 1500)))
		time.Sleep(time.Minute)
		require.Equal(t, 1500, card.CardMTU())

		for _, dryRun := range []bool{true, false} {
			done, err := a.As("ann").Settings().ApplyShared(t.Context(), client.Any, fmt.Sprintf(text, 9000), dryRun)
			require.NoError(t, err)
			require.Len(t, done.Warnings, 1)
			require.Contains(t, done.Warnings[0], "node b: network store: its only link, eth0, goes down")
		}
	})
}

package settings_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/config/settings"
)

const beforeRename = `networks:
- name: lan # the office
  uplinks: [eth0]
- {name: dmz, on: lan, vlan: 4}
- {name: lab, nat: 10.0.0.0/24, nat-via: lan}
vms:
- {name: lan, nics: [{network: lan}, {network: dmz}]}
`

func treeOf(t *testing.T, text string) *settings.Tree {
	tree, err := settings.Read([]byte(text))
	require.NoError(t, err)
	return tree
}

func entryOf(t *testing.T, tree *settings.Tree, list, name string) string {
	text, err := tree.Get(list, name)
	require.NoError(t, err)
	return string(text)
}

func TestARenameOfANetworkReachesAllThatNameIt(t *testing.T) {
	tree := treeOf(t, beforeRename)
	require.True(t, tree.RenameNetwork("lan", "office"))
	require.Equal(t, "name: office # the office\nuplinks: [eth0]\nformer-names: [lan]\n", entryOf(t, tree, "networks", "office"))
	require.Contains(t, entryOf(t, tree, "networks", "dmz"), "on: office")
	require.Contains(t, entryOf(t, tree, "networks", "lab"), "nat-via: office")
	require.Equal(t, "{name: lan, nics: [{network: office}, {network: dmz}]}\n", entryOf(t, tree, "vms", "lan"))

	merged, _ := settings.Merge(treeOf(t, beforeRename), tree, treeOf(t, beforeRename))
	require.Equal(t, []string{"office", "dmz", "lab"}, merged.AllNames("networks"), "the next boot keeps the order")

	for _, step := range [][2]string{{"office", "lan"}, {"lan", "third"}} {
		require.True(t, tree.RenameNetwork(step[0], step[1]))
	}
	require.Contains(t, entryOf(t, tree, "networks", "third"), "former-names: [office, lan]", "the first name stays the last one")
}

func TestANodeFollowsRenamesThatItHasMissed(t *testing.T) {
	own := treeOf(t, beforeRename)
	for _, text := range []string{"networks: [{name: lan}]", "networks: [{name: third, former-names: [office, lan]}]"} {
		shared, err := settings.ReadShared([]byte(text))
		require.NoError(t, err)
		shared.Render(own, "a")
	}
	require.Equal(t, []string{"third", "dmz", "lab"}, own.AllNames("networks"))
	require.Contains(t, entryOf(t, own, "networks", "third"), "uplinks: [eth0]")
	require.Contains(t, entryOf(t, own, "vms", "lan"), "network: third")
}

package migration_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
)

// nodeOfLevel04 returns a node at level 0.4. Its VM web has the volume main/NAME, and the snapshots.
func nodeOfLevel04(t *testing.T, name string, snapshots ...string) *node.Node {
	n := withLargePool(t, "node: {name: "+name+", state: sdb}\npools: [{name: main, device: sda}]\nvms: [{name: own, memory: 8M, kernel: talk}]\n")
	setLevel(t, n, release.Level04)
	require.NoError(t, n.Pools.Stores()[0].Create(name, 64<<10))
	require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/"+name+"}]}"), ""))
	for _, snapshot := range snapshots {
		takeSnapshot(t, n, snapshot)
	}
	return n
}

func setLevel(t *testing.T, n *node.Node, l release.Level) {
	require.NoError(t, n.Config.Store().SetLevel(l))
}

func migrateTo(t *testing.T, from, to *node.Node, name string) {
	t.Helper()
	require.NoError(t, from.Migrations.Migrate(t.Context(), name, nodetest.Dialer(to, nil), migration.Options{To: "second"}))
}

func TestARenamedVMTakesItsSnapshotsToLevel04(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodeOfLevel04(t, "first", "old"), nodeOfLevel04(t, "second", "other")
		setLevel(t, first, release.Level05)
		takeSnapshot(t, first, "new")
		v := findVM(t, first)
		id := v.ID()
		require.NoError(t, first.Editor.Rename(v, "shop"))
		migrateTo(t, first, second, "shop")

		identity, err := second.VMs.Identity("shop")
		require.NoError(t, err)
		require.EqualValues(t, id, identity, "release 0.4 knows only marks")
		all, err := second.Snapshots.Checkpoints("shop")
		require.NoError(t, err)
		require.Len(t, all, 2)
		for _, c := range all {
			require.Equal(t, []any{"shop", string(id), false}, []any{c.About.VM, c.About.Identity, c.About.IsID})
		}
		require.NoError(t, nodetest.Take(t, second, "shop", "later", true))

		setLevel(t, second, release.Level05)
		require.Equal(t, []string{"old", "new", "later"}, nodetest.Snapshots(t, second, "shop"))
		require.Equal(t, []string{"other"}, nodetest.Snapshots(t, second, "web"))
		require.NoError(t, nodetest.Revert(t, second, "shop", "old"))
	})
}

func TestAVMFromLevel04ClaimsItsBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodeOfLevel04(t, "first"), nodeOfLevel04(t, "second", "other")
		setLevel(t, second, release.Level05)
		require.NoError(t, second.Editor.Rename(findVM(t, second), "shop"))
		migrateTo(t, first, second, "web")
		v := findVM(t, second)
		claim := v.Identity().Claim()
		require.Equal(t, []string{"web", v.Definition().UUID}, []string{claim.Name, claim.UUID})
		require.Empty(t, nodetest.Snapshots(t, second, "web"))
	})
}

// Both VMs were named web at level 0.4, so both claim the checkpoints of that name which have no ID.
func TestFormerNamesakesKeepTheirSnapshotsApartOnOneNode(t *testing.T) {
	for _, source := range []release.Level{release.Level04, release.Level05} {
		t.Run(fmt.Sprint(source), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, second := nodeOfLevel04(t, "first", "mine", "both"), nodeOfLevel04(t, "second", "theirs", "both")
				setLevel(t, first, source)
				setLevel(t, second, release.Level05)
				require.NoError(t, second.Editor.Rename(findVM(t, second), "shop"))
				migrateTo(t, first, second, "web")
				require.Equal(t, []string{"mine", "both"}, nodetest.Snapshots(t, second, "web"))
				require.Equal(t, []string{"theirs", "both"}, nodetest.Snapshots(t, second, "shop"))
			})
		})
	}
}

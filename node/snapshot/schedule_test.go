package snapshot_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
)

func newNode(t *testing.T, keys string) *node.Node {
	return newNodeOn(t, nodetest.NewMachine(t, 64<<20), keys)
}

func newNodeOn(t *testing.T, m *nodetest.Machine, keys string) *node.Node {
	n, _ := m.NewNode(t, "pools: [{name: main, device: sda}]\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}]"+keys+"}]")
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	require.NoError(t, n.Pools.Stores()[0].Create("web", 1<<20))
	return n
}

func names(t *testing.T, n *node.Node) (all []string) {
	list, err := n.Snapshots.List("web")
	require.NoError(t, err)
	for _, s := range list {
		all = append(all, s.Name)
	}
	return all
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, ", snapshot-every: 10m, snapshot-keep: 2")
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "mine", snapshot.Options{}))
		time.Sleep(5*time.Minute + time.Second)
		require.Equal(t, []string{"mine"}, names(t, n), "it is off")
		v, err := n.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		time.Sleep(30 * time.Minute)
		require.Equal(t, []string{"mine", "auto+000101-0020", "auto+000101-0030"}, names(t, n))

		open, err := n.Pools.Stores()[0].Volume("web@auto+000101-0020")
		require.NoError(t, err)
		time.Sleep(6 * time.Minute)
		require.Len(t, n.Problems(), 1)
		require.Equal(t, health.Snapshot, n.Problems()[0].Kind)
		require.Contains(t, n.Problems()[0].Text, "schedule of VM web")
		require.NoError(t, open.Close())
		time.Sleep(time.Minute)
		require.Empty(t, n.Problems())
		require.Equal(t, []string{"mine", "auto+000101-0030", "auto+000101-0040"}, names(t, n))

		for _, keys := range []string{", snapshot-every: 5m, snapshot-keep: 1", ""} {
			require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}]"+keys+"}"), store.Any))
			require.Nil(t, v.Next(), "no restart is needed")
			time.Sleep(5 * time.Minute)
			require.Equal(t, []string{"mine", "auto+000101-0045"}, names(t, n))
		}

		err = n.Editor.Define("db", []byte("{name: db, memory: 8M, kernel: talk, snapshot-every: 1h}"), "")
		require.ErrorContains(t, err, "snapshot-keep: 24")
	})
}

func TestSnapshotsOfExportsAreTidiedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		kept, err := n.Exports.Export(t.Context(), "web", v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		require.NoError(t, kept.Close())
		temporary, err := n.Exports.Export(t.Context(), "web", v1.NewExport{})
		require.NoError(t, err)
		time.Sleep(2 * time.Minute)
		require.Len(t, names(t, n), 2)
		require.Zero(t, n.Snapshots.Count("web"), "they keep nothing from moving")
		require.NoError(t, temporary.Close())
		require.Equal(t, []string{kept.Snapshot.Name}, names(t, n))

		require.NoError(t, n.Editor.Delete("web", store.Any)) // as after a live migration
		time.Sleep(2 * time.Minute)
		require.NotContains(t, fmt.Sprint(n.Pools.Stores()[0].Volumes()), "@")
	})
}

func TestExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		for name, keep := range map[string]time.Duration{"short": time.Hour, "long": 3 * time.Hour, "kept": 0} {
			require.NoError(t, n.Snapshots.Take(t.Context(), "web", name, snapshot.Options{Keep: keep}))
		}
		time.Sleep(59 * time.Minute)
		require.Len(t, names(t, n), 3)
		c, err := n.Clones.Clone("web", "new", snapshot.CloneOptions{Snapshot: "short"})
		require.NoError(t, err)
		time.Sleep(5 * time.Minute)
		require.Len(t, names(t, n), 3, "it is being cloned")
		c.Close()
		time.Sleep(2 * time.Minute)
		require.ElementsMatch(t, []string{"long", "kept"}, names(t, n))
		require.Len(t, n.Pools.Stores()[0].Volumes(), 5)
	})
}

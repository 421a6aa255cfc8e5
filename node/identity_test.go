package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/hv"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/pool"
)

func TestRevertLeavesTheVolumeOfAnotherVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		require.NoError(t, nodetest.Take(t, n, "web", "before", true))
		require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk}"), store.Any))
		require.NoError(t, n.Editor.Define("new", []byte("{name: new, memory: 8M, kernel: talk, disks: [{volume: main/data}]}"), ""))
		nodetest.Mark(t, n, "main/data", 7)
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())

		require.ErrorContains(t, nodetest.Revert(t, n, "web", "before"), "volume main/data, which VM new has now")
		require.EqualValues(t, 7, nodetest.Mark(t, n, "main/data", 0))
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.NoError(t, n.Editor.Define("new", []byte("{name: new, memory: 8M, kernel: 'volume:main/data'}"), store.Any))
		require.ErrorContains(t, nodetest.Revert(t, n, "web", "before"), "which VM new has now")
		require.NoError(t, n.Editor.Delete("new", store.Any))
		require.NoError(t, nodetest.Revert(t, n, "web", "before"))
	})
}

func TestSnapshotsOfAnEarlierVM(t *testing.T) {
	const web = "{name: web, memory: 8M, kernel: talk}"
	const base = "node: {state: sdb}\npools: [{name: main, device: sda}]\nvms:\n- {name: demo, memory: 8M, kernel: talk}\n"
	synctest.Test(t, func(t *testing.T) {
		r, main, kept := nodetest.NewRack(t), nodetest.NewDisk("main"), nodetest.NewDisk("kept")
		require.NoError(t, pool.Create(main, 0))
		boot := func(config string) { require.NoError(t, r.Boot(config, main, kept)) }
		boot(base)
		require.NoError(t, r.Editor.Define("web", []byte(web), ""))
		require.NoError(t, nodetest.Take(t, r.Node, "web", "first", true))
		require.NoError(t, nodetest.Take(t, r.Node, "web", "second", true))
		require.NoError(t, r.Editor.Delete("web", store.Any))

		boot(base + "- " + web)
		require.Empty(t, nodetest.Snapshots(t, r.Node, "web"), "a bundle's VM is another one too")
		require.NoError(t, r.Editor.Delete("web", store.Any))
		boot(base)
		require.NoError(t, r.Editor.Define("web", []byte(web), ""))
		require.NoError(t, nodetest.Take(t, r.Node, "web", "own", true))
		boot(base)
		require.Equal(t, []string{"own"}, nodetest.Snapshots(t, r.Node, "web"))
		require.ErrorContains(t, nodetest.Revert(t, r.Node, "web", "first"), "belongs to an earlier VM")
		require.Contains(t, advice.Text(nodetest.Take(t, r.Node, "web", "first", true)), "ringoctl snapshot delete web first")

		require.NoError(t, r.Snapshots.Delete("web", "second"))
		require.NoError(t, r.Snapshots.Adopt("web"))
		boot(base)
		require.ElementsMatch(t, []string{"first", "own"}, nodetest.Snapshots(t, r.Node, "web"))
		require.NoError(t, nodetest.Revert(t, r.Node, "web", "first"))

		// A node without settings loses its VMs at a restart.
		boot(strings.TrimPrefix(base, "node: {state: sdb}"))
		require.NoError(t, r.Editor.Define("web", []byte(web), ""))
		require.Empty(t, nodetest.Snapshots(t, r.Node, "web"))
	})
}

func TestRevertLeavesTheVolumeOfAVMThatIsLeftOut(t *testing.T) {
	const base = "node: {state: sdb}\npools: [{name: main, device: sda}]\nvms:\n- {name: demo, memory: 8M, kernel: talk}\n"
	const withData = ", memory: 8M, disks: [{volume: main/data}]}"
	for _, why := range []string{"its kernel is gone", "the machine cannot run it"} {
		synctest.Test(t, func(t *testing.T) {
			r, main, kept := nodetest.NewRack(t), nodetest.NewDisk("main"), nodetest.NewDisk("kept")
			require.NoError(t, pool.Create(main, 0))
			require.NoError(t, r.Boot(base+"- {name: other, memory: 8M, kernel: deaf}", main, kept))
			p, name, err := r.Pools.Volume("main/data")
			require.NoError(t, err)
			require.NoError(t, p.Create(name, mib))
			require.NoError(t, r.Editor.Define("web", []byte("{name: web, kernel: talk"+withData), ""))
			require.NoError(t, nodetest.Take(t, r.Node, "web", "before", true))
			require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk}"), store.Any))
			nodetest.Mark(t, r.Node, "main/data", 7)
			config := base + "- {name: db, kernel: talk, cpuid: {baseline: x86-64-v3}" + withData
			if why == "its kernel is gone" {
				config = base
				require.NoError(t, r.Editor.Define("db", []byte("{name: db, kernel: deaf"+withData), ""))
			}
			require.ErrorContains(t, r.Boot(config, main, kept), "db")
			require.Equal(t, map[string][]string{"main/data": {"db"}}, r.VMs.VolumeUsers(), why)
			require.ErrorContains(t, nodetest.Revert(t, r.Node, "web", "before"), "which VM db has now", why)
			require.EqualValues(t, 7, nodetest.Mark(t, r.Node, "main/data", 0))
		})
	}
}

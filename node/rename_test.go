package node_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/pool"
)

// renameRack is a node with a pool and node.state, whose bundle has no VM that the tests use.
type renameRack struct {
	*nodetest.Rack
	main, kept *nodetest.Disk
	volumes    int
}

func newRenameRack(t *testing.T) *renameRack {
	r := &renameRack{Rack: nodetest.NewRack(t), main: nodetest.NewDisk("main"), kept: nodetest.NewDisk("kept")}
	require.NoError(t, pool.Create(r.main, 0))
	r.restart()
	return r
}

func (r *renameRack) restart() {
	const config = "node: {state: sdb}\npools: [{name: main, device: sda}]\nnetworks: [{name: lan}]\nvms: [{name: demo, memory: 8M, kernel: talk}]\n"
	require.NoError(r.T, r.Boot(config, r.main, r.kept))
}

// define creates a VM with a new volume.
func (r *renameRack) define(name string) *vm.VM {
	r.volumes++
	volume := fmt.Sprint("disk", r.volumes)
	require.NoError(r.T, r.Pools.Stores()[0].Create(volume, 64<<10))
	text := fmt.Sprintf("{name: %s, memory: 8M, kernel: talk, disks: [{volume: main/%s}]}", name, volume)
	require.NoError(r.T, r.Editor.Define(name, []byte(text), ""))
	return r.find(name)
}

func (r *renameRack) find(name string) *vm.VM {
	v, err := r.VMs.Find(name)
	require.NoError(r.T, err)
	return v
}

func TestARunningVMKeepsWhatItsGuestSees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		// As in a bundle, it has neither a UUID nor a MAC address of its own.
		const text = "{name: web, memory: 8M, kernel: talk, nics: [{network: lan}], disks: [{ram: 64K}], cloud-init: {user: ann}}"
		require.NoError(t, r.Editor.Restore("web", []byte(text), ""))
		v := r.find("web")
		require.NoError(t, v.Start())
		id, disk := v.ID(), v.Backends().Disk(0)
		mac, _, _ := v.Backends().NICStats(0)

		require.NoError(t, r.Editor.Rename(v, "shop"))
		require.Same(t, v, r.find("shop"))
		require.Same(t, v, r.find(id.Selector()))
		require.Nil(t, v.Next(), "nothing is pending")
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 1, v.Status().Starts)
		require.Same(t, disk, v.Backends().Disk(0))
		now, _, plugged := v.Backends().NICStats(0)
		require.True(t, plugged)
		require.Equal(t, mac, now)
		require.Equal(t, []string{"shop"}, r.Networks.List()[0].Users())
		require.ErrorContains(t, v.Resume(), "VM shop")

		require.NoError(t, r.Editor.Define("web", []byte(text), ""))
		require.NoError(t, r.find("web").Start(), "the name is free, on the switch too")
		require.NotEqual(t, id, r.find("web").ID())
		require.ErrorIs(t, r.Editor.Rename(v, "web"), vm.ErrExists)
		require.NoError(t, r.find("web").Stop())
		require.NoError(t, v.Stop())
		r.restart()
		require.Equal(t, id, r.find("shop").ID())
		require.Equal(t, "web", r.find("shop").Definition().CloudInit.InstanceName)
	})
}

func TestARenameLeavesPendingChangesPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk}"), ""))
		v := r.find("web")
		require.NoError(t, v.Start())
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 10M, kernel: talk}"), store.Any))
		require.NoError(t, r.Editor.Rename(v, "shop"))
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.EqualValues(t, 10*mib, v.Next().Memory)
		require.NoError(t, nodetest.Take(t, r.Node, "shop", "running", false))
		require.NoError(t, nodetest.Revert(t, r.Node, "shop", "running"))
		require.EqualValues(t, 8*mib, v.Latest().Memory)
	})
}

func TestANamesakeLeavesTheSavedStateOfARenamedVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		v := r.define("web")
		require.NoError(t, v.Start())
		time.Sleep(time.Second) // until the guest has greeted
		require.NoError(t, r.Hibernation.Hibernate(t.Context(), v, snapshot.Options{Progress: func(uint64) {}}))
		require.NoError(t, r.Editor.Rename(v, "shop"))
		r.define("web")
		r.restart()

		namesake := r.find("web")
		require.False(t, namesake.IsHibernated())
		require.NoError(t, namesake.Start())
		require.NoError(t, namesake.Stop())
		identity := namesake.Identity()
		require.NoError(t, r.Editor.Delete("web", store.Any))
		r.Snapshots.DeleteBackups("web", identity)
		r.Housekeeper.Tidy()

		v = r.find("shop")
		require.True(t, v.IsHibernated())
		require.NoError(t, v.Start())
		time.Sleep(time.Second)
		require.Empty(t, nodetest.Output(v), "it has not booted")
	})
}

func TestFinalizingKeepsSnapshotsWithTheirVMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		require.NoError(t, r.Config.Store().SetLevel(release.Level04))
		for _, name := range []string{"web", "db", "gone"} {
			require.Empty(t, r.define(name).ID())
			require.NoError(t, nodetest.Take(t, r.Node, name, "old", true))
		}
		require.NoError(t, r.Editor.Delete("db", store.Any))
		require.NoError(t, r.Editor.Delete("gone", store.Any))
		r.define("db")
		require.NoError(t, nodetest.Take(t, r.Node, "db", "second", true))

		require.NoError(t, r.Config.Store().SetLevel(release.Level05))
		id := r.find("web").ID()
		r.CutPower() // the IDs are in the write that raises the level
		r.Machine = nodetest.NewMachine(t, 64*mib)
		r.Node = nil
		r.restart()
		require.Equal(t, id, r.find("web").ID())
		require.NoError(t, r.Editor.Rename(r.find("web"), "shop"))
		r.define("web")
		r.define("gone")
		require.Equal(t, []string{"old"}, nodetest.Snapshots(t, r.Node, "shop"))
		require.Equal(t, []string{"second"}, nodetest.Snapshots(t, r.Node, "db"))
		require.Empty(t, nodetest.Snapshots(t, r.Node, "gone"))
		require.Equal(t, 1, r.Snapshots.Orphans("gone"))
		require.Empty(t, nodetest.Snapshots(t, r.Node, "web"))
		require.Zero(t, r.Snapshots.Orphans("web"), "it is not an orphan, so nobody can adopt or delete it")
		require.NoError(t, nodetest.Revert(t, r.Node, "shop", "old"))
		require.Equal(t, "shop", r.find(id.Selector()).Name())
	})
}

// modelVM is what the model knows of a VM.
type modelVM struct {
	id        vmid.ID
	snapshots map[string]byte // what its disk had
}

// TestEachSnapshotBelongsToOneVM creates, deletes, renames, snapshots and reverts VMs of three names at random.
func TestEachSnapshotBelongsToOneVM(t *testing.T) {
	seed := nodetest.Seed(t)
	for round := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, round))
			pick := func(from ...string) string { return from[random.IntN(len(from))] }
			r, model := newRenameRack(t), map[string]*modelVM{}
			for step := range 50 {
				name, other, snap := pick("a", "b", "c"), pick("a", "b", "c"), pick("x", "y")
				m, action := model[name], pick("rename", "rename", "take", "take", "revert", "drop", "delete", "restart")
				switch {
				case m == nil:
					model[name] = &modelVM{r.define(name).ID(), map[string]byte{}}
				case action == "rename" && model[other] == nil:
					require.NoError(t, r.Editor.Rename(r.find(name), other))
					model[other] = m
					delete(model, name)
				case action == "take" && m.snapshots[snap] == 0:
					for r.Snapshots.IsOrphan(name, snap) { // several deleted VMs may have left one
						require.NoError(t, r.Snapshots.Delete(name, snap))
					}
					m.snapshots[snap] = byte(step + 1)
					nodetest.Mark(t, r.Node, r.find(name).Latest().Disks[0].Volume, m.snapshots[snap])
					require.NoError(t, nodetest.Take(t, r.Node, name, snap, true))
				case action == "revert" && m.snapshots[snap] != 0:
					require.NoError(t, nodetest.Revert(t, r.Node, name, snap))
					require.Equal(t, m.snapshots[snap], nodetest.Mark(t, r.Node, r.find(name).Latest().Disks[0].Volume, 0))
				case action == "drop" && m.snapshots[snap] != 0:
					require.NoError(t, r.Snapshots.Delete(name, snap))
					delete(m.snapshots, snap)
				case action == "delete":
					require.NoError(t, r.Editor.Delete(name, store.Any))
					delete(model, name)
				case action == "restart":
					r.restart()
				}
				r.Housekeeper.Tidy()
				for name, m := range model {
					require.Equal(t, m.id, r.find(name).ID(), "step %d", step)
					require.ElementsMatch(t, slices.Collect(maps.Keys(m.snapshots)), nodetest.Snapshots(t, r.Node, name), "step %d", step)
				}
			}
		})
	}
}

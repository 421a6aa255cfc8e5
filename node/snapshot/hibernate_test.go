package snapshot_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/vm"
	"ringo/storage/pool"
)

const sleeper = `
node: {state: sdb}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {ram: 64K}]}
`

// withHibernated runs a test with a hibernated VM, whose guest has stamped its memory once.
func withHibernated(t *testing.T, test func(*testing.T, *nodetest.Machine, *node.Node)) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64<<20)
		m.AddDisk(64 << 20)
		m.AddDisk(1 << 20)
		n, _ := m.NewNode(t, sleeper)
		p, err := n.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, p.Create(false))
		open, _ := p.Use()
		require.NoError(t, open.Create("web", 256<<10))
		nodetest.Mark(t, n, "main/web", 1)
		v := n.VMs.List()[0]
		require.NoError(t, v.Start())
		require.Equal(t, "ready\r\nw", stamp(v))
		require.NoError(t, n.Hibernation.Hibernate(t.Context(), v, snapshot.Options{Progress: func(uint64) {}}))
		require.Equal(t, hv.StateStopped, v.Status().State)
		require.True(t, v.IsHibernated())
		require.EqualValues(t, 64<<20, n.Memory.Usage().Free)
		test(t, m, n)
	})
}

// stamp has the guest check and rewrite its memory, and returns all its output.
func stamp(v *vm.VM) string {
	synctest.Wait()
	v.Terminal().Type([]byte("W"))
	synctest.Wait()
	return nodetest.Output(v)
}

func boots(v *vm.VM) int { return strings.Count(stamp(v), "ready") }

func TestHibernationSurvivesTheNodeAndChanges(t *testing.T) {
	withHibernated(t, func(t *testing.T, m *nodetest.Machine, n *node.Node) {
		require.NoError(t, nodetest.Replace(t, n, "memory: 8M", "memory: 12M, tags: [new]"))
		n, err := nodetest.Restart(t, m, n, sleeper)
		require.NoError(t, err)
		n.Autostart()
		v := n.VMs.List()[0]
		require.Equal(t, "w", stamp(v), "it has not booted, and no page is stale")
		require.Equal(t, []any{uint64(8 << 20), uint64(12 << 20), []string{"new"}}, []any{v.Definition().Memory, v.Next().Memory, v.Definition().Tags})
		require.Len(t, n.Pools.Stores()[0].Volumes(), 1, "nothing is left of the saved state")

		require.NoError(t, v.Stop())
		require.NoError(t, v.Start())
		require.Equal(t, 1, boots(v))
		require.EqualValues(t, 12<<20, v.Definition().Memory)
	})
}

func TestAChangedVolumeIsNotResumedOn(t *testing.T) {
	for _, way := range []string{"revert", "discard"} {
		withHibernated(t, func(t *testing.T, _ *nodetest.Machine, n *node.Node) {
			v := n.VMs.List()[0]
			require.NoError(t, nodetest.Take(t, n, "web", "other", true))
			require.ErrorContains(t, nodetest.Revert(t, n, "web", "other"), "is hibernated")
			require.ErrorContains(t, n.Hibernation.CheckNotSaved("main/web", "resize it"), "is hibernated")
			nodetest.Mark(t, n, "main/web", 2)
			require.ErrorContains(t, v.Start(), "its volume main/web was changed")
			require.ErrorContains(t, v.StartFailure(), "was changed")
			require.True(t, v.IsHibernated())
			wantBoots, wantMark := 1, byte(1)
			if way == "revert" {
				require.NoError(t, nodetest.Revert(t, n, "web", v1.SavedState))
			} else {
				wantBoots, wantMark = 2, 2
				require.NoError(t, n.Hibernation.Discard("web"))
			}
			require.NoError(t, v.Start())
			require.Equal(t, wantBoots, boots(v), way)
			require.NoError(t, v.Stop())
			require.Equal(t, wantMark, nodetest.Mark(t, n, "main/web", 0))
			require.Equal(t, []string{"other"}, nodetest.Snapshots(t, n, "web"))
		})
	}
}

// A node that fails while it writes or deletes a saved state leaves the checkpoint without the snapshots of the disks.
func TestAPartOfASavedStateIsDropped(t *testing.T) {
	withHibernated(t, func(t *testing.T, _ *nodetest.Machine, n *node.Node) {
		require.NoError(t, n.Pools.DeleteVolumes([]string{"main/web@" + v1.SavedState}))
		v := n.VMs.List()[0]
		require.NoError(t, v.Start())
		require.Equal(t, 2, boots(v))
		require.Empty(t, nodetest.Snapshots(t, n, "web"))
	})
}

func TestAStrayPartDoesNotPreventHibernation(t *testing.T) {
	withHibernated(t, func(t *testing.T, _ *nodetest.Machine, n *node.Node) {
		require.NoError(t, n.Pools.DeleteVolumes([]string{"main/web@" + v1.SavedState + "+vm"}))
		v := n.VMs.List()[0]
		require.NoError(t, v.Start())
		require.NoError(t, n.Hibernation.Hibernate(t.Context(), v, snapshot.Options{Progress: func(uint64) {}}))
	})
}

func TestAHibernatedVMResumesAtItsPoolsLimitOfVolumes(t *testing.T) {
	withHibernated(t, func(t *testing.T, _ *nodetest.Machine, n *node.Node) {
		p, _, err := n.Pools.Volume("main/")
		require.NoError(t, err)
		for i := 0; err == nil; i++ {
			err = p.Create(fmt.Sprint("filler", i), 4096)
		}
		require.ErrorIs(t, err, pool.ErrVolumeLimit)
		require.NoError(t, n.VMs.List()[0].Start())
	})
}

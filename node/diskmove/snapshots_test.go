package diskmove_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/diskmove"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/testkit/tier"
)

const twoPools = `
node: {state: sdb}
pools: [{name: main, device: sda}, {name: fast, device: sdc}]
vms:
  - {name: web, memory: 8M, kernel: talk, autostart: false, disks: [{volume: main/web}, {volume: main/data}]}
`

var snapshotNames = []string{"one", "two", "three"}

// onVolume calls f with a volume of the stopped VM.
func onVolume(t *testing.T, n *node.Node, disk int, f func(block.Disk) error) {
	v, err := n.VMs.Find("web")
	require.NoError(t, err)
	p, name, err := n.Pools.Volume(v.Latest().Disks[disk].Volume)
	require.NoError(t, err)
	d, err := p.Volume(name)
	require.NoError(t, err)
	require.NoError(t, f(d))
	require.NoError(t, block.Sync(d))
	require.NoError(t, d.Close())
}

// generation is the content of both volumes in the nth snapshot, and after the last one.
func generation(n int) []byte {
	p := bytes.Repeat([]byte{0xFF}, movedSize)
	p[0] = byte(n)
	return p
}

func requireGeneration(t *testing.T, n *node.Node, want int) {
	t.Helper()
	for disk := range 2 {
		got := make([]byte, movedSize)
		onVolume(t, n, disk, func(d block.Disk) error { return block.ReadAt(d, got, 0) })
		require.True(t, bytes.Equal(generation(want), got), "disk %d is of generation %d, not %d", disk, got[0], want)
	}
}

func withSnapshots(t *testing.T, before func() error) (*nodetest.Machine, *node.Node) {
	m := nodetest.NewMachine(t, 64*mib)
	m.Host.Disks = nil
	for i, size := range []uint64{4 * mib, mib, 4 * mib} {
		m.AddDisk(size)
		m.Host.Disks[i].Disk = &faulty.Injector{Disk: m.Host.Disks[i].Disk, Before: func(r *block.Request) error {
			if r.Op != block.Flush {
				return nil
			}
			return before()
		}}
	}
	n, _ := m.NewNode(t, twoPools)
	for _, p := range n.Pools.List() {
		require.NoError(t, p.Create(false))
	}
	for disk, name := range []string{"web", "data"} {
		require.NoError(t, n.Pools.Stores()[0].Create(name, movedSize))
		onVolume(t, n, disk, func(d block.Disk) error { return block.WriteAt(d, generation(0), 0) })
	}
	for i, name := range snapshotNames {
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", name, snapshot.Options{}))
		time.Sleep(time.Second)
		for disk := range 2 {
			onVolume(t, n, disk, func(d block.Disk) error { return block.WriteAt(d, generation(i + 1)[:4096], 0) })
		}
	}
	return m, n
}

func requireSnapshots(t *testing.T, n *node.Node) {
	t.Helper()
	requireGeneration(t, n, len(snapshotNames))
	v, _ := n.VMs.Find("web")
	volumes := v.Latest().Volumes()
	require.Equal(t, len(snapshotNames), n.Snapshots.Count("web"))
	for i, name := range snapshotNames {
		require.NoError(t, n.Snapshots.Revert(t.Context(), "web", name, nil))
		require.Equal(t, volumes, v.Latest().Volumes())
		requireGeneration(t, n, i)
	}
}

func moveAll(t *testing.T, n *node.Node) error {
	m, err := n.DiskMoves.PlanAll("web", "fast", diskmove.Options{DeleteSource: true})
	if err != nil {
		return err
	}
	return m.Run(t.Context(), func(_, _ uint64) {})
}

// TestSnapshotsMoveWithTheirVolumes, and take no more space than before.
func TestSnapshotsMoveWithTheirVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := withSnapshots(t, func() error { return nil })
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		_, free := n.Pools.Stores()[0].Space()
		require.NoError(t, moveAll(t, n))
		require.Empty(t, mainVolumes(t, n))
		_, left := n.Pools.Stores()[1].Space()
		require.GreaterOrEqual(t, left, free)
		require.ErrorContains(t, moveAll(t, n), "no volume outside the pool fast")
		require.NoError(t, v.Stop())
		requireSnapshots(t, n)
	})
}

// TestPowerCutWhileSnapshotsMove: at whichever flush, the VM has each snapshot once, on the volumes that it has.
func TestPowerCutWhileSnapshotsMove(t *testing.T) {
	stride := int64(tier.Pick(7, 1, 1))
	for cut, moved := int64(1), false; !moved; cut += stride {
		synctest.Test(t, func(t *testing.T) {
			var left atomic.Int64
			var m *nodetest.Machine
			var n *node.Node
			m, n = withSnapshots(t, func() error {
				if left.Add(-1) == 0 {
					m.CutPower()
				}
				return nil
			})
			left.Store(cut)
			time.AfterFunc(time.Minute, func() { _ = n.Close() }) // a commit in doubt is repeated until then
			moved = moveAll(t, n) == nil
			left.Store(-1)
			time.Sleep(2 * time.Minute)
			next, err := m.NewNode(t, twoPools)
			require.NoError(t, err)
			next.Housekeeper.Tidy()
			parts := 0
			for _, p := range next.Pools.Stores() {
				for _, v := range p.Volumes() {
					parts += strings.Count(v.Name, "@")
				}
			}
			require.Equal(t, 3*len(snapshotNames), parts, "after flush %d", cut)
			requireSnapshots(t, next)
		})
	}
}

// TestSnapshotFollowsAVolumeThatItOnlyNames: a revert does not take the VM back to the old one.
func TestSnapshotFollowsAVolumeThatItOnlyNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n, v := moving(t, nil)
		require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web, read-only: true}]}"), store.Any))
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "one", snapshot.Options{}))
		require.NoError(t, moveDisk(t.Context(), n, 0, diskmove.Options{Volume: "main/new", DeleteSource: true}))
		require.NoError(t, n.Snapshots.Revert(t.Context(), "web", "one", nil))
		require.Equal(t, "main/new", v.Latest().Disks[0].Volume)
		require.Equal(t, "web", v.Latest().Disks[0].Serial)
		require.Len(t, mainVolumes(t, n), 2)
	})
}

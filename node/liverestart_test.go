package node_test

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/live"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

const liveConfig = `
node: {state: sdb, swap: {device: sdc}}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {ram: 64K}]}
  - {name: paged, memory: 96M, memory-min: 64M, kernel: talk}
  - {name: paused, memory: 8M, kernel: talk}
  - {name: "off", memory: 8M, kernel: talk, autostart: true}
`

// liveRig is a node that can restart live. Its VMs web and paged run, and have stamped their memory.
type liveRig struct {
	*node.Node
	t       *testing.T
	machine *nodetest.Machine
	warm    *nodetest.Warm
	medium  *medium.Medium
}

func onLiveRig(t *testing.T, test func(*testing.T, *liveRig)) {
	boot := ram.NewBytes(mediumtest.Disk(t), false)
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 200*mib)
		r := &liveRig{t: t, machine: m, warm: m.EnableWarm()}
		m.AddDisk(1 * mib)
		m.AddDisk(40 * mib)
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdd", Disk: boot})
		m.Host.Slot, m.Host.RandomEviction = "a", true
		var err error
		r.medium, err = medium.Open(boot)
		require.NoError(t, err)
		require.NoError(t, r.medium.Write(0, firstImage))

		r.Node, err = m.NewNode(t, liveConfig)
		require.ErrorContains(t, err, "pool create main")
		pool, err := r.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, pool.Create(false))
		open, err := pool.Use()
		require.NoError(t, err)
		require.NoError(t, open.Create("web", 4*mib))
		for _, name := range []string{"web", "paged", "paused"} {
			require.NoError(t, r.vm(name).Start())
			synctest.Wait()
			r.requireMemory(name)
		}
		require.NoError(t, r.vm("paused").Pause(t.Context()))
		test(t, r)
	})
}

func (r *liveRig) vm(name string) *vm.VM {
	v, err := r.VMs.Find(name)
	require.NoError(r.t, err)
	return v
}

// requireMemory has a guest check and renew the stamps in its memory.
func (r *liveRig) requireMemory(name string) {
	r.t.Helper()
	v := r.vm(name)
	before := nodetest.Output(v)
	v.Terminal().Type([]byte("W"))
	time.Sleep(time.Second)
	require.Equal(r.t, "w", strings.TrimPrefix(nodetest.Output(v), before), name)
}

// requireContinued checks that a guest has its memory, and has not booted in this start of the node.
func (r *liveRig) requireContinued(name string) {
	r.t.Helper()
	r.requireMemory(name)
	require.NotContains(r.t, nodetest.Output(r.vm(name)), "ready")
}

// leave restarts the node up to the jump.
func (r *liveRig) leave() {
	r.t.Helper()
	require.ErrorContains(r.t, r.RestartLive(r.t.Context()), "has not restarted")
	require.NotNil(r.t, r.warm.Left)
}

// arrive starts the next node.
func (r *liveRig) arrive() *live.Result {
	r.t.Helper()
	require.NoError(r.t, r.Close())
	r.warm.Start()
	var err error
	r.Node, err = r.machine.NewNode(r.t, liveConfig)
	require.NoError(r.t, err)
	r.ResumeKeptVMs()
	return r.LiveStart()
}

// damage changes a byte in the record that has a text.
func (r *liveRig) damage(text string) {
	for _, frame := range r.warm.Left.Frames {
		if at := bytes.Index(frame, []byte(text)); at >= 0 {
			frame[at]++
			return
		}
	}
	r.t.Fatalf("no frame has %q", text)
}

func TestLiveRestartKeepsMemoryAndUnflushedWrites(t *testing.T) {
	onLiveRig(t, func(t *testing.T, r *liveRig) {
		for round := range uint64(3) {
			time.Sleep(time.Minute)
			stats, _ := r.vm("paged").Memory().Dynamic()
			require.NotZero(t, stats.Swapped+stats.Compressed)
			sector := bytes.Repeat([]byte{byte(round + 1)}, 512)
			places := []uint64{round * mib, round * 4096} // on the volume and on the RAM disk
			for disk, at := range places {
				require.NoError(t, block.WriteAt(r.vm("web").Backends().Disk(disk), sector, at))
			}

			r.leave()
			result := r.arrive()
			require.Empty(t, result.Lost)
			require.Equal(t, 3, result.Kept)

			r.requireContinued("web")
			r.requireContinued("paged")
			require.Equal(t, hv.StatePaused, r.vm("paused").Machine().State())
			require.Greater(t, r.vm("web").Status().Uptime, time.Duration(round+1)*time.Minute)
			for disk, at := range places {
				back := make([]byte, len(sector))
				require.NoError(t, block.ReadAt(r.vm("web").Backends().Disk(disk), back, at))
				require.Equal(t, sector, back, "disk %d", disk)
			}
		}
		require.Zero(t, r.warm.HandedOver(), "no later start may continue the guests again")
		require.NoError(t, r.vm("paused").Resume())
		r.requireContinued("paused")
	})
}

func TestGuestsRunOnIfTheLiveRestartFails(t *testing.T) {
	onLiveRig(t, func(t *testing.T, r *liveRig) {
		r.warm.Broken = true
		require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
		require.Error(t, r.RestartLive(t.Context()))
		r.requireMemory("web")
		r.requireMemory("paged")
		require.Equal(t, hv.StatePaused, r.vm("paused").Machine().State())
		require.NoError(t, r.vm("off").Start())
		next, _ := r.medium.Next()
		require.Equal(t, "b", next, "the uploaded image still waits")
	})
}

func TestADamagedRecordCostsOnlyItsVM(t *testing.T) {
	onLiveRig(t, func(t *testing.T, r *liveRig) {
		r.leave()
		r.damage("main/web")
		result := r.arrive()
		require.Len(t, result.Lost, 1)
		require.ErrorContains(t, result.Lost[0], "VM web")
		r.requireContinued("paged")
		require.NoError(t, r.vm("web").Start())
		synctest.Wait()
		require.Contains(t, nodetest.Output(r.vm("web")), "ready")
	})
}

func TestAnImageThatRefusesAVMLeavesAllToTheLastOne(t *testing.T) {
	onLiveRig(t, func(t *testing.T, r *liveRig) {
		second := mediumtest.Image(2, 40<<10)
		require.NoError(t, r.Update(second))
		r.leave()
		require.True(t, bytes.Equal(second, r.warm.Loaded))
		require.Equal(t, "b", r.warm.Left.Slot)
		next, _ := r.medium.Next()
		require.Equal(t, "a", next, "a reset boots the proven image")

		pool := r.machine.Host.Disks[0]
		r.machine.Host.Disks[0].Disk = ram.NewBytes(make([]byte, 16*mib), false) // the new image does not find the pool
		require.NoError(t, r.Close())
		r.warm.Start()
		r.Node, _ = r.machine.NewNode(t, liveConfig)
		r.ResumeKeptVMs()
		require.NotNil(t, r.warm.Left, "it has not fallen back")

		r.machine.Host.Disks[0] = pool
		result := r.arrive()
		require.True(t, result.FellBack)
		require.Empty(t, result.Lost)
		r.requireContinued("web")
		r.requireContinued("paged")
	})
}

func TestObstaclesRefuseALiveRestart(t *testing.T) {
	kinds := func(n *node.Node) (all []string) {
		for _, o := range n.LiveObstacles() {
			all = append(all, o.Kind)
		}
		return all
	}
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, "networks: [{name: lan, nat: 10.1.0.0/24}]\n"+
			"vms: [{name: a, memory: 8M, kernel: talk, nics: [{network: lan}]}]\n")
		require.NoError(t, n.VMs.List()[0].Start())
		require.Equal(t, []string{"machine", "settings", "nat"}, kinds(n))
		require.ErrorContains(t, n.RestartLive(t.Context()), "NAT network lan")
	})
	onLiveRig(t, func(t *testing.T, r *liveRig) {
		require.Empty(t, kinds(r.Node))
		old := mediumtest.Image(2, 40<<10)
		copy(old[30<<10:], "too old")
		require.NoError(t, r.Update(old))
		require.Equal(t, []string{"image"}, kinds(r.Node))
		require.ErrorContains(t, r.RestartLive(t.Context()), "too old")
		require.Nil(t, r.warm.Left)
	})
}

// The golden file has the frames that version 1 of the handover leaves in memory. It never changes.
func TestHandoverOfVersion1(t *testing.T) {
	const golden = "testdata/handover-1.gob.gz"
	const config = "node: {state: sda}\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{ram: 64K}]}]\n"
	sector := bytes.Repeat([]byte{7}, 512)
	synctest.Test(t, func(t *testing.T) {
		packed, err := os.ReadFile(golden)
		require.NoError(t, err)
		unpacked, err := gzip.NewReader(bytes.NewReader(packed))
		require.NoError(t, err)
		m := nodetest.NewMachine(t, 64*mib)
		r := &liveRig{t: t, warm: m.EnableWarm()}
		require.NoError(t, gob.NewDecoder(unpacked).Decode(&r.warm.Left))
		time.Sleep(time.Minute) // the TSC passes that of the freeze
		r.warm.Start()
		r.Node, err = m.NewNode(t, config)
		require.NoError(t, err)
		r.ResumeKeptVMs()
		require.Empty(t, r.LiveStart().Lost)
		r.requireContinued("web")
		back := make([]byte, len(sector))
		require.NoError(t, block.ReadAt(r.vm("web").Backends().Disk(0), back, 4096))
		require.Equal(t, sector, back)
	})
}

package node_test

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/usb/registry"
	"ringo/hv"
	"ringo/memory"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

func TestLiveRestartKeepsMemoryAndUnflushedWrites(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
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
	onBusyRig(t, func(t *testing.T, r *liveRig) {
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
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.leave()
		r.damage("live-disk")
		result := r.arrive()
		require.Len(t, result.Lost, 1)
		require.ErrorContains(t, result.Lost[0], "VM web")
		r.requireContinued("paged")
		r.requireBooted("web")
	})
}

func TestAnImageThatRefusesAVMLeavesAllToTheLastOne(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		second := mediumtest.Image(2, 40<<10)
		require.NoError(t, r.Update(second))
		r.leave()
		require.True(t, bytes.Equal(second, r.warm.Loaded))
		require.Equal(t, "b", r.warm.Left.Slot)
		next, _ := r.medium.Next()
		require.Equal(t, "a", next, "a reset boots the proven image")

		enough := r.machine.Host.Memory
		r.machine.Host.Memory = 40 * mib // the new image leaves too little for the VMs
		<-r.beginArrival()
		require.NotNil(t, r.warm.Left, "it has not fallen back")

		r.machine.Host.Memory = enough
		result := r.arrive()
		require.True(t, result.FellBack)
		require.Empty(t, result.Lost)
		r.requireContinued("web")
		r.requireContinued("paged")
	})
}

// withoutPool starts the next node with a blank disk in the place of the pool.
func (r *liveRig) withoutPool() {
	pool := r.machine.Host.Disks[0]
	r.machine.Host.Disks[0].Disk = ram.NewBytes(make([]byte, 16*mib), false)
	require.Error(r.t, <-r.beginArrival())
	r.machine.Host.Disks[0] = pool
}

func TestAnImageThatFindsNoDiskGoesBackWithTheRunningGuests(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.put("web", 0, 7)
		require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
		r.leave()
		r.withoutPool()
		require.NotNil(t, r.warm.Left, "it has not gone back")

		result := r.arrive()
		require.True(t, result.FellBack)
		require.Empty(t, result.Lost)
		r.requireContinued("web")
		require.EqualValues(t, 7, r.get("web", 0))
	})
}

func TestAVMWhoseDiskDoesNotComeBackIsTurnedOff(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.leave()
		r.withoutPool()
		synctest.Wait()
		result := r.LiveStart()
		require.Equal(t, []int{2, 0, 1}, []int{result.Kept, result.Waiting, len(result.Lost)})
		require.ErrorContains(t, result.Lost[0], "VM web: its disk volume main/a")
		require.Equal(t, hv.StateStopped, r.stateOf("web"))
		require.Error(t, r.vm("web").StartFailure())
		r.requireContinued("paged")
	})
}

func TestGuestsRunBeforeTheDisksAreThere(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.put("web", 0, 7)
		r.leave()
		r.state.readDelay.Store(int64(5 * time.Second))
		loaded := r.beginArrival()
		read, stored := make(chan byte, 1), make(chan error, 1)
		go func() { read <- r.get("web", 0) }()
		go func() { stored <- r.Config.Store().SetRunning([]string{"off"}) }()
		r.requireContinued("web")
		r.requireContinued("paged")
		require.Empty(t, read)
		require.Empty(t, stored)
		require.Contains(t, r.vm("web").Backends().Waiting(), "waits for its disk volume main/a")
		require.ErrorContains(t, r.vm("web").Busy(), "still waits for its disks")

		r.state.heal()
		require.NoError(t, <-loaded)
		require.NoError(t, <-stored)
		require.EqualValues(t, 7, <-read)
		synctest.Wait()
		result := r.LiveStart()
		require.Equal(t, 3, result.Kept)
		require.Zero(t, result.Pause)
		require.Equal(t, 5*time.Second, result.DiskWait)
		require.NoError(t, r.vm("web").Busy())
	})
}

func TestAGuestThatPowersOffBeforeItsDiskIsBackIsNoLoss(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.leave()
		r.state.readDelay.Store(int64(5 * time.Second))
		loaded := r.beginArrival()
		require.NoError(t, r.vm("web").Stop())
		r.state.heal()
		require.NoError(t, <-loaded)
		synctest.Wait()
		require.Empty(t, r.LiveStart().Lost)
		r.Autostart()
		require.Equal(t, hv.StateStopped, r.stateOf("web"))
		r.start("web")
	})
}

// importKernel makes the volume main/kernel.
func (r *liveRig) importKernel() {
	t := r.t
	pool, _, err := r.Pools.Volume("main/kernel")
	require.NoError(t, err)
	kernel := nodetest.Kernel(t, "talk")
	kernel = append(kernel, make([]byte, 512-len(kernel)%512)...)
	require.NoError(t, pool.Import("kernel", uint64(len(kernel)), bytes.NewReader(kernel)))
}

func TestAKernelInAVolumeIsOpenedAtTheNextReset(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk}\n  - {name: k, memory: 8M, kernel: \"volume:main/kernel\"}\n", func(t *testing.T, r *liveRig) {
		r.importKernel()
		r.start("k")
		r.cycle()
		r.requireContinued("k")
		require.NoError(t, r.vm("k").Reset())
		r.requireBooted("k")
	})
}

func TestAVMThatIsGivenUpBootsAfterTheRestart(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		require.ErrorContains(t, r.RestartLive(t.Context(), "nobody"), "shut-down")
		r.leave("web")
		result := r.arrive()
		require.Empty(t, result.Lost)
		require.Equal(t, 2, result.Kept)
		r.requireBooted("web")
	})
}

func TestTheHandoverLeavesNoSettingsInFreeMemory(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.leave()
		left := r.warm.Left
		first := left.Handover.Records
		require.Contains(t, string(left.Frames[first]), "seal: ")
		r.arrive()
		require.NotContains(t, string(r.machine.Arena.Bytes(first, memory.Page4K)), "seal: ")
	})
}

func TestObstaclesRefuseALiveRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, "vms: [{name: a, memory: 8M, kernel: talk}]\n")
		r := &liveRig{t: t, Node: n}
		require.Equal(t, []string{"machine", "settings"}, r.obstacles())
		require.ErrorContains(t, n.RestartLive(t.Context()), "no usable node.state")
	})
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		require.Empty(t, r.obstacles())
		release, err := r.vm("paused").Hold(vm.Cloning)
		require.NoError(t, err)
		require.Equal(t, []string{"busy"}, r.obstacles())
		release()

		old := mediumtest.Image(2, 40<<10)
		copy(old[30<<10:], "too old")
		require.NoError(t, r.Update(old))
		require.Equal(t, []string{"image"}, r.obstacles())
		require.ErrorContains(t, r.RestartLive(t.Context()), "too old")
		require.Nil(t, r.warm.Left)
	})
}

func TestRAMDisksThatCannotBeCopiedRefuseALiveRestart(t *testing.T) {
	const vms = "  - {name: a, memory: 8M, kernel: talk, disks: [{ram: 16M}, {volume: main/a}]}\n"
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
		r.start("a")
		r.free.Store(2 * mib)
		require.NoError(t, block.WriteAt(r.vm("a").Backends().Disk(1), bytes.Repeat([]byte{1}, 3*mib), 0))
		require.Empty(t, r.obstacles(), "holes and volumes are not copied")

		require.NoError(t, block.WriteAt(r.vm("a").Backends().Disk(0), bytes.Repeat([]byte{1}, 3*mib), mib))
		require.Equal(t, []string{"ram-disks"}, r.obstacles())
		require.Empty(t, r.obstacles("a"))
	})
}

// version1 is all that passes between two starts with version 1 of the handover.
type version1 struct {
	Remains *nodetest.Remains
	Disks   [][]byte
}

// The golden file never changes. Without it, the test writes it and fails.
func TestHandoverOfVersion1(t *testing.T) {
	const golden = "testdata/handover-1.gob.gz"
	synctest.Test(t, func(t *testing.T) {
		r := newLiveRig(t, 64*mib)
		r.config = "node: {state: sda}\nnetworks: [{name: lan}]\n" +
			"vms: [{name: web, memory: 8M, kernel: talk, disks: [{ram: 64K}, {device: sdb}], nics: [{network: lan}]}]\n"
		v := version1{Disks: [][]byte{make([]byte, mib), make([]byte, mib)}}
		packed, err := os.ReadFile(golden)
		if err == nil {
			unpacked, err := gzip.NewReader(bytes.NewReader(packed))
			require.NoError(t, err)
			require.NoError(t, gob.NewDecoder(unpacked).Decode(&v))
		}
		r.machine.Host.Disks = []hostdisk.Disk{
			{Name: "sda", Disk: ram.NewBytes(v.Disks[0], false)}, {Name: "sdb", Disk: ram.NewBytes(v.Disks[1], false)},
		}
		if err != nil {
			r.writeGolden(golden, v)
		}
		time.Sleep(time.Minute) // the TSC passes that of the freeze
		r.Node, r.warm.Left = r.machine.NewEmptyNode(t), v.Remains
		require.Empty(t, r.arrive().Lost)
		r.requireContinued("web")
		require.Equal(t, []byte{7, 8}, []byte{r.get("web", 0), r.get("web", 1)})
	})
}

func (r *liveRig) writeGolden(name string, v version1) {
	var err error
	r.Node, err = r.machine.NewNode(r.t, r.config)
	require.NoError(r.t, err)
	r.start("web")
	r.requireMemory("web")
	r.put("web", 0, 7)
	r.put("web", 1, 8)
	r.leave()
	v.Remains = r.warm.Left
	var file bytes.Buffer
	packer := gzip.NewWriter(&file)
	require.NoError(r.t, errors.Join(gob.NewEncoder(packer).Encode(v), packer.Close(), os.WriteFile(name, file.Bytes(), 0o644)))
	r.t.Fatalf("%s was missing, and is written now", name)
}

func TestARebootBeforeThePoolIsBackWaitsForItsKernel(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: k, memory: 8M, kernel: \"volume:main/kernel\"}\n", func(t *testing.T, r *liveRig) {
		r.importKernel()
		r.start("k")
		r.leave()
		r.state.readDelay.Store(int64(5 * time.Second))
		loaded := r.beginArrival()
		reset := make(chan error, 1)
		go func() { reset <- r.vm("k").Reset() }()
		synctest.Wait()
		r.state.heal()
		require.NoError(t, errors.Join(<-loaded, <-reset))
		r.requireBooted("k")
	})
}

func TestAShutdownGoesOnAfterALiveRestart(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: deaf, on-poweroff: restart}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		require.NoError(t, r.vm("a").Shutdown())
		r.leave()
		require.Equal(t, 1, r.arrive().Kept)
		r.vm("a").Terminal().Type([]byte("Q"))
		time.Sleep(time.Minute)
		require.False(t, vm.IsOn(r.stateOf("a")), "it stays off as it was asked to, whatever its policy says")
	})
}

func TestAFailedWriteOfTheSettingsIsRepeatedBeforeTheRestart(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		time.Sleep(10 * time.Second)
		r.state.delay.Store(int64(time.Second))
		time.AfterFunc(time.Second/2, func() { r.state.fail.Store(true) }) // the second flush of the write
		require.Error(t, nodetest.Replace(t, r.Node, "memory: 8M", "memory: 16M"))
		r.state.heal()
		r.cycle()
		require.NoError(t, r.Config.Store().Err())
	})
}

func TestAnImageWhoseDiskHangsGoesBack(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		r.requireMemory("a")
		require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
		r.leave()
		r.state.readDelay.Store(int64(2 * time.Minute))
		loaded := r.beginArrival()
		time.Sleep(50 * time.Second)
		require.NotNil(t, r.warm.Left)
		r.state.heal()
		<-loaded
		require.True(t, r.arrive().FellBack)
		r.requireContinued("a")
	})
}

func TestADiskThatWasMissingBeforeIsNotAwaited(t *testing.T) {
	const vms = "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n  - {name: b, memory: 8M, kernel: talk, disks: [{device: sdz}]}\n"
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
		r.start("a")
		r.leave()
		r.machine.Host.USB = new(registry.Registry) // a controller without devices
		require.Less(t, r.arrive().DiskWait, time.Second)
	})
}

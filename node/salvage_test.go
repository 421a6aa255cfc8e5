package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/internal/panics"
	"ringo/node/live"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/medium/mediumtest"
)

// panics reports whether the node restarts live after a panic.
func (r *liveRig) panics(reach panics.Reach) bool {
	r.RestartAfterPanic(&panics.Panic{Value: "planted", Place: "a test", Stack: []byte("its stack")}, reach)
	return r.warm.Left != nil
}

func (r *liveRig) survive(reach panics.Reach) *live.Result {
	r.t.Helper()
	require.True(r.t, r.panics(reach))
	return r.arrive()
}

func TestAPanicOfTheNodeCostsNoVM(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.put("web", 0, 7)
		result := r.survive(panics.Node)
		require.Empty(t, result.Lost)
		require.Equal(t, 3, result.Kept)
		r.requireContinued("web")
		r.requireContinued("paged")
		require.EqualValues(t, 7, r.get("web", 0))
		require.Contains(t, r.Log.Panics().Text, "failed in a test: planted")
	})
}

func TestAPanicInTheCodeOfGuestsKeepsNone(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		result := r.survive(panics.Guests)
		require.Zero(t, result.Kept)
		require.Len(t, result.Lost, 3)
		r.requireBooted("web")
	})
}

func TestAVMThatCannotBeFlushedAfterAPanicCostsNoOther(t *testing.T) {
	onLiveRig(t, 200*mib, rawVM+"  - {name: b, memory: 8M, kernel: talk}\n", func(t *testing.T, r *liveRig) {
		r.start("raw", "b")
		r.requireMemory("b")
		r.raw.delay.Store(int64(time.Minute))
		began := time.Now()
		require.True(t, r.panics(panics.Node))
		require.LessOrEqual(t, time.Since(began), 2*time.Second)
		r.raw.heal()
		time.Sleep(time.Minute) // so that the last node can be closed
		result := r.arrive()
		require.Len(t, result.Lost, 1)
		require.ErrorContains(t, result.Lost[0], "VM raw")
		r.requireContinued("b")
		r.requireBooted("raw")
	})
}

func TestAfterAPanicWithTheSettingsLockedTheVMsBoot(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		tx := r.Config.Lock()
		require.True(t, r.panics(panics.Node))
		tx.Unlock()
		result := r.arrive()
		require.Len(t, result.Lost, 3)
		require.ErrorContains(t, result.Lost[0], "the settings are locked")
		r.requireBooted("web")
	})
}

func TestAfterAPanicDuringAWriteOfTheSettingsTheyAreReadFromTheirDisk(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.state.delay.Store(int64(time.Minute))
		go r.Config.Store().Flush()
		synctest.Wait()
		require.True(t, r.panics(panics.Node))
		r.state.heal()
		require.Empty(t, r.arrive().Lost)
		r.requireContinued("web")
	})
}

func TestRepeatedPanicsEndTheLiveRestarts(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		r.survive(panics.Node)
		require.Zero(t, r.RestUntil())
		time.Sleep(10 * time.Minute)
		r.survive(panics.Node)
		require.Zero(t, r.RestUntil(), "the first one is forgotten")
		r.survive(panics.Node)
		require.Equal(t, 10*time.Minute, time.Until(r.RestUntil()).Round(time.Minute))
		require.False(t, r.panics(panics.Node))
		require.Equal(t, hv.StateRunning, r.stateOf("web"))
	})
}

func TestALostRequestRestartsTheNodeOnlyIfItCanRestartLive(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		lost := &panics.Panic{Value: "planted", Place: "a test"}
		for range 2 {
			require.Panics(t, func() { r.RestartAfterLoss(lost) }, "this machine returns from its restart")
			require.NotNil(t, r.warm.Left)
			r.arrive()
			require.Contains(t, r.Log.Panics().Text, "failed in a test: planted")
		}
		r.RestartAfterLoss(lost)
		require.Nil(t, r.warm.Left)
	})
}

func TestAPanicOnTrialGoesBackToTheLastImage(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
		r.cycle()
		r.put("web", 0, 7)
		result := r.survive(panics.Node)
		require.True(t, result.FellBack)
		r.requireContinued("web")
		require.EqualValues(t, 7, r.get("web", 0))
	})
}

func TestAPanicInTheStorageKeepsOnlyVMsWithoutUnflushedWrites(t *testing.T) {
	const vms = `
  - {name: dirty, memory: 8M, kernel: writes, disks: [{volume: main/a}]}
  - {name: clean, memory: 8M, kernel: syncs, disks: [{volume: main/b}]}
  - {name: in-ram, memory: 8M, kernel: writes, disks: [{ram: 64K}]}
`
	onLiveRig(t, 200*mib, vms, func(t *testing.T, r *liveRig) {
		for _, name := range []string{"dirty", "clean", "in-ram"} {
			r.start(name)
			time.Sleep(time.Second)
			require.Contains(t, nodetest.Output(r.vm(name)), "ready")
		}
		result := r.survive(panics.Storage)
		require.Equal(t, 2, result.Kept)
		require.Len(t, result.Lost, 1)
		require.ErrorContains(t, result.Lost[0], "VM dirty: the panic was in the storage, and its disk volume main/a has unflushed writes")
	})
}

func TestAPanicOfTheStorageKeepsItsReachWhenItIsRaisedAgain(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: dirty, memory: 8M, kernel: writes, disks: [{volume: main/a}]}\n", func(t *testing.T, r *liveRig) {
		r.start("dirty")
		time.Sleep(time.Second)
		r.RestartAfterPanic(&panics.Panic{Value: "planted", InStorage: true}, panics.Node)
		require.Zero(t, r.arrive().Kept)
	})
}

func TestAPanicKeepsAVMWhoseDisksAreBeingCopied(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: talk, disks: [{volume: main/a}]}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		require.NoError(t, r.vm("a").Pause(t.Context()))
		_, err := r.vm("a").Hold(vm.Cloning)
		require.NoError(t, err)
		require.Empty(t, r.survive(panics.Node).Lost)
		require.Equal(t, hv.StatePaused, r.stateOf("a"))
	})
}

func TestAPanicKeepsAVMWhoseRequestWaitsForItsDisk(t *testing.T) {
	onLiveRig(t, 200*mib, "  - {name: a, memory: 8M, kernel: syncs, disks: [{volume: main/a}]}\n", func(t *testing.T, r *liveRig) {
		r.start("a")
		time.Sleep(time.Second)
		r.leave()
		r.state.readDelay.Store(int64(10 * time.Second))
		loaded := r.beginArrival()
		require.NoError(t, r.vm("a").Reset())
		time.Sleep(time.Second)
		require.NotContains(t, nodetest.Output(r.vm("a")), "ready")
		require.True(t, r.panics(panics.Node))
		r.state.heal()
		<-loaded
		require.Empty(t, r.arrive().Lost)
		time.Sleep(time.Second)
		require.Contains(t, nodetest.Output(r.vm("a")), "ready")
	})
}

func TestAfterAPanicAVMWithAPCIDeviceBoots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := pciMachine(t)
		r := &liveRig{t: t, machine: m, warm: m.EnableWarm(), config: withGPU}
		r.Node = pciNode(t, m)
		r.start("web")
		require.Equal(t, []string{"passthrough"}, r.obstacles())

		require.True(t, r.panics(panics.Node))
		result := r.arrive()
		require.Zero(t, result.Kept)
		require.Len(t, result.Lost, 1)
		require.ErrorContains(t, result.Lost[0], "VM web: a live restart: ", "it is refused before it is frozen")
		r.requireBooted("web")
	})
}

package vm

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
)

// newFakeHA makes an HA VM. The channel gets what it reports to the cluster.
func newFakeHA(t *testing.T) (*VM, *fakeMachine, chan error) {
	v, m := newFake(t, bundle.CrashStop)
	reports := make(chan error, 10)
	v.ha.Store(&haState{vm: v, onStop: func(why error) { reports <- why }})
	return v, m, reports
}

func TestArrivalIsAdoptedOnceOrAbandoned(t *testing.T) {
	arrived := func() *haState {
		v, _, _ := newFakeHA(t)
		v.ha.Load().onStop, v.ha.Load().incoming, v.ha.Load().from = nil, &Incoming{}, 5
		return v.ha.Load()
	}
	onStop := func(error) {}
	s := arrived()
	require.False(t, s.adopted())
	require.True(t, s.adopt(5, onStop))
	require.True(t, s.adopted())
	require.False(t, s.adopt(5, onStop))
	require.False(t, s.abandon(), "only the cluster ends it now")
	require.False(t, s.vm.state().deleted)
	s.vm.life.deleted = true
	s.abandon()
	require.True(t, s.vm.state().deleted)

	s = arrived()
	require.True(t, s.abandon())
	require.False(t, s.adopt(5, onStop), "its memory is being freed")
}

func TestWhatTheClusterDoesNotStart(t *testing.T) {
	for why, spoil := range map[string]func(*VM, *fakeMachine){
		"":                   func(*VM, *fakeMachine) {},
		"was given up":       func(v *VM, _ *fakeMachine) { v.life.deleted = true },
		"is being reverted":  func(v *VM, _ *fakeMachine) { v.manager.ha.pinned = []string{v.Name()} },
		"was left off":       func(v *VM, _ *fakeMachine) { v.ha.Load().reportOff() },
		"waits to restart":   func(v *VM, _ *fakeMachine) { v.life.phase = restarting },
		"is kept as crashed": func(_ *VM, m *fakeMachine) { m.state = hv.StateCrashed },
		"a user has paused":  func(_ *VM, m *fakeMachine) { m.state = hv.StatePaused },
	} {
		synctest.Test(t, func(t *testing.T) {
			v, m, reports := newFakeHA(t)
			spoil(v, m)
			v.ha.Load().ensureRunning()
			synctest.Wait()
			require.Equal(t, why == "", m.state == hv.StateRunning, "a VM that %s", why)
			require.Equal(t, why == "was given up" || why == "was left off", len(reports) > 0, "a VM that %s", why)
		})
	}
}

// Another node may start a VM as soon as the cluster is told that it is off.
func TestOnlyAVMThatStaysOffIsReported(t *testing.T) {
	for why, spoil := range map[string]func(*VM, *fakeMachine){
		"":                   func(*VM, *fakeMachine) {},
		"runs":               func(_ *VM, m *fakeMachine) { m.state = hv.StateRunning },
		"is kept as crashed": func(_ *VM, m *fakeMachine) { m.state = hv.StateCrashed },
		"is being reverted":  func(v *VM, _ *fakeMachine) { v.manager.ha.pinned = []string{v.Name()} },
		"was given up":       func(v *VM, _ *fakeMachine) { v.life.deleted = true },
		"is not adopted":     func(v *VM, _ *fakeMachine) { v.ha.Load().onStop = nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			v, m, reports := newFakeHA(t)
			spoil(v, m)
			v.ha.Load().reportOff()
			synctest.Wait()
			require.Equal(t, why == "", len(reports) > 0, "a VM that %s", why)
		})
	}
}

func TestVMThatMayRunIsNotGivenUp(t *testing.T) {
	v, m, _ := newFakeHA(t)
	require.False(t, v.manager.ha.GiveUp(v), "it is about to start")
	v.ha.Load().idle, m.state = true, hv.StateRunning
	require.False(t, v.manager.ha.GiveUp(v))
	require.False(t, v.state().deleted)
	v.life.deleted = true
	v.manager.ha.GiveUp(v)
	require.True(t, v.state().deleted)
}

// Destroy waits for such a machine, since its devices may still write.
func TestMachineThatHasNotStoppedIsRememberedAfterARedefinition(t *testing.T) {
	v, m, _ := newFakeHA(t)
	m.held = 60
	v.instances.next.Store(&instance{def: v.Definition(), machine: &fakeMachine{}})
	v.instances.advance()
	require.EqualValues(t, 60, v.instances.held())
}

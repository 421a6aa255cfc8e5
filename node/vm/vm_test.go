package vm

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/admission"
	"ringo/node/log"
	"ringo/node/overcommit"
	"ringo/node/terminal"
	"ringo/storage/block"
)

// fakeMachine is an hv.VM that a test makes fail.
type fakeMachine struct {
	machine // nil: the tests plug nothing

	state  hv.State
	reason hv.Reason
	err    error    // what the next operation gives,
	then   hv.State // and the state that it leaves
	starts int
	held   uint64 // what Held tells, and what the next Stop adds to it
	keeps  uint64
	onHold func()
}

func (m *fakeMachine) do(s hv.State) error {
	if m.err != nil {
		m.state = m.then
		return m.err
	}
	m.state = s
	return nil
}

func (m *fakeMachine) Stop() error {
	if m.keeps > 0 {
		m.onHold()
		m.held += m.keeps
	}
	return m.do(hv.StateStopped)
}

func (m *fakeMachine) State() hv.State                        { return m.state }
func (m *fakeMachine) Memory() hv.MemoryStatus                { return hv.MemoryStatus{} }
func (m *fakeMachine) SetMemoryTargets(hv.MemoryTargets) bool { return false }
func (m *fakeMachine) Reason() hv.Reason                      { return m.reason }
func (m *fakeMachine) Uptime() time.Duration                  { return 0 }
func (m *fakeMachine) Stats() hv.Stats                        { return hv.Stats{} }
func (m *fakeMachine) CPUStats() []hv.Stats                   { return nil }
func (m *fakeMachine) Start() error {
	m.starts++
	return m.do(hv.StateRunning)
}
func (m *fakeMachine) Reset() error                                      { return m.do(hv.StateRunning) }
func (m *fakeMachine) Pause(context.Context) error                       { return m.do(hv.StatePaused) }
func (m *fakeMachine) Resume() error                                     { return m.do(hv.StateRunning) }
func (m *fakeMachine) ChangeMedium(int, block.Disk) error                { return m.do(m.state) }
func (m *fakeMachine) Ejected(int) bool                                  { return false }
func (m *fakeMachine) NVRAM() *hv.NVRAM                                  { return &hv.NVRAM{} }
func (m *fakeMachine) NMI() error                                        { return m.do(m.state) }
func (m *fakeMachine) PowerButton() error                                { return m.do(m.state) }
func (m *fakeMachine) Listens() bool                                     { return true }
func (m *fakeMachine) Close() error                                      { return m.do(hv.StateStopped) }
func (m *fakeMachine) Traits() (*hv.Traits, error)                       { return nil, m.err }
func (m *fakeMachine) StartMigration([]int) (*hv.MigrationSource, error) { return nil, m.err }
func (m *fakeMachine) ReceiveMigration(...string) (*hv.MigrationDestination, error) {
	return nil, m.err
}
func (m *fakeMachine) Screen() (hv.Screen, error) { return hv.Screen{}, m.err }
func (m *fakeMachine) Held() uint64               { return m.held }
func (m *fakeMachine) AbortMemoryWaits() func()   { return func() {} }
func (m *fakeMachine) Lease(time.Time)            {}

func (m *fakeMachine) Dial(context.Context, uint32) (hv.Stream, error) { return nil, m.err }

type mutePort struct{}

func (mutePort) SetOutput(func([]byte)) {}
func (mutePort) SetDrained(func())      {}
func (mutePort) Input([]byte) int       { return 0 }

// newFake makes a node of 100 bytes with a VM of 60.
func newFake(t *testing.T, crash bundle.CrashPolicy) (*VM, *fakeMachine) {
	vms := NewManager(Env{Log: log.New()})
	vms.env.Memory = admission.New(100, vms.Held, nil)
	vms.env.Overcommit = overcommit.New(overcommit.Env{Memory: vms.env.Memory})
	m := &fakeMachine{onHold: vms.env.HV.OnHold}
	v := &VM{manager: vms, log: vms.env.Log.Source(), terminal: terminal.New(mutePort{}, 10, nil)}
	v.com2 = terminal.New(mutePort{}, 10, nil)
	v.instances.current.Store(&instance{def: &bundle.VM{Name: "a", Memory: 60, OnCrash: crash}, machine: m})
	v.linkParts()
	vms.local, vms.named[v.Name()] = []*VM{v}, v
	t.Cleanup(func() { v.fire(restartCanceled) })
	return v, m
}

// TestHeldMemory: what a VM could not let go of is promised to nobody until it
// has.
func TestHeldMemory(t *testing.T) {
	v, m := newFake(t, bundle.CrashStop)
	require.NoError(t, v.Start())
	m.err, m.then, m.keeps = fmt.Errorf("stop: %w", hv.ErrTimeout), hv.StateStopped, 60
	require.ErrorIs(t, v.Stop(), hv.ErrTimeout)
	require.Equal(t, [2]uint64{40, 60}, freeAndHeld(v))
	require.EqualValues(t, 60, v.Status().Held)
	m.err = nil
	err := v.Start()
	require.ErrorIs(t, err, admission.ErrNoMemory)
	require.ErrorContains(t, err, "still held by VMs that did not stop in time")

	m.held = 0
	require.Equal(t, [2]uint64{100, 0}, freeAndHeld(v))
	require.NoError(t, v.Start())
}

// TestHeldMemoryOfACrash: a VM that was kept starts in the memory that it has,
// but not if that is still held.
func TestHeldMemoryOfACrash(t *testing.T) {
	v, m := newFake(t, bundle.CrashKeep)
	require.NoError(t, v.Start())
	m.state = hv.StateCrashed
	require.NoError(t, v.Start())
	require.EqualValues(t, 40, v.manager.env.Memory.Usage().Free)
	m.state, m.keeps = hv.StateCrashed, 60
	require.ErrorIs(t, v.Start(), admission.ErrNoMemory)
	require.Equal(t, [2]uint64{40, 60}, freeAndHeld(v))
}

// TestPanicInAnOperation: it fails, and the VM can be asked for something else.
func TestPanicInAnOperation(t *testing.T) {
	v, m := newFake(t, bundle.CrashStop)
	require.NoError(t, v.Start())
	err := v.operate(func() error { panic("oops") })
	require.EqualError(t, err, "VM a: failed inside Ringo: oops")
	require.Contains(t, v.manager.env.Log.Since(0)[0].Text, "vm_test.go")
	m.state = hv.StatePaused
	require.NoError(t, v.Resume())
	require.NoError(t, v.Stop())
	require.EqualValues(t, 100, v.manager.env.Memory.Usage().Free)
}

func TestAFailedStartGivesTheMemoryBack(t *testing.T) {
	v, m := newFake(t, bundle.CrashStop)
	m.err = hv.ErrConfig
	require.ErrorIs(t, v.Start(), hv.ErrConfig)
	require.EqualValues(t, 100, v.manager.env.Memory.Usage().Free)
	require.Zero(t, v.Status().Starts)
}

func TestTooLittleMemoryForUEFIIsLogged(t *testing.T) {
	logOfStart := func(firmware bundle.Firmware, memory uint64) string {
		v, _ := newFake(t, bundle.CrashStop)
		v.Definition().Firmware, v.Definition().Memory = firmware, memory
		v.manager.env.Memory = admission.New(1<<30, v.manager.Held, nil)
		require.NoError(t, v.Start())
		return fmt.Sprint(v.manager.env.Log.Since(0))
	}
	require.Contains(t, logOfStart(bundle.FirmwareUEFI, 62<<20), "its memory is 62 MiB; with less than 64 MiB UEFI firmware may not start")
	require.NotContains(t, logOfStart(bundle.FirmwareUEFI, 64<<20), "UEFI")
	require.NotContains(t, logOfStart(bundle.FirmwareBIOS, 2<<20), "UEFI")
}

func TestACrashInsideAnOperationCountsOnce(t *testing.T) {
	v, m := newFake(t, bundle.CrashRestart)
	require.NoError(t, v.Start())
	m.err, m.then = hv.ErrPoisoned, hv.StateCrashed
	m.reason = hv.Reason{Cause: hv.CauseHost, Detail: "reset failed"}
	require.ErrorIs(t, v.Reset(), hv.ErrPoisoned)
	require.EqualValues(t, 1, v.Status().Ends)
	require.False(t, v.Status().RestartAt.IsZero(), "on-crash applies to it too")
	v.policy.onStop(m.reason)
	require.EqualValues(t, 1, v.Status().Ends, "the same end told again is nothing new")
}

func TestAnEndThatIsToldTooLate(t *testing.T) {
	v, m := newFake(t, bundle.CrashRestart)
	require.NoError(t, v.Start())
	m.state = hv.StateStopped
	require.NoError(t, v.Start(), "before the node was told of the power-off")
	v.policy.onStop(hv.Reason{Cause: hv.CausePowerOff})
	require.Equal(t, hv.StateRunning, v.Status().State)
	require.Zero(t, v.Status().Ends)
	require.EqualValues(t, 40, v.manager.env.Memory.Usage().Free)
}

func TestDeadlineIsNoEnd(t *testing.T) {
	v, m := newFake(t, bundle.CrashStop)
	require.NoError(t, v.Start())
	m.state = hv.StatePaused
	v.policy.onStop(hv.Reason{Cause: hv.CauseDeadline})
	require.Zero(t, v.Status().Ends)
	require.Equal(t, "VM a: paused: the node has no quorum (run-until deadline passed)", v.manager.env.Log.Since(0)[0].Text)
}

func TestAStopByTheClusterIsNotLoggedAsALostQuorum(t *testing.T) {
	v, m := newFake(t, bundle.CrashStop)
	require.NoError(t, v.Start())
	v.instances.setLease(time.Now().Add(time.Hour))
	v.instances.setLease(time.Now().Add(-time.Hour))
	m.state = hv.StatePaused
	v.policy.onStop(hv.Reason{Cause: hv.CauseDeadline})
	require.Empty(t, v.manager.env.Log.Since(0))
}

func freeAndHeld(v *VM) [2]uint64 {
	m := v.manager.env.Memory.Usage()
	return [2]uint64{m.Free, m.Held}
}

// Package bundle knows the sizes without importing the machine.
func TestTotalMemoryIsTheMachines(t *testing.T) {
	for _, version := range bundle.Machines() {
		for _, firmware := range []bundle.Firmware{"", bundle.FirmwareBIOS, bundle.FirmwareUEFI} {
			d := bundle.VM{Machine: version, Firmware: firmware, Memory: 8 << 20, Autostart: true}
			c := settingsOf(&d)
			require.Equal(t, d.Memory+c.DeviceMemory(), d.TotalMemory(), "%s %s", version, firmware)
			require.Equal(t, d.TotalMemory(), (&bundle.Bundle{VMs: []bundle.VM{d}}).MemoryNeeded())
		}
	}
}

func (m *fakeMachine) Quiesce(_ context.Context, f func() error) error { return f() }

package hv

import (
	"context"
	"encoding/binary"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/internal/panics"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// TestDevicePanic: a device that fails stops its own VM and no other, and the
// VM can be started anew.
func TestDevicePanic(t *testing.T) {
	v := newTestVM(t, nil, func(a *asm.Asm) { print(a, "!") })
	v.Console().SetOutput(func([]byte) { panic("the device broke") })
	other, err := New(&v.host.Host, Config{Name: "other", Memory: 8 << 20, VCPUs: 1, Kernel: kernel(t, forever)})
	require.NoError(t, err)
	require.NoError(t, other.Start())
	require.NoError(t, v.Start())
	r := v.wait(t)
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "the device broke")
	require.NotNil(t, r.Report)
	require.Equal(t, StateCrashed, v.State())
	require.True(t, v.host.logged("hv.(*Console).print"), "the log has the stack")

	used := v.host.arena.InUse()
	require.NoError(t, v.Stop())
	require.Less(t, v.host.arena.InUse(), used, "RAM is given back")
	v.Console().SetOutput(nil)
	require.NoError(t, v.Start())
	require.Equal(t, StateRunning, other.State())
	require.NoError(t, v.Close())
	require.NoError(t, other.Close())
}

// Other VMs may wait for a request that the storage has lost.
func TestAPanicOfTheStorageOnAVCPUIsEscalated(t *testing.T) {
	losses := make(chan *panics.Panic, 1)
	panics.HandleLosses(func(p *panics.Panic) { losses <- p })
	defer panics.HandleLosses(nil)
	v := newTestVM(t, nil, func(a *asm.Asm) { print(a, "!") })
	v.Console().SetOutput(func([]byte) { _ = block.Sync(block.NewHandle(nil, false, nil)) })
	require.NoError(t, v.Start())
	require.Equal(t, CauseHost, v.wait(t).Cause)
	select {
	case p := <-losses:
		require.Contains(t, p.Place, "storage/block.(*Handle).Submit")
	case <-time.After(time.Minute):
		t.Error("the panic was not escalated")
	}
	require.NoError(t, v.Close())
}

// TestTimerPanic: the same for a device's timer, which runs on a goroutine of
// its own.
func TestTimerPanic(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	v.board.clock.NewTimer(func() { panic("the timer broke") }).Reset(0)
	r := v.wait(t)
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "the timer broke")
	require.NoError(t, v.Close())
}

// TestStuck: a vCPU that does not come out of a device keeps the VM's memory, and
// whoever stops the VM is told.
func TestStuck(t *testing.T) {
	v := newTestVM(t, nil, ticks)
	v.patience = 20 * time.Millisecond
	hold, inside := make(chan struct{}), make(chan struct{}, 1)
	v.Console().SetOutput(func([]byte) {
		select {
		case inside <- struct{}{}:
		default:
		}
		<-hold
	})
	require.NoError(t, v.Start())
	<-inside
	require.Zero(t, v.Held(), "it is on, which State tells")
	used, holds := v.board.space.Used(), 0
	v.VM.host.OnHold = func() { holds++ }
	require.ErrorIs(t, v.Stop(), ErrTimeout)
	require.Equal(t, 1, holds)
	require.Equal(t, StateStopped, v.State())
	require.Equal(t, v.Config().Memory, v.Held())
	require.GreaterOrEqual(t, v.host.arena.InUse(), used)
	require.True(t, v.host.logged("stay in use"))

	close(hold)
	v.Console().SetOutput(nil)
	v.patience = restTimeout
	require.NoError(t, v.Start(), "it can run again, in other memory")
	require.NoError(t, v.Close())
}

// TestStarvation: a VM that gets no memory waits for it, can be paused and
// stopped, and goes on when there is some.
func TestStarvation(t *testing.T) {
	v := newTestVM(t, nil, func(a *asm.Asm) {
		print(a, "a")
		a.Mov(asm.EAX, asm.Abs(0x400000)) // not touched so far
		exit(a, 1)
	})
	var hoard []func()
	v.Console().SetOutput(func([]byte) { hoard = v.host.takeAll() })
	require.NoError(t, v.Start())
	require.Eventually(t, func() bool { return v.Memory().Stalled > 0 }, time.Minute, time.Millisecond)
	require.NoError(t, v.Pause(t.Context()))
	require.NoError(t, v.Resume())
	for _, free := range hoard {
		free()
	}
	require.EqualValues(t, 1, v.wait(t).Code)
	v.close(t)
}

// TestUnemulated: a kernel's instruction that nobody can emulate stops the VM
// with a report that names it.
func TestUnemulated(t *testing.T) {
	_, r := run(t, func(a *asm.Asm) {
		a.Mov(asm.EBX, asm.Imm(window))
		a.Lidt(asm.Ptr(asm.EBX, 0))
	})
	require.Equal(t, CauseGuest, r.Cause)
	require.Contains(t, r.Detail, "cannot emulate")
	require.NotNil(t, r.Report)
}

// TestTables: the guest finds the ACPI and SMBIOS anchors in the BIOS area.
func TestTables(t *testing.T) {
	passes(t, func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Abs(int64(layout.RSDPBase)))
		expect(a, 0x20445352) // "RSD "
		a.Mov(asm.EAX, asm.Abs(int64(layout.SMBIOSBase)))
		expect(a, 0x334D535F) // "_SM3"
	})
}

// TestEveryKindIsHandled: no kind of exit is without a handler.
func TestEveryKindIsHandled(t *testing.T) {
	for k, h := range handlers {
		require.NotNil(t, h, vcpu.Kind(k).String())
		require.NotEmpty(t, vcpu.Kind(k).String())
	}
}

// TestStuckEnds: what was too late for Stop gives the memory back when it ends.
func TestStuckEnds(t *testing.T) {
	v := newTestVM(t, nil, forever)
	v.patience = 20 * time.Millisecond
	require.NoError(t, v.Start())
	hold, inside := make(chan struct{}), make(chan struct{})
	v.board.clock.NewTimer(func() {
		close(inside)
		<-hold
	}).Reset(0)
	<-inside
	require.ErrorIs(t, v.Pause(shortly(t)), ErrTimeout)
	require.Equal(t, StateRunning, v.State())
	require.ErrorIs(t, v.Stop(), ErrTimeout, "a timer's function still runs")
	require.Equal(t, v.Config().Memory, v.Held())
	close(hold)
	require.Eventually(t, func() bool { return v.host.logged("free again") }, time.Minute, time.Millisecond)
	require.Zero(t, v.Held())
	v.close(t)
}

// shortly is a context that ends soon.
func shortly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// TestInputPanic: a serial port that fails under what is typed ends its VM, and
// whoever typed does not notice.
func TestInputPanic(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	v.board.wire.port = brokenPort{}
	require.Zero(t, v.Console().Input([]byte("x")))
	r := v.wait(t)
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "the serial port failed: no port")
	require.NoError(t, v.Close())
}

// TestStopWaitsForInput: what is typed does not reach a serial port that is gone.
func TestStopWaitsForInput(t *testing.T) {
	v := newTestVM(t, nil, forever)
	v.patience = 20 * time.Millisecond
	require.NoError(t, v.Start())
	p := slowPort{make(chan struct{}), make(chan struct{})}
	v.board.wire.port = p
	go v.Console().Input([]byte("x"))
	<-p.inside
	require.ErrorIs(t, v.Stop(), ErrTimeout)
	require.Zero(t, v.Console().Input([]byte("y")), "the VM is off")
	close(p.hold)
	require.Eventually(t, func() bool { return v.Held() == 0 }, time.Minute, time.Millisecond)
	v.close(t)
}

// slowPort keeps whoever types until hold is closed.
type slowPort struct{ inside, hold chan struct{} }

func (p slowPort) Input(b []byte) int {
	close(p.inside)
	<-p.hold
	return len(b)
}

func (slowPort) SetDrained(func()) {}

type brokenPort struct{}

func (brokenPort) Input([]byte) int  { panic("no port") }
func (brokenPort) SetDrained(func()) {}

// TestOnStopPanic: a failure of whoever is told of the end is logged.
func TestOnStopPanic(t *testing.T) {
	v := newTestVM(t, func(c *Config) { c.OnStop = func(*VM, Reason) { panic("the policy broke") } }, powersOff)
	require.NoError(t, v.Start())
	require.Eventually(t, func() bool { return v.host.logged("the policy broke") }, time.Minute, time.Millisecond)
	require.Equal(t, StateStopped, v.State())
	v.close(t)
}

// TestStopCutsShort: an operation that waits for somebody else does not hold up
// Stop; one that cannot be cut short makes it fail in the end.
func TestStopCutsShort(t *testing.T) {
	v := newTestVM(t, nil, ticks)
	hold, inside := make(chan struct{}), make(chan struct{}, 1)
	v.Console().SetOutput(func([]byte) {
		select {
		case inside <- struct{}{}:
		default:
		}
		<-hold
	})
	require.NoError(t, v.Start())
	<-inside
	paused := make(chan error)
	go func() { paused <- v.Pause(context.Background()) }()
	require.Eventually(t, func() bool { return v.ctl.holderName() == "pause" }, time.Minute, time.Millisecond)
	v.patience = 20 * time.Millisecond
	require.ErrorIs(t, v.Stop(), ErrTimeout, "the vCPU does not stop")
	require.Error(t, <-paused)
	close(hold)
	v.Console().SetOutput(nil)

	v.patience = restTimeout
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(context.Background()))
	v.patience = 20 * time.Millisecond
	r, w := io.Pipe()
	saved := make(chan error)
	go func() { saved <- v.Save(w, SaveOptions{}) }()
	require.Eventually(t, func() bool { return v.ctl.holderName() == "save" }, time.Minute, time.Millisecond)
	require.ErrorContains(t, v.Stop(), "save goes on")
	go func() { _, _ = io.Copy(io.Discard, r) }()
	<-saved
	v.patience = restTimeout
	require.Eventually(t, func() bool { return v.Held() == 0 }, time.Minute, time.Millisecond)
	v.close(t)
}

// TestUnreadableInstruction: the report says why the instruction that caused an
// exit cannot be read, and which exit it was.
func TestUnreadableInstruction(t *testing.T) {
	for name, c := range map[string]struct {
		entry uint64 // that maps the code
		says  string
	}{
		"no RAM":   {0xF000_0000 | x86.PTEPresent, "not in RAM"},
		"reserved": {x86.PTEPresent | 1<<45, "#PF(0x9) at 0x100020"},
	} {
		t.Run(name, func(t *testing.T) {
			v := newTestVM(t, nil, forever)
			require.NoError(t, v.Start())
			require.NoError(t, v.Pause(context.Background()))
			for at, e := range map[memory.GPA]uint64{0x3000: 0x4001, 0x4000: 0x5003, 0x5800: c.entry} {
				require.NoError(t, v.board.space.WriteAt(binary.LittleEndian.AppendUint64(nil, e), at))
			}
			cpu := v.board.cpus[0]
			s := cpu.store(x86.GroupCR | x86.GroupIP)
			s.CR0 = s.CR0 | x86.CR0PG
			s.CR3 = 0x3000
			s.CR4 = x86.CR4PAE
			s.RIP = 0x100020
			cpu.load(x86.GroupCR | x86.GroupIP)
			require.False(t, cpu.unreadable(&vcpu.Exit{Kind: vcpu.KindUnreadable, Raw: [4]uint64{0x72}}))
			r := v.wait(t)
			require.Equal(t, CauseGuest, r.Cause)
			require.Contains(t, r.Detail, "cannot read the instruction at 0x100020, which caused unreadable (code 0x72")
			require.Contains(t, r.Detail, c.says)
			v.close(t)
		})
	}
}

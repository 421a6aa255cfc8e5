package svm

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/vcpu/stub"
	"ringo/x86"
)

// halt makes the guest halt.
func (r *rig) halt(t *testing.T) {
	t.Helper()
	r.c.resumeLen = 1
	_, stop := r.left(ExitHLT, nil)
	require.False(t, stop)
	require.EqualValues(t, x86.ActivityHalted, r.c.area.Activity)
}

func TestAParkedVCPULeavesOnlyForRequests(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.enableAPIC(t)
	r.c.vmcb.Save.RFLAGS = flagsIF
	a := &r.c.area
	a.Parked.Store(1)
	apic.SetIRR(a, 0x41, false)
	v, stop := r.c.prepare()
	require.True(t, stop && v == nucleus.VerdictHalt)
	a.Request.Or(vcpu.RequestExit)
	v, stop = r.c.prepare()
	require.True(t, stop && v == nucleus.VerdictExit)
	a.Parked.Store(0)
	r.entered(t)
	require.EqualValues(t, 0x41, uint8(injected(r)))
}

func TestHaltAndWake(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.enableAPIC(t)
	r.c.vmcb.Save.RFLAGS = flagsIF
	r.c.vmcb.Control.InterruptShadow = ShadowActive // STI; HLT
	r.halt(t)
	require.EqualValues(t, 0x1001, r.c.vmcb.Save.RIP)
	require.Zero(t, r.c.vmcb.Control.InterruptShadow)
	v, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, nucleus.VerdictHalt, v)
	apic.SetIRR(&r.c.area, 0x41, false)
	r.entered(t)
	require.EqualValues(t, 0x41|EventV, injected(r))
	require.EqualValues(t, x86.ActivityRunning, r.c.area.Activity)

	// With interrupts off only an NMI wakes it.
	r.c.vmcb.Save.RFLAGS = x86.FlagReserved1
	r.halt(t)
	apic.SetIRR(&r.c.area, 0x51, false)
	_, stop = r.c.prepare()
	require.True(t, stop)
	r.c.area.Request.Or(vcpu.RequestNMI)
	r.entered(t)
	require.EqualValues(t, x86.VectorNMI|EventTypeNMI|EventV, injected(r))
}

func TestRequests(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	a := &r.c.area
	ask := func(bits uint32, want reason) {
		t.Helper()
		a.Request.Or(bits)
		v, stop := r.c.prepare()
		require.True(t, stop)
		require.Equal(t, nucleus.VerdictExit, v)
		require.Equal(t, want, r.c.reason)
	}
	ask(vcpu.RequestExit, reasonKick)
	r.entered(t) // taken once
	// A start-up IPI that follows INIT at once is not lost.
	a.SIPI.Store(0x9A)
	ask(vcpu.RequestINIT|vcpu.RequestSIPI, reasonINIT)
	a.Activity = uint32(x86.ActivityWaitSIPI)
	ask(0, reasonSIPI)
	require.EqualValues(t, 0x9A, r.c.reasonData)
	// While it waits INIT is ignored, but not the start-up IPI behind it.
	ask(vcpu.RequestINIT|vcpu.RequestSIPI, reasonSIPI)
	v, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, nucleus.VerdictHalt, v)
	a.Activity = uint32(x86.ActivityRunning)
	a.Request.Or(vcpu.RequestSIPI)
	r.entered(t) // ignored
	r.c.asid.asid = 5
	a.Request.Or(vcpu.RequestFlush)
	r.entered(t)
	require.Zero(t, r.c.asid.asid)
}

// TestShortCut checks that an entry like the last one looks at little, and
// still misses nothing that others change.
func TestShortCut(t *testing.T) {
	for name, change := range map[string]func(r *rig){
		"an interrupt": func(r *rig) { apic.SetIRR(&r.c.area, 0x41, false) },
		"the PIC":      func(r *rig) { apic.Signal(&r.c.area, apic.LINT0, true) },
		"a request":    func(r *rig) { r.c.area.Request.Or(vcpu.RequestFlush) },
		"the deadline": func(r *rig) { r.vm.Area().RunUntil.Store(1 << 60) },
		"an exception": func(r *rig) { r.c.raise(x86.VectorUD, false, 0) },
		"an event":     func(r *rig) { require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventNMI})) },
		"a window":     func(r *rig) { r.v.Window(true) },
		"a halt":       func(r *rig) { r.halt(t) },
	} {
		r := newRig(t, 0)
		r.long(0x1000)
		r.enableAPIC(t)
		r.c.busy = 1
		r.entered(t)
		require.Zero(t, r.c.busy)
		r.left(ExitINTR, nil)
		change(r)
		// The whole of prepare leaves a mark here.
		r.c.vmcb.Control.EventInj = 1
		r.c.prepare()
		done := r.c.vmcb.Control.EventInj != 1 || r.c.busy != 0
		require.True(t, done, name)
	}
	r := newRig(t, 0)
	r.long(0x1000)
	r.c.busy = 1
	r.entered(t)
	r.left(ExitINTR, nil)
	r.c.vmcb.Control.EventInj = 1
	r.entered(t)
	require.EqualValues(t, 1, injected(r), "nothing has changed")
}

func TestDeadlineAndTimer(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.enableAPIC(t)
	a := &r.c.area
	r.c.now, r.c.left = 1000, 1000
	require.Zero(t, apic.WriteMSR(a, x86.MSRx2APICBase+vcpu.APICLVTTimer, 2<<17|0x61, 1000)&apic.ActionGP)
	r.c.left = 1000
	require.Equal(t, loop.Done, r.c.fastWRMSR(x86.MSRTSCDeadline, 5000+a.TSCOffset))
	r.entered(t)
	require.EqualValues(t, 5000, r.c.guest.WakeTSC)
	require.NotZero(t, r.c.rearm)
	r.vm.Area().RunUntil.Store(4000)
	r.entered(t)
	require.EqualValues(t, 4000, r.c.guest.WakeTSC, "the earlier of the two")
	r.c.now = 4000
	v, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, nucleus.VerdictExit, v)
	require.Equal(t, reasonDeadline, r.c.reason)
	r.vm.Area().RunUntil.Store(9000)
	r.c.now = 5000
	r.c.vmcb.Save.RFLAGS = flagsIF
	r.entered(t)
	require.EqualValues(t, 0x61|EventV, injected(r))
	require.EqualValues(t, 9000, r.c.guest.WakeTSC)
}

func TestStage2Generation(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	var cpu cpuASID
	cpu.initASID(16)
	r.c.useASID(&cpu, 0)
	require.EqualValues(t, 1, r.c.vmcb.Control.GuestASID)
	r.c.vmcb.Control.Clean = cleanAll
	r.c.useASID(&cpu, 0)
	require.EqualValues(t, 1, r.c.vmcb.Control.GuestASID)
	require.NotZero(t, r.c.vmcb.Control.Clean&CleanASID)

	r.ram(t)
	require.NoError(t, r.vm.Stage2().Unmap(0, pageSize))
	r.vm.Stage2().Flush() // nothing runs: returns at once, without a kick
	require.Zero(t, r.kicks)
	r.c.useASID(&cpu, 0)
	require.EqualValues(t, 2, r.c.vmcb.Control.GuestASID)
	require.Zero(t, r.c.vmcb.Control.Clean&CleanASID)
	require.Equal(t, r.vm.Stage2().Generation(), r.c.ack.Load())

	// One that runs is kicked and waited for.
	r.c.active.Store(1)
	swap(t, &kickGuest, func(*nucleus.Guest) {
		r.kicks++
		r.c.useASID(&cpu, 0)
	})
	require.NoError(t, r.vm.Stage2().Unmap(pageSize, pageSize))
	r.vm.Stage2().Flush()
	require.Equal(t, 1, r.kicks)
	require.EqualValues(t, 3, r.c.vmcb.Control.GuestASID)
}

func TestStepOver(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	s := &r.c.vmcb.Save
	s.RFLAGS |= x86.FlagTF | x86.FlagRF
	s.DR7, s.DBGCTL = x86.DR7Reserved|x86.DR7GD, x86.DebugCtlBTF
	r.c.stepOver(0x1002)
	require.EqualValues(t, x86.DR7Reserved, s.DR7)
	require.Zero(t, s.DBGCTL)
	require.EqualValues(t, exceptionEvent(x86.VectorDB, false, 0), r.c.event)
	require.NotZero(t, s.DR6&x86.DR6BS)
	require.Zero(t, s.RFLAGS&x86.FlagRF)
	// Outside of 64-bit mode RIP wraps at 32 bits.
	s.EFER, s.RIP = x86.EFERSVME, 0xFFFFFFFF
	require.EqualValues(t, 1, advance(s, 2))
}

func TestStateRoundTrip(t *testing.T) {
	r := newRig(t, 0)
	r.b.features |= featureXSAVE
	rapid.Check(t, func(t *rapid.T) {
		u := rapid.Uint64()
		s := &x86.State{
			RIP: u.Draw(t, "rip"), RFLAGS: u.Draw(t, "rflags")&x86.FlagsValid | x86.FlagReserved1,
			CR0: u.Draw(t, "cr0"), CR2: u.Draw(t, "cr2"), CR3: u.Draw(t, "cr3"), CR4: u.Draw(t, "cr4"),
			CR8: u.Draw(t, "cr8") & 0xF, EFER: u.Draw(t, "efer") &^ x86.EFERSVME,
			DR6: u.Draw(t, "dr6"), DR7: u.Draw(t, "dr7"), DebugCtl: u.Draw(t, "debugctl"),
			CPL:  rapid.Uint8Range(0, 3).Draw(t, "cpl"),
			STAR: u.Draw(t, "star"), LSTAR: u.Draw(t, "lstar"), CSTAR: u.Draw(t, "cstar"), SFMASK: u.Draw(t, "sfmask"),
			KernelGSBase: u.Draw(t, "kgs"), SysenterCS: u.Draw(t, "scs"), SysenterESP: u.Draw(t, "sesp"),
			SysenterEIP: u.Draw(t, "seip"), PAT: u.Draw(t, "pat"), TSCAux: u.Draw(t, "aux"), SpecCtrl: u.Draw(t, "spec"),
			GDTR: x86.Table{Limit: rapid.Uint16().Draw(t, "gl"), Base: u.Draw(t, "gb")},
			IDTR: x86.Table{Limit: rapid.Uint16().Draw(t, "il"), Base: u.Draw(t, "ib")},
			XCR0: x86.XCR0X87 | x86.XCR0SSE, XSS: u.Draw(t, "xss"),
			Interrupt: x86.Interruptibility{MovSSShadow: rapid.Bool().Draw(t, "shadow"), NMIBlocked: rapid.Bool().Draw(t, "nmi")},
			Activity:  x86.Activity(rapid.Uint8Range(0, 3).Draw(t, "activity")),
		}
		for i := range s.GPR {
			s.GPR[i] = u.Draw(t, "gpr")
		}
		for i := range s.DR {
			s.DR[i] = u.Draw(t, "dr")
		}
		for i := range s.Seg {
			s.Seg[i] = x86.Segment{Selector: uint16(8 * i), Attr: x86.AttrCode, Limit: 0xFFFF, Base: u.Draw(t, "base")}
		}
		for i := range 512 {
			s.XSAVE[i] = byte(i)
		}
		binary.LittleEndian.PutUint32(s.XSAVE[x86.XSaveMXCSR:], x86.MXCSRReset)
		s.XSAVE[x86.XSaveHeader] = x86.XCR0X87 | x86.XCR0SSE
		require.NoError(t, r.v.Load(x86.GroupAll, s))
		got := &x86.State{}
		require.NoError(t, r.v.Store(x86.GroupAll&^x86.GroupTSC, got))
		require.Equal(t, s, got)
		// A group that is not asked for stays.
		none := &x86.State{}
		require.NoError(t, r.v.Store(x86.GroupGPR, none))
		require.Zero(t, none.RIP)
	})
	s := &x86.State{TSC: 12345}
	require.NoError(t, r.v.Load(x86.GroupTSC, s))
	require.NoError(t, r.v.Store(x86.GroupTSC, s))
	require.Greater(t, s.TSC, uint64(12345))
	require.Less(t, s.TSC, uint64(1e11))
}

// TestHostileXSAVE checks that no image makes XRSTOR fault.
func TestHostileXSAVE(t *testing.T) {
	hostImage = stub.HostImage()
	r := newRig(t, 0)
	mask := uint64(x86.XCR0X87 | x86.XCR0SSE)
	r.c.saveMask = mask
	rapid.Check(t, func(t *rapid.T) {
		s := &x86.State{XCR0: rapid.Uint64().Draw(t, "xcr0")}
		copy(s.XSAVE[:], rapid.SliceOfN(rapid.Byte(), 640, 640).Draw(t, "image"))
		require.NoError(t, r.v.Load(x86.GroupFPU, s))
		require.Zero(t, r.c.xcr0&^mask)
		// With exceptions masked the restore itself is what can fault.
		r.c.xsave[0], r.c.xsave[1] = 0x7F, 3
		xrstor(&r.c.xsave[0], mask)
		xrstor(hostImage, mask)
	})
}

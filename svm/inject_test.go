package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// entered runs what comes before an entry and demands that it comes to one.
func (r *rig) entered(t *testing.T) {
	t.Helper()
	_, stop := r.c.prepare()
	require.False(t, stop, "reason %d", r.c.reason)
}

// left runs what comes after an exit.
func (r *rig) left(code ExitCode, f func(*ControlArea)) (nucleus.Verdict, bool) {
	ctl := &r.c.vmcb.Control
	ctl.ExitCode = uint64(code)
	ctl.ExitInfo1 = 0
	ctl.ExitInfo2 = 0
	ctl.ExitIntInfo = 0
	if f != nil {
		f(ctl)
	}
	r.c.afterExit()
	return r.c.handle()
}

// enableAPIC puts the APIC in x2APIC mode, software-enabled.
func (r *rig) enableAPIC(t *testing.T) {
	t.Helper()
	require.Zero(t, apic.WriteBase(&r.c.area, r.c.area.APICBase|1<<10, 0)&apic.ActionGP)
	require.Zero(t, apic.WriteMSR(&r.c.area, x86.MSRx2APICBase+vcpu.APICSVR, 0x1FF, 0)&apic.ActionGP)
}

func injected(r *rig) uint64 { return r.c.vmcb.Control.EventInj }

const flagsIF = x86.FlagIF | x86.FlagReserved1

func TestInterruptIsPulled(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.enableAPIC(t)
	apic.Accept(&r.c.area, 0x30)
	apic.SetIRR(&r.c.area, 0x41, false)
	apic.SetIRR(&r.c.area, 0x52, false)

	// IF is clear in the handler of a third: a window is opened at the priority of the higher one.
	r.entered(t)
	require.Zero(t, injected(r))
	v := r.c.vmcb.Control.VIntr
	require.NotZero(t, v&VIRQ)
	require.Zero(t, v&VIgnTPR)
	require.EqualValues(t, 5, v&VINTRPrioMask>>VINTRPrioShift)
	require.NotZero(t, r.c.vmcb.Control.InterceptMisc1&InterceptVINTR)
	require.EqualValues(t, InterceptCR4Write, r.c.vmcb.Control.InterceptCRWrite)

	// The window opens: the interrupt goes in, and none is left above it.
	_, stop := r.left(ExitVINTR, nil)
	require.False(t, stop)
	r.c.vmcb.Save.RFLAGS = flagsIF
	r.entered(t)
	require.EqualValues(t, 0x52|EventV, injected(r))
	require.Zero(t, r.c.vmcb.Control.VIntr&VIRQ)
	require.Zero(t, r.c.vmcb.Control.InterceptMisc1&InterceptVINTR)

	// After its EOI the other follows, and then none.
	r.left(ExitINTR, nil)
	r.c.area.GPR[x86.RCX] = x86.MSRx2APICBase + vcpu.APICEOI
	r.c.resumeLen = 2
	_, stop = r.left(ExitMSR, func(c *ControlArea) {
		c.ExitInfo1 = 1
		r.c.vmcb.Save.RAX, r.c.area.GPR[x86.RDX] = 0, 0
	})
	require.False(t, stop)
	require.EqualValues(t, 0x1002, r.c.vmcb.Save.RIP)
	r.entered(t)
	require.EqualValues(t, 0x41|EventV, injected(r))
	r.left(ExitINTR, nil)
	r.entered(t)
	require.Zero(t, injected(r))
	require.EqualValues(t, InterceptCR4Write, r.c.vmcb.Control.InterceptCRWrite)
}

func TestTaskPriority(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.enableAPIC(t)
	r.c.vmcb.Save.RFLAGS = flagsIF
	// The guest raises CR8, which costs no exit; the next exit shows it.
	r.c.vmcb.Control.VIntr |= 7
	r.left(ExitINTR, nil)
	require.EqualValues(t, 0x70, *r.c.area.APIC.Reg(vcpu.APICTPR))
	// A lower interrupt waits; the write of CR8 that lets it in is intercepted.
	apic.SetIRR(&r.c.area, 0x65, false)
	r.entered(t)
	require.Zero(t, injected(r))
	require.Zero(t, r.c.vmcb.Control.VIntr&VIRQ)
	require.EqualValues(t, InterceptCR4Write|InterceptCR8Write, r.c.vmcb.Control.InterceptCRWrite)
	r.c.area.GPR[x86.RBX] = 3
	require.True(t, r.c.writeCR8(x86.RBX))
	r.entered(t)
	require.EqualValues(t, 3, r.c.vmcb.Control.VIntr&VTPRMask)
	require.EqualValues(t, 0x65|EventV, injected(r))
	r.c.area.GPR[x86.RBX] = 16
	require.False(t, r.c.writeCR8(x86.RBX))
	require.EqualValues(t, exceptionEvent(x86.VectorGP, true, 0), r.c.event)
}

func TestNMI(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	nmi := uint64(x86.VectorNMI | EventTypeNMI | EventV)
	r.c.area.Request.Or(vcpu.RequestNMI)
	r.entered(t)
	require.Equal(t, nmi, injected(r))
	require.NotZero(t, r.c.vmcb.Control.InterceptMisc1&InterceptIRET)
	r.left(ExitINTR, nil)

	// Another waits for IRET, is stepped over it, and goes in behind it.
	r.c.area.Request.Or(vcpu.RequestNMI)
	r.entered(t)
	require.Zero(t, injected(r))
	_, stop := r.left(ExitIRET, nil)
	require.False(t, stop)
	r.entered(t)
	require.Zero(t, injected(r))
	require.NotZero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.Zero(t, r.c.vmcb.Control.InterceptMisc1&InterceptIRET)
	var s x86.State
	require.NoError(t, r.v.Store(x86.GroupInterrupt, &s))
	require.True(t, s.Interrupt.NMIBlocked)
	r.c.vmcb.Save.RIP = 0x2000
	r.c.vmcb.Save.RFLAGS = flagsIF | x86.FlagTF // popped: the guest's own TF
	r.c.vmcb.Save.DR6 |= x86.DR6BS
	_, stop = r.left(ExitExcp+x86.VectorDB, nil)
	require.False(t, stop)
	require.NotZero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF, "IRET loaded it")
	r.entered(t)
	require.Equal(t, nmi, injected(r))
}

func TestNMIBehindEvent(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorUD}))
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventNMI}))
	r.entered(t)
	require.EqualValues(t, exceptionEvent(x86.VectorUD, false, 0), injected(r))
	require.NotZero(t, r.c.vmcb.Control.InterceptMisc1&InterceptIRET)
	_, stop := r.left(ExitIRET, nil)
	require.False(t, stop)
	r.entered(t)
	require.EqualValues(t, x86.VectorNMI|EventTypeNMI|EventV, injected(r))
}

func TestEventIsDeliveredAgain(t *testing.T) {
	pf := exceptionEvent(x86.VectorPF, true, 2)
	for name, x := range map[string]struct{ info, want uint64 }{
		"interrupt":          {0x41 | EventTypeINTR | EventV, 0x41 | EventTypeINTR | EventV},
		"NMI":                {2 | EventTypeNMI | EventV, 2 | EventTypeNMI | EventV},
		"page fault":         {pf, pf},
		"INT n runs again":   {0x80 | EventTypeSoft | EventV, 0},
		"INT3 runs again":    {exceptionEvent(x86.VectorBP, false, 0), 0},
		"nothing was cut":    {0x41, 0},
		"general protection": {exceptionEvent(x86.VectorGP, true, 0x10), exceptionEvent(x86.VectorGP, true, 0x10)},
	} {
		r := newRig(t, 0)
		r.long(0x1000)
		_, stop := r.left(ExitNPF, func(c *ControlArea) { c.ExitIntInfo = x.info })
		require.True(t, stop)
		require.Equal(t, x.want, r.c.event, name)
		r.entered(t)
		require.Equal(t, x.want, injected(r), name)
	}
}

// TestSoftEvents checks the return address of software events on processors
// with and without NRIPS, and that a delivery cut short is repeated.
func TestSoftEvents(t *testing.T) {
	for _, nrips := range []uint32{0, x86.CPUID8000000AEDXNRIPS} {
		r := newRig(t, nrips)
		r.long(0x1000)
		require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventSoftInt, Vector: 0x80, Len: 2}))
		want := uint64(0x80 | EventTypeSoft | EventV)
		for range 2 {
			ev, ok := r.v.Pending()
			require.True(t, ok)
			require.Equal(t, vcpu.EventSoftInt, ev.Type)
			r.entered(t)
			require.Equal(t, want, injected(r))
			if nrips != 0 {
				require.EqualValues(t, 0x1000, r.c.vmcb.Save.RIP)
				require.EqualValues(t, 0x1002, r.c.vmcb.Control.NRIP)
			} else {
				require.EqualValues(t, 0x1002, r.c.vmcb.Save.RIP)
			}
			r.c.vmcb.Control.NRIP = 0
			r.left(ExitNPF, func(c *ControlArea) { c.ExitIntInfo = want })
		}
	}
}

func TestExceptionsCombine(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	gp := vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true, ErrorCode: 8}
	require.NoError(t, r.v.Inject(gp))
	ev, ok := r.v.Pending()
	require.True(t, ok)
	require.Equal(t, gp, ev)
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorPF, HasError: true, CR2: 0xDEAD}))
	require.EqualValues(t, exceptionEvent(x86.VectorPF, true, 0), r.c.event, "serial")
	require.NoError(t, r.v.Inject(gp))
	require.EqualValues(t, exceptionEvent(x86.VectorDF, true, 0), r.c.event)
	require.Error(t, r.v.Inject(vcpu.Event{Type: vcpu.EventInterrupt, Vector: 0x40}), "an event waits")
	require.NoError(t, r.v.Inject(gp))
	_, ok = r.v.Pending()
	require.False(t, ok)
	_, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, reasonShutdown, r.c.reason)
	require.Error(t, r.v.Inject(vcpu.Event{Type: vcpu.EventException, Vector: 32}))
}

func TestPageFaultLoadsCR2(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorPF, HasError: true, ErrorCode: 3, CR2: 0xDEAD0000}))
	r.entered(t)
	require.EqualValues(t, 0xDEAD0000, r.c.vmcb.Save.CR2)
	require.NotZero(t, r.c.vmcb.Save.RFLAGS&x86.FlagRF)
	require.EqualValues(t, 3, injected(r)>>EventErrorCodeShift)
	// Real mode pushes no error code.
	r.c.vmcb.Save.CR0 = x86.CR0ET
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true}))
	r.entered(t)
	require.Zero(t, injected(r)&EventEV)
}

// TestReflected checks the exceptions that are intercepted for the host's sake.
func TestReflected(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	_, stop := r.left(ExitExcp+x86.VectorDB, nil)
	require.False(t, stop)
	r.entered(t)
	require.EqualValues(t, exceptionEvent(x86.VectorDB, false, 0), injected(r))
	_, stop = r.left(ExitExcp+x86.VectorAC, func(c *ControlArea) { c.ExitIntInfo = injected(r) })
	require.False(t, stop)
	r.entered(t)
	require.EqualValues(t, exceptionEvent(x86.VectorAC, true, 0), injected(r))
	_, stop = r.left(ExitExcp+x86.VectorMC, nil)
	require.True(t, stop, "a machine check is Go's")
}

func TestPICInterruptGoesToGo(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	apic.VirtualWire(&r.c.area)
	require.True(t, apic.Signal(&r.c.area, apic.LINT0, true))
	r.entered(t)
	require.NotZero(t, r.c.vmcb.Control.VIntr&VIgnTPR)
	r.c.vmcb.Save.RFLAGS = flagsIF
	_, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, reasonIntrWindow, r.c.reason)
	apic.Signal(&r.c.area, apic.LINT0, false)
	require.NoError(t, r.v.Inject(vcpu.Event{Type: vcpu.EventInterrupt, Vector: 0x20}))
	r.entered(t)
	require.EqualValues(t, 0x20|EventV, injected(r))
	require.Zero(t, r.c.vmcb.Control.VIntr&VIRQ)
}

// TestWriteCR4: the processor with decode assists says which register a MOV to CR4 is
// from; what the guest may not set, or not without a look at more, goes to the owner.
func TestWriteCR4(t *testing.T) {
	r := newRig(t, x86.CPUID8000000AEDXNRIPS|x86.CPUID8000000AEDXDecodeAssists)
	r.long(0x1000)
	r.vm.Area().CR4 = x86.CR4PAE | x86.CR4PGE | x86.CR4PCIDE
	s := &r.c.vmcb.Save
	for i, c := range []struct {
		reg    uint64
		v      uint64
		toGo   bool
		legacy bool
	}{
		{x86.RAX, x86.CR4PAE | x86.CR4PGE, false, false},
		{x86.RSP, x86.CR4PAE, false, false},
		{x86.R9, x86.CR4PAE | x86.CR4PGE, false, false},
		{x86.R9, x86.CR4PAE | x86.CR4FSGSBASE, true, false},
		{x86.R9, x86.CR4PAE | 1<<40, true, false},
		{x86.R9, x86.CR4PAE | x86.CR4PCIDE, true, false},
		{x86.R9, 0, true, false},
		{x86.R9, 1<<40 | x86.CR4PAE, false, true},
	} {
		if c.legacy {
			s.CS.Attrib &^= attribL
		}
		s.RIP, s.CR4, r.c.asid.asid = 0x1000, x86.CR4PAE, 7
		s.RAX, s.RSP, r.c.area.GPR[x86.R9] = 0, 0, 0
		*map[uint64]*uint64{x86.RAX: &s.RAX, x86.RSP: &s.RSP, x86.R9: &r.c.area.GPR[x86.R9]}[c.reg] = c.v
		_, stop := r.left(ExitCRWrite+4, func(ctl *ControlArea) { ctl.ExitInfo1, ctl.NRIP = crMOV|c.reg, 0x1003 })
		require.Equal(t, c.toGo, stop, "%d", i)
		if c.toGo {
			require.EqualValues(t, x86.CR4PAE, s.CR4)
			require.EqualValues(t, 0x1000, s.RIP)
			continue
		}
		require.Equal(t, uint64(uint32(c.v)), r.c.cr4())
		require.EqualValues(t, 0x1003, s.RIP)
		require.Zero(t, r.c.asid.asid, "the TLB is flushed")
	}
}

// TestMachineChecksStayOn: the guest's CR4 is as it wants, but while it has MCE off the
// processor has not, and reads of CR4 are stopped.
func TestMachineChecksStayOn(t *testing.T) {
	r := newRig(t, 0)
	ctl, save := &r.c.vmcb.Control, &r.c.vmcb.Save
	for _, want := range []uint64{x86.CR4PAE, x86.CR4PAE | x86.CR4MCE, x86.CR4PAE} {
		s := new(x86.State)
		s.CR4 = want
		ctl.Clean = cleanAll
		require.NoError(t, r.v.Load(x86.GroupCR, s))
		require.EqualValues(t, x86.CR4PAE|x86.CR4MCE, save.CR4)
		require.Equal(t, want&x86.CR4MCE == 0, ctl.InterceptCRRead&InterceptCR4Read != 0)
		require.Zero(t, ctl.Clean&CleanCRx)
		*s = x86.State{}
		require.NoError(t, r.v.Store(x86.GroupCR, s))
		require.Equal(t, want, s.CR4)
	}
}

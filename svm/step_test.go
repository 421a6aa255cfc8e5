package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu/apic"
	"ringo/x86"
)

// inShadow enters a guest in an interrupt shadow, with an interrupt pending.
func inShadow(t *testing.T, emulated bool, cpl uint8) *rig {
	r := newRig(t, 0)
	if emulated {
		r.c.features |= featureEmulated
	}
	r.long(0x1000)
	r.enableAPIC(t)
	apic.SetIRR(&r.c.area, 0x41, false)
	r.c.vmcb.Save.RFLAGS, r.c.vmcb.Save.CPL = flagsIF, cpl
	r.c.vmcb.Save.EFER |= x86.EFERSCE
	r.c.vmcb.Control.InterruptShadow = ShadowActive
	r.entered(t)
	require.Zero(t, injected(r))
	return r
}

func TestProcessorEndsAShadowWithoutAStep(t *testing.T) {
	r := inShadow(t, false, 0)
	require.Zero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.NotZero(t, r.c.vmcb.Control.VIntr&VIRQ)
}

// TestJumpToItselfEndsAShadow: after STI and JMP $ the window opens at the address of the entry.
func TestJumpToItselfEndsAShadow(t *testing.T) {
	r := inShadow(t, false, 0)
	r.c.noteShadow()
	r.c.vmcb.Control.InterruptShadow = 0
	r.left(ExitVINTR, nil)
	r.entered(t)
	require.NotZero(t, injected(r))
}

func TestStepNeverShowsTF(t *testing.T) {
	for _, code := range []ExitCode{ExitPUSHF, ExitPOPF, ExitSWINT, ExitExcp + x86.VectorPF, ExitExcp + x86.VectorUD} {
		r := inShadow(t, true, 3)
		ctl, save := &r.c.vmcb.Control, &r.c.vmcb.Save
		require.EqualValues(t, stepIntercepts, ctl.InterceptMisc1&stepIntercepts)
		require.NotZero(t, ctl.InterceptException&(1<<x86.VectorPF))
		require.Zero(t, save.EFER&x86.EFERSCE, "SYSCALL would store TF in R11")
		_, stop := r.left(code, nil)
		require.False(t, stop)
		r.entered(t)
		require.EqualValues(t, 0x41|EventV, injected(r), "%v", code)
		require.Zero(t, save.RFLAGS&x86.FlagTF)
		require.NotZero(t, save.EFER&x86.EFERSCE)
		require.Zero(t, ctl.InterceptMisc1&stepIntercepts)
		require.Zero(t, ctl.InterceptException&(1<<x86.VectorPF))
	}
}

func TestInterruptInShadowIsStepped(t *testing.T) {
	r := inShadow(t, true, 0)
	require.NotZero(t, r.c.vmcb.Save.EFER&x86.EFERSCE, "a kernel may run STI; SYSRET")
	require.NotZero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.Zero(t, r.c.vmcb.Control.VIntr&VIRQ)

	// The step ends: the guest sees neither TF nor BS nor a #DB.
	r.c.vmcb.Control.InterruptShadow = 0
	r.c.vmcb.Save.DR6 |= x86.DR6BS
	_, stop := r.left(ExitExcp+x86.VectorDB, nil)
	require.False(t, stop)
	require.Zero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.Zero(t, r.c.vmcb.Save.DR6&x86.DR6BS)
	r.entered(t)
	require.EqualValues(t, 0x41|EventV, injected(r))
}

// TestShadowOutlivesAnExit: TCG forgets the shadow when an exit comes before the
// instruction in it has completed.
func TestShadowOutlivesAnExit(t *testing.T) {
	r := newRig(t, 0)
	r.c.features |= featureEmulated
	r.long(0x1000)
	r.c.vmcb.Control.InterruptShadow = ShadowActive
	r.c.noteShadow()
	r.c.vmcb.Control.InterruptShadow = 0
	r.left(ExitINTR, nil)
	require.True(t, r.c.shadow())
	r.c.noteShadow()
	r.c.vmcb.Control.InterruptShadow = 0
	r.c.vmcb.Save.RIP = 0x1001
	r.left(ExitINTR, nil)
	require.False(t, r.c.shadow())
}

func TestStepKeepsTheGuestsOwn(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	r.c.vmcb.Save.RFLAGS |= x86.FlagTF
	r.c.startStep()
	r.c.vmcb.Save.DR6 |= x86.DR6BS
	_, stop := r.left(ExitExcp+x86.VectorDB, nil)
	require.False(t, stop)
	require.NotZero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.EqualValues(t, exceptionEvent(x86.VectorDB, false, 0), r.c.event, "the guest steps itself")

	// An exit in between undoes the step.
	r.long(0x1000)
	r.c.event = 0
	r.c.startStep()
	r.left(ExitINTR, nil)
	require.Zero(t, r.c.vmcb.Save.RFLAGS&x86.FlagTF)
	require.Zero(t, r.c.step.on)
}

package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

func TestListWaitsForTheChecksAlsoAfterARestore(t *testing.T) {
	const list = 0x9000
	r := newNestedRig(t)
	*l1Memory[[2]uint64](r.n, list, true) = [2]uint64{x86.MSRSTAR, 0x1234 << 32}
	r.region.ListAddress[vmcs12.EntryLoad] = list
	r.region.ListCount[vmcs12.EntryLoad] = 1
	require.True(t, r.launch(t))
	require.NoError(t, r.restore(t, r.saved(t)))
	r.settle()
	require.True(t, r.n.listDue)
	require.Zero(t, r.c.syscall.star)
}

// The trial before an MSR list has no event, so the processor cannot make these checks in time.
func TestStateMustAdmitTheInjectedEvent(t *testing.T) {
	const interrupt = vmcs.EventValid | vmcs.EventTypeExternal | 0x30
	const nmi = vmcs.EventValid | vmcs.EventTypeNMI | x86.VectorNMI
	for _, c := range []struct {
		event, blocking uint32
		flags           uint64
		enters          bool
	}{
		{interrupt, 0, x86.FlagIF, true},
		{interrupt, 0, 0, false},
		{interrupt, vmcs.BlockingSTI, x86.FlagIF, false},
		{nmi, vmcs.BlockingNMI, 0, true},
		{nmi, vmcs.BlockingMovSS, 0, false},
	} {
		r := newNestedRig(t)
		r.region.EntryEvent = c.event
		r.region.Interruptibility = c.blocking
		r.region.RFLAGS |= c.flags
		require.Equal(t, c.enters, r.launch(t), "%+v", c)
	}
}

func TestDebugExitTakesAllPendingConditions(t *testing.T) {
	const enabledBreakpoint = 1 << 12
	r := newNestedRig(t)
	r.region.ExceptionBitmap = 1 << x86.VectorDB
	r.inL2(t)
	r.left(vmcs.ExitReasonWBINVD, 2)
	r.c.regs[regRFLAGS] |= x86.FlagTF
	r.c.regs[regInterruptibility] = vmcs.BlockingMovSS
	r.c.regs[regPendingDebug] = pendingBS | enabledBreakpoint | x86.DR6B2
	r.c.stepOver()
	r.settle()
	require.EqualValues(t, x86.DR6BS|x86.DR6B2, r.region.Qualification)
	require.Zero(t, r.region.PendingDebug)
}

func TestViolationOfTheEmulatorTellsAWalkApart(t *testing.T) {
	for walk, want := range map[bool]uint64{
		false: eptWrite | eptLinearValid | eptFinal,
		true:  eptRead | eptWrite | eptLinearValid,
	} {
		r := newNestedRig(t)
		r.inL2(t)
		r.nv.ReflectFault(vcpu.L2Fault{
			Linear: 0x7_B008, GPA: 0xA008, Access: memory.Read | memory.Write, Walk: walk,
			Result: memory.Translation{Outcome: memory.NotPresent},
		})
		r.settle()
		require.Equal(t, want, r.region.Qualification)
		require.EqualValues(t, 0x7_B008, r.region.LinearAddress)
	}
}

package vmx

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// TestOffer: in Bochs the processor gets one interrupt, which the guest takes at
// once. A guest that cannot take one waits for its window, and the loop deals
// with all others.
func TestOffer(t *testing.T) {
	for _, c := range []struct {
		name    string
		vectors []uint8
		service uint8
		tpr     uint8
		flags   uint64
		shadow  uint64
		nmi     uint8
		virtual bool
		held    bool
	}{
		{name: "none", flags: flagsIF, virtual: true},
		{name: "none, one in service", service: 0x51, flags: flagsIF, virtual: true},
		{name: "one, open", vectors: []uint8{0x41}, flags: flagsIF, virtual: true},
		{name: "one, closed", vectors: []uint8{0x41}, virtual: true, held: true},
		{name: "two, closed", vectors: []uint8{0x41, 0x42}, virtual: true, held: true},
		{name: "one above that in service", vectors: []uint8{0x61}, service: 0x51, flags: flagsIF, virtual: true},
		{name: "one below that in service", vectors: []uint8{0x41}, service: 0x51, flags: flagsIF},
		{name: "one below that in service, closed", vectors: []uint8{0x41}, service: 0x51, virtual: true, held: true},
		{name: "one below the task priority", vectors: []uint8{0x41}, tpr: 0x50, flags: flagsIF},
		{name: "one behind STI", vectors: []uint8{0x41}, flags: flagsIF, shadow: vmcs.BlockingSTI, virtual: true, held: true},
		{name: "one with an NMI", vectors: []uint8{0x41}, flags: flagsIF, nmi: 1},
		{name: "two of a word", vectors: []uint8{0x41, 0x42}, flags: flagsIF},
		{name: "two far apart", vectors: []uint8{0x41, 0xE2}, flags: flagsIF},
	} {
		for _, features := range []uint32{0, featureClosed} {
			r := x2apic(t)
			a := &r.c.area
			r.c.features |= features
			r.left(vmcs.ExitReasonCPUID, 2)
			if c.service != 0 {
				apic.SetIRR(a, c.service, false)
				_, ok := apic.Pending(a)
				require.True(t, ok)
				apic.Accept(a, c.service)
				apic.Pending(a)
			}
			apic.SetTPR(a, max(c.tpr, uint8(*a.APIC.Reg(vcpu.APICTPR))))
			r.c.tpr = uint8(*a.APIC.Reg(vcpu.APICTPR))
			r.c.regs[regRFLAGS] = c.flags | x86.FlagReserved1
			r.c.regs[regInterruptibility] = c.shadow
			r.c.nmi = c.nmi
			for _, v := range c.vectors {
				apic.SetIRR(a, v, false)
			}
			r.c.chooseAPIC()
			require.Equal(t, c.virtual || features == 0, r.c.virtual != 0, c.name)
			require.Equal(t, c.held && features != 0, r.c.held != 0, c.name)
			if r.c.virtual == 0 {
				require.NotZero(t, a.PendingIRQ.Load(), "%s: the loop finds it", c.name)
			}
		}
	}
}

// TestHeld: an interrupt that comes while the guest is closed waits for the
// window with the processor's APIC in place, and is the processor's then.
func TestHeld(t *testing.T) {
	r := x2apic(t)
	a := &r.c.area
	r.c.features |= featureClosed
	r.left(vmcs.ExitReasonCPUID, 2)
	r.c.regs[regRFLAGS] = x86.FlagReserved1
	apic.SetIRR(a, 0x41, false)
	for range 2 { // with and without something new
		r.entered(t)
		require.NotZero(t, r.c.virtual)
		require.Zero(t, r.c.statusDue, "the processor need not know")
		require.NotZero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
		require.NotZero(t, r.c.busy)
		r.exitTo(vmcs.ExitReasonCPUID, 2)
	}
	r.exitTo(vmcs.ExitReasonInterruptWindow, 0)
	r.c.regs[regRFLAGS] = flagsIF
	r.entered(t)
	require.EqualValues(t, 0x41, r.c.requested)
	require.EqualValues(t, statusRequested, r.c.statusDue)
	require.Zero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
	require.Zero(t, r.taken())

	// The processor has given it to the guest, whose handler is closed.
	apic.Accept(a, 0x41)
	r.c.statusDue = 0
	r.exitTo(vmcs.ExitReasonCPUID, 2)
	r.c.regs[regRFLAGS] = x86.FlagReserved1
	r.c.busy = 1
	r.entered(t)
	require.Zero(t, r.c.requested)
	require.Zero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
	require.Zero(t, r.c.busy)
}

// TestTwoInterrupts: the loop gives the guest the first of two, and the
// processor the second when the first has ended and the guest has set IF.
func TestTwoInterrupts(t *testing.T) {
	r := x2apic(t)
	a := &r.c.area
	r.c.features |= featureClosed
	r.left(vmcs.ExitReasonCPUID, 2)
	r.c.regs[regRFLAGS] = flagsIF
	apic.SetIRR(a, 0x41, false)
	apic.SetIRR(a, 0x42, false)
	r.entered(t)
	require.Zero(t, r.c.virtual)
	require.EqualValues(t, 0x42, eventVector(r.taken()))
	a.GPR[x86.RCX], a.GPR[x86.RAX], a.GPR[x86.RDX] = msrEOI, 0, 0
	r.exitTo(vmcs.ExitReasonWRMSR, 2)
	r.c.regs[regRFLAGS] = x86.FlagReserved1
	r.entered(t)
	require.NotZero(t, r.c.virtual)
	require.EqualValues(t, statusAll, r.c.statusDue)
	require.NotZero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
	r.exitTo(vmcs.ExitReasonInterruptWindow, 0)
	r.c.regs[regRFLAGS] = flagsIF
	r.entered(t)
	require.NotZero(t, r.c.virtual)
	require.EqualValues(t, 0x41, r.c.requested)
	require.Zero(t, r.c.wantPrimary&vmcs.PrimaryInterruptWindowExiting)
}

// TestPostedLater: of what another CPU posts while the loop looks at what is
// there, nothing gets to the processor beside the interrupt that it is offered.
func TestPostedLater(t *testing.T) {
	r := x2apic(t)
	a := &r.c.area
	r.c.features |= featureClosed
	const word = 2 // of 40H to 5FH
	var over atomic.Bool
	posted := make(chan struct{})
	go func() {
		defer close(posted)
		for v := uint8(0x42); !over.Load(); v ^= 1 {
			apic.SetIRR(a, v, false)
		}
	}()
	for range 200_000 {
		r.left(vmcs.ExitReasonCPUID, 2)
		r.c.regs[regRFLAGS] = flagsIF
		apic.SetIRR(a, 0x41, false)
		r.c.chooseAPIC()
		if r.c.virtual != 0 && r.c.held == 0 && !apic.Only(a, r.c.requested) {
			t.Errorf("offered %#x beside %#x of IRR", r.c.requested, *a.APIC.Reg(vcpu.APICIRR + word))
			break
		}
		*a.APIC.Reg(vcpu.APICIRR + word) = 0
	}
	over.Store(true)
	<-posted
}

// TestLongEntryLimit: a long stay ends with the host's timer, and early enough for
// other interrupts of the host.
func TestLongEntryLimit(t *testing.T) {
	const hz, now = 400_000_000, 1_000_000
	for _, c := range []struct{ due, want uint64 }{
		{0, hz / longEntriesPerSecond},
		{now + hz, hz / longEntriesPerSecond},
		{now + 5_000, 5_000},
		{now, 0},
		{now - 1, 0},
	} {
		require.Equal(t, c.want, longEntryLimit(hz, now, c.due))
	}
}

// TestLimitExpired: after an exit by the timer the next entry sets it anew, be it
// with IF clear, for a long stay, or set, for none.
func TestLimitExpired(t *testing.T) {
	r := ready(t)
	for _, flags := range []uint64{flagsIF, x86.FlagReserved1} {
		r.left(vmcs.ExitReasonPreemptionTimer, 0)
		r.c.regs[regRFLAGS] = flags
		r.c.limitExpired()
		require.EqualValues(t, flags&x86.FlagIF>>flagIFShift, r.c.timed)
	}
}

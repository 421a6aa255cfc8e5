package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

const eoiFlagAt = 0x5004

// eoiRig has a guest that has turned the paravirtual EOI on.
type eoiRig struct {
	*rig
	flag *byte
}

func newEOIRig(t *testing.T) eoiRig {
	r := eoiRig{rig: newRig(t, 0)}
	r.long(0x1000)
	r.enableAPIC(t)
	r.flag = &r.ram(t)[eoiFlagAt]
	r.c.vmcb.Save.RFLAGS = flagsIF
	r.c.area.PVEOI = eoiFlagAt | x86.KVMPVEOIEnable
	r.v.findEOIFlag()
	return r
}

// enter goes through one entry and exit as the loop does. The guest ends an interrupt as Linux does,
// if it is told to. The result is whether it has found the flag set.
func (r eoiRig) enter(t *testing.T, end bool) (offered bool) {
	t.Helper()
	r.entered(t)
	r.c.ack.Store(r.vm.Area().Stage2Generation.Load())
	if r.c.pvEOI.wanted != 0 {
		r.c.offerEOI()
	}
	offered = *r.flag != 0
	if end {
		*r.flag = 0
	}
	r.left(ExitINTR, nil)
	if end && !offered {
		apic.EOI(&r.c.area)
	}
	require.Zero(t, *r.flag, "the flag is set only while the guest runs")
	return offered
}

// lookUp is the return to Go that the loop must ask for now.
func (r eoiRig) lookUp(t *testing.T) {
	t.Helper()
	v, stop := r.c.prepare()
	require.True(t, stop)
	require.Equal(t, nucleus.VerdictExit, v)
	var e vcpu.Exit
	fill(r.c, &e)
	require.False(t, r.v.resolve(&e), "the guest goes on")
}

func TestPVEOIEndsInterrupt(t *testing.T) {
	r := newEOIRig(t)
	require.False(t, r.enter(t, false), "nothing is in service")
	apic.SetIRR(&r.c.area, 0x41, false)
	require.True(t, r.enter(t, false))
	require.True(t, inService(r.rig, 0x41), "the handler was left before its EOI")
	require.True(t, r.enter(t, true))
	require.False(t, inService(r.rig, 0x41))
	require.Zero(t, *r.c.area.APIC.Reg(vcpu.APICPPR))
	require.False(t, r.enter(t, false))
}

func TestPVEOIEndsOnlyTheHighest(t *testing.T) {
	r := newEOIRig(t)
	apic.SetIRR(&r.c.area, 0x41, true)
	require.False(t, r.enter(t, false), "the I/O APIC waits for a level-triggered one")
	apic.SetIRR(&r.c.area, 0xE0, false)
	require.True(t, r.enter(t, true))
	require.False(t, inService(r.rig, 0xE0))
	require.True(t, inService(r.rig, 0x41))
	require.False(t, r.enter(t, true))
}

// An interrupt that waits for the EOI would stay undelivered until some exit.
func TestPVEOIIsNotOfferedWhileAnotherWaits(t *testing.T) {
	r := newEOIRig(t)
	apic.SetIRR(&r.c.area, 0x51, false)
	require.True(t, r.enter(t, false))
	apic.SetIRR(&r.c.area, 0x41, false)
	require.False(t, r.enter(t, true))
	require.True(t, r.enter(t, true))
	require.False(t, inService(r.rig, 0x41) || inService(r.rig, 0x51))
}

// A dirty log, deduplication and eviction rely on the loop not writing where the guest cannot.
func TestPVEOIFollowsStage2(t *testing.T) {
	r := newEOIRig(t)
	interrupt := func() bool {
		apic.SetIRR(&r.c.area, 0x41, false)
		return r.enter(t, true)
	}
	protect := func(p memory.Prot) {
		require.NoError(t, r.vm.Stage2().Protect(eoiFlagAt&^0xFFF, 0x1000, p))
		r.vm.Stage2().Flush()
	}
	protect(memory.Read)
	for range 2 {
		require.False(t, interrupt())
		r.lookUp(t)
	}
	protect(memory.RWX)
	require.False(t, interrupt())
	r.lookUp(t)
	require.True(t, interrupt())

	for _, msr := range []uint64{1<<40 | x86.KVMPVEOIEnable, eoiFlagAt} { // no RAM there; turned off
		r.c.area.PVEOI = msr
		require.False(t, interrupt())
		if msr&x86.KVMPVEOIEnable != 0 {
			r.lookUp(t)
		}
	}
	require.False(t, interrupt())
}

package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

func (r *rig) cpuid(entries ...vcpu.CPUIDEntry) {
	r.c.area.NumCPUID = uint32(copy(r.c.area.CPUID[:], entries))
}

func TestFastCPUID(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	a, s := &r.c.area, &r.c.vmcb.Save
	r.cpuid(
		vcpu.CPUIDEntry{Leaf: 0, EAX: 0xD, EBX: 1, ECX: 2, EDX: 3},
		vcpu.CPUIDEntry{Leaf: 1, ECX: 0x10},
		vcpu.CPUIDEntry{Leaf: 4, Subleaf: 1, Match: 1, EAX: 41},
		vcpu.CPUIDEntry{Leaf: 4, Subleaf: 2, Match: 1, EAX: 42},
		vcpu.CPUIDEntry{Leaf: 0xD, Slow: 1},
	)
	ask := func(leaf, sub uint32) bool {
		s.RAX, a.GPR[x86.RCX], s.RIP = uint64(leaf)|0xFFFFFFFF_00000000, uint64(sub), 0x1000
		r.c.resumeLen = 2
		_, stop := r.left(ExitCPUID, nil)
		return !stop
	}
	for range 2 { // the second time by the hint
		require.True(t, ask(0, 77))
		require.Equal(t, []uint64{0xD, 1, 2, 3}, []uint64{s.RAX, a.GPR[x86.RBX], a.GPR[x86.RCX], a.GPR[x86.RDX]})
		require.EqualValues(t, 0x1002, s.RIP)
		require.True(t, ask(4, 2))
		require.EqualValues(t, 42, s.RAX)
		require.True(t, ask(4, 1))
		require.EqualValues(t, 41, s.RAX)
	}
	require.False(t, ask(0xD, 0), "slow")
	require.False(t, ask(99, 0), "unknown")
	require.EqualValues(t, 0x1000, s.RIP)
	s.CR4 |= x86.CR4OSXSAVE
	require.True(t, ask(1, 0))
	require.EqualValues(t, 0x10|x86.CPUID1ECXOSXSAVE, a.GPR[x86.RCX])
	s.CR4 &^= x86.CR4OSXSAVE
	require.True(t, ask(1, 0))
	require.EqualValues(t, 0x10, a.GPR[x86.RCX])
	// The size of the XSAVE area follows XCR0.
	r.cpuid(
		vcpu.CPUIDEntry{Leaf: 0xD, Subleaf: 0, Match: 1, EBX: 1},
		vcpu.CPUIDEntry{Leaf: 0xD, Subleaf: 2, Match: 1, EAX: 256, EBX: 576},
		vcpu.CPUIDEntry{Leaf: 0xD, Subleaf: 9, Match: 1, EAX: 8, EBX: 2688},
	)
	for xcr0, size := range map[uint64]uint64{1: 576, 3: 576, 7: 832, 0x203: 2696} {
		r.c.xcr0 = xcr0
		require.True(t, ask(0xD, 0))
		require.Equal(t, size, a.GPR[x86.RBX])
	}
	// A table whose count is wild is not read past its end.
	a.NumCPUID = 1 << 31
	require.False(t, ask(0x1234, 0))
	require.Equal(t, a.Exits[vcpu.KindCPUID], a.Fast[vcpu.KindCPUID])
}

func TestFastMSRs(t *testing.T) {
	r := newRig(t, 0)
	r.long(0x1000)
	a, s := &r.c.area, &r.c.vmcb.Save
	access := func(msr uint32, write bool, v uint64) bool {
		a.GPR[x86.RCX], s.RIP, r.c.resumeLen = uint64(msr), 0x1000, 2
		if write {
			s.RAX, a.GPR[x86.RDX] = uint64(uint32(v)), v>>32
		}
		_, stop := r.left(ExitMSR, func(c *ControlArea) {
			if write {
				c.ExitInfo1 = 1
			}
		})
		return !stop
	}
	value := func() uint64 { return s.RAX | a.GPR[x86.RDX]<<32 }

	require.True(t, access(x86.MSREFER, false, 0))
	require.EqualValues(t, x86.EFERLME|x86.EFERLMA, value(), "SVME is hidden")
	a.TSCAdjust = 1 << 40
	require.True(t, access(x86.MSRTSCAdjust, false, 0))
	require.EqualValues(t, 1<<40, value())
	require.True(t, access(x86.MSRTSCAdjust, true, 1<<40))
	require.False(t, access(x86.MSRTSCAdjust, true, 1<<41), "Go moves the clocks too")
	require.False(t, access(x86.MSRTSC, true, 0))
	a.TSCOffset = 1 << 50
	require.True(t, access(x86.MSRTSC, false, 0))
	require.EqualValues(t, r.c.left+1<<50, value())
	require.True(t, access(x86.MSRAPICBase, false, 0))
	require.Equal(t, a.APICBase, value())
	require.False(t, access(x86.MSRMTRRCap, false, 0))
	require.EqualValues(t, 0x1000, s.RIP, "Go completes it")

	// x2APIC registers give #GP in xAPIC mode.
	require.Zero(t, r.c.event)
	require.True(t, access(x86.MSRx2APICBase+vcpu.APICTPR, false, 0))
	require.EqualValues(t, exceptionEvent(x86.VectorGP, true, 0), r.c.event)
	require.EqualValues(t, 0x1000, s.RIP)
	r.c.event = 0
	r.enableAPIC(t)
	require.True(t, access(x86.MSRx2APICBase+vcpu.APICTPR, true, 0x20))
	r.entered(t)
	require.True(t, access(x86.MSRx2APICBase+vcpu.APICTPR, false, 0))
	require.EqualValues(t, 0x20, value())

	// The end of a level-triggered interrupt is told to Go.
	require.True(t, access(x86.MSRx2APICBase+vcpu.APICTPR, true, 0))
	r.c.loadTPR()
	apic.SetIRR(a, 0x71, true)
	v, _ := apic.Pending(a)
	apic.Accept(a, v)
	require.False(t, access(x86.MSRx2APICBase+vcpu.APICEOI, true, 0))
	require.Equal(t, reasonEOI, r.c.reason)
	require.EqualValues(t, 0x71, r.c.reasonData)
	require.EqualValues(t, 0x1002, s.RIP)

	// An IPI to oneself is pending at once.
	require.True(t, access(x86.MSRx2APICBase+vcpu.APICSelfIPI, true, 0x55))
	s.RFLAGS = flagsIF
	r.entered(t)
	require.EqualValues(t, 0x55|EventV, injected(r))
}

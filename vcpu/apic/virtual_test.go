package apic_test

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// TestGather: what others have posted is in IRR, and PendingIRQ is quiet until
// the next one comes.
func TestGather(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := newVM(t, 1, true).CPU[0]
		want, level := uint8(0), false
		for _, v := range rapid.SliceOf(rapid.Uint8Range(16, 255)).Draw(rt, "vectors") {
			apic.SetIRR(a, v, v&1 != 0)
			want, level = max(want, v), level || v&1 != 0
		}
		waiting := 0
		for i := range a.Posted {
			waiting += bits.OnesCount32(a.Posted[i].Load())
		}
		requested, triggers := apic.Gather(a)
		require.Equal(rt, want, requested)
		require.Equal(rt, level, triggers)
		require.Zero(rt, apic.InService(a))
		require.Zero(rt, a.PendingIRQ.Load())
		require.Equal(rt, want != 0, apic.Requested(a))
		require.Equal(rt, waiting == 1, apic.Only(a, want))
		if want == 0 {
			return
		}
		// The processor's part: it takes the interrupt, and ends it.
		apic.Accept(a, want)
		require.Equal(rt, want, apic.InService(a))
		require.False(rt, apic.Requested(a), "nothing is above the one in service")
		apic.EOI(a)
		apic.SetIRR(a, 0x20, false)
		require.NotZero(rt, a.PendingIRQ.Load())
		_, triggers = apic.Gather(a)
		require.False(rt, triggers, "edge, as before")
		apic.Scatter(a)
		_, ok := apic.Pending(a)
		require.True(rt, ok, "the software APIC finds it again")
	})
}

func TestVirtualizable(t *testing.T) {
	a := newVM(t, 1, true).CPU[0]
	require.True(t, apic.Virtualizable(a))
	apic.Write(a, vcpu.APICSVR, 0xFF, 0)
	require.False(t, apic.Virtualizable(a), "disabled by software")
	require.True(t, apic.Virtualizable(newVM(t, 1, false).CPU[0]), "xAPIC mode")
	apic.WriteBase(a, x86.APICBaseDefault|x86.APICBaseBSP, 0)
	require.False(t, apic.Virtualizable(a), "no APIC")
}

// TestReadsPlain: such a register reads as the page has it, with zeroes in the
// upper half, and every other is computed or raises #GP.
func TestReadsPlain(t *testing.T) {
	a := newVM(t, 2, true).CPU[1]
	apic.SetIRR(a, 0x91, true)
	apic.Write(a, vcpu.APICICR, 1<<32|0x4000|0x55, 0)
	apic.Write(a, vcpu.APICInitCount, 1000, 0)
	for r := range uint32(0x100) {
		v, ok := apic.ReadMSR(a, x86.MSRx2APICBase+r, 0)
		if !apic.ReadsPlain(r) {
			require.True(t, !ok || r == vcpu.APICICR || r == vcpu.APICCurCount || r == vcpu.APICESR, "register %#x", r)
			continue
		}
		require.True(t, ok)
		require.Equal(t, v, uint64(a.APIC[r][1])<<32|uint64(a.APIC[r][0]), "register %#x", r)
	}
}

// TestWritten: a register that a processor has stored means the same as one that
// software writes, whatever was there before.
func TestWritten(t *testing.T) {
	registers := []uint32{
		vcpu.APICID, vcpu.APICTPR, vcpu.APICEOI, vcpu.APICLDR, vcpu.APICDFR, vcpu.APICSVR, vcpu.APICESR, vcpu.APICICR,
		vcpu.APICLVTTimer, vcpu.APICLVTThermal, vcpu.APICLVTPerf, vcpu.APICLVTLINT0, vcpu.APICLVTLINT1,
		vcpu.APICLVTError, vcpu.APICInitCount, vcpu.APICDivide,
	}
	rapid.Check(t, func(rt *rapid.T) {
		software, processor := newVM(t, 2, false).CPU[1], newVM(t, 2, false).CPU[1]
		now := uint64(0)
		for range rapid.IntRange(1, 30).Draw(rt, "writes") {
			now += rapid.Uint64Range(0, 5000).Draw(rt, "ticks")
			n := rapid.SampledFrom(registers).Draw(rt, "register")
			v := rapid.OneOf(rapid.Uint32(), rapid.Uint32Range(0, 0x600FF)).Draw(rt, "value")
			*processor.APIC.Reg(n) = v
			require.Equal(rt, apic.Write(software, n, uint64(v), now), apic.Written(processor, n, now), "register %#x", n)
			require.Equal(rt, software.APIC, processor.APIC, "register %#x", n)
			require.Equal(rt, software.TimerTSC, processor.TimerTSC)
			require.Equal(rt, software.TimerPeriod, processor.TimerPeriod)
			require.Equal(rt, apic.TimerDue(software, now), apic.TimerDue(processor, now))
		}
	})
}

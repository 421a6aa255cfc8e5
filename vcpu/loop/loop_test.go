package loop

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/apic/apictest"
	"ringo/x86"
)

func TestTakeRequests(t *testing.T) {
	const all = vcpu.RequestExit | vcpu.RequestNMI | vcpu.RequestINIT | vcpu.RequestSIPI | vcpu.RequestFlush
	const run, wait = x86.ActivityRunning, x86.ActivityWaitSIPI
	for _, c := range []struct {
		activity              x86.Activity
		there, do, toGo, stay uint32
	}{
		{run, 0, 0, 0, 0},
		{run, vcpu.RequestFlush, vcpu.RequestFlush, 0, 0},
		{run, vcpu.RequestNMI, vcpu.RequestNMI, 0, 0},
		{run, vcpu.RequestExit, 0, vcpu.RequestExit, 0},
		{run, vcpu.RequestSIPI, 0, 0, 0},
		{wait, vcpu.RequestINIT, 0, 0, 0},
		{run, all, vcpu.RequestFlush | vcpu.RequestNMI, vcpu.RequestINIT, vcpu.RequestSIPI | vcpu.RequestExit},
		{wait, all, vcpu.RequestFlush | vcpu.RequestNMI, vcpu.RequestSIPI, vcpu.RequestExit},
	} {
		a := &vcpu.Area{Activity: uint32(c.activity)}
		a.Request.Store(c.there)
		do, toGo := TakeRequests(a)
		require.Equal(t, c.do, do, "%+v", c)
		require.Equal(t, c.toGo, toGo, "%+v", c)
		require.Equal(t, c.stay, a.Request.Load(), "%+v", c)
	}
}

// TestTimes: whatever the timer and the deadline are set to, the nucleus knows
// the earlier one, and hears of it only when it has changed.
func TestTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		vm := apictest.New(1, 1e9)
		a, known := vm.CPU[0], uint64(0)
		var times Times
		for now := uint64(1); now < 20; now++ {
			a.TimerTSC = rapid.SampledFrom([]uint64{0, now, now + 3, now + 9}).Draw(t, "timer")
			until := rapid.SampledFrom([]uint64{0, now, now + 4, now + 7}).Draw(t, "until")
			vm.Shared.RunUntil.Store(until)
			quiet := now <= times.Quiet && !times.Changed(a)
			wake, changed, due := times.Check(a, now)
			require.Equal(t, until == now, due)
			require.False(t, quiet && (due || changed))
			if due {
				require.False(t, changed)
				continue
			}
			require.Greater(t, a.TimerTSC-1, now-1, "a timer that was due has fired")
			if changed {
				known = wake
			}
			want := min(a.TimerTSC-1, until-1) + 1 // 0 is the end of time
			require.Equal(t, want, known)
			_, changed, _ = times.Check(a, now)
			require.False(t, changed, "nothing has happened since")
			require.False(t, times.Changed(a))
			require.Equal(t, want-1, times.Quiet)
		}
	})
}

// table makes an Area that answers CPUID.
func table(entries ...vcpu.CPUIDEntry) *vcpu.Area {
	a := new(vcpu.Area)
	a.NumCPUID = uint32(copy(a.CPUID[:], entries))
	return a
}

// ask executes CPUID.
func ask(a *vcpu.Area, h *CPUIDHints, leaf, sub uint32, cr4, xcr0 uint64) (out [4]uint32, ok bool) {
	a.GPR[x86.RCX] = uint64(sub) | 0xABCD<<32
	a.GPR[x86.RBX], a.GPR[x86.RDX] = ^uint64(0), ^uint64(0)
	e := CPUID(a, h, leaf, cr4, xcr0)
	if e == nil {
		return out, false
	}
	return [4]uint32{e.EAX, uint32(a.GPR[x86.RBX]), uint32(a.GPR[x86.RCX]), uint32(a.GPR[x86.RDX])}, true
}

func TestCPUID(t *testing.T) {
	a := table(
		vcpu.CPUIDEntry{Leaf: 0, EAX: 1, EBX: 2, ECX: 3, EDX: 4},
		vcpu.CPUIDEntry{Leaf: 1, ECX: x86.CPUID1ECXOSXSAVE | 1},
		vcpu.CPUIDEntry{Leaf: 7, Subleaf: 0, Match: 1, ECX: 8},
		vcpu.CPUIDEntry{Leaf: 7, Subleaf: 1, Match: 1, ECX: x86.CPUID7ECXOSPKE},
		vcpu.CPUIDEntry{Leaf: x86.CPUIDXSAVE, Subleaf: 0, Match: 1, EBX: 9},
		vcpu.CPUIDEntry{Leaf: x86.CPUIDXSAVE, Subleaf: 2, Match: 1, EAX: 256, EBX: 576},
		vcpu.CPUIDEntry{Leaf: x86.CPUIDXSAVE, Subleaf: 9, Match: 1, EAX: 8, EBX: 2688},
		vcpu.CPUIDEntry{Leaf: 0x15, Slow: 1},
	)
	var h CPUIDHints
	for range 2 { // found by search, then by hint
		got, ok := ask(a, &h, 0, 77, 0, 1)
		require.True(t, ok)
		require.Equal(t, [4]uint32{1, 2, 3, 4}, got)
		require.Zero(t, a.GPR[x86.RCX]>>32, "upper halves become zero")

		got, _ = ask(a, &h, 1, 0, 0, 1)
		require.EqualValues(t, 1, got[2])
		got, _ = ask(a, &h, 1, 0, x86.CR4OSXSAVE, 1)
		require.EqualValues(t, x86.CPUID1ECXOSXSAVE|1, got[2])

		got, _ = ask(a, &h, 7, 0, x86.CR4PKE, 1)
		require.EqualValues(t, x86.CPUID7ECXOSPKE|8, got[2])
		got, _ = ask(a, &h, 7, 1, 0, 1)
		require.EqualValues(t, x86.CPUID7ECXOSPKE, got[2], "means something else in another subleaf")

		for xcr0, size := range map[uint64]uint32{3: 576, 7: 832, 1<<9 | 3: 2696, 1 << 62: 576} {
			got, _ = ask(a, &h, x86.CPUIDXSAVE, 0, 0, xcr0)
			require.Equal(t, size, got[1])
		}
		_, ok = ask(a, &h, 0x15, 0, 0, 1)
		require.False(t, ok, "slow")
		_, ok = ask(a, &h, 7, 2, 0, 1)
		require.False(t, ok, "not there")
		require.EqualValues(t, ^uint64(0), a.GPR[x86.RBX], "untouched")
	}
}

// TestCPUIDOfAPIC: the feature is there while the local APIC is enabled, in both of
// its places.
func TestCPUIDOfAPIC(t *testing.T) {
	const others = x86.CPUID1EDXFPU | x86.CPUID1EDXMTRR
	leaves := []uint32{x86.CPUIDVersion, x86.CPUIDExtFeatures}
	a, h := table(), CPUIDHints{}
	for i, leaf := range leaves {
		a.CPUID[i] = vcpu.CPUIDEntry{Leaf: leaf, EDX: others | x86.CPUID1EDXAPIC}
	}
	a.NumCPUID = uint32(len(leaves))
	for _, on := range []uint64{x86.APICBaseEnable, 0, x86.APICBaseEnable} {
		a.APICBase = x86.APICBaseDefault | on
		for _, leaf := range leaves {
			got, ok := ask(a, &h, leaf, 0, 0, 1)
			require.True(t, ok)
			require.Equal(t, on != 0, got[3]&x86.CPUID1EDXAPIC != 0, "leaf %#x", leaf)
			require.EqualValues(t, others, got[3]&^x86.CPUID1EDXAPIC)
		}
	}
}

// TestCPUIDBounds: neither the count nor a hint leads out of the table.
func TestCPUIDBounds(t *testing.T) {
	a := new(vcpu.Area)
	a.NumCPUID = ^uint32(0)
	var h CPUIDHints
	for i := range h {
		h[i] = 255
	}
	_, ok := ask(a, &h, 5, 5, 0, 1)
	require.False(t, ok)
}

func TestMSR(t *testing.T) {
	vm := apictest.New(1, 1e9)
	a := vm.CPU[0]
	a.TSCOffset, a.TSCAdjust = 500, 42
	for msr, want := range map[uint32]uint64{
		x86.MSRTSC: 1500, x86.MSRTSCAdjust: 42, x86.MSRAPICBase: a.APICBase, x86.MSRTSCDeadline: 0,
	} {
		v, r := ReadMSR(a, msr, 1000)
		require.Equal(t, Done, r)
		require.Equal(t, want, v)
	}
	_, r := ReadMSR(a, x86.MSREFER, 1000)
	require.Equal(t, ToGo, r)
	_, r = ReadMSR(a, x86.MSRx2APICBase+vcpu.APICTPR, 1000)
	require.Equal(t, Fault, r, "not in x2APIC mode")
	apic.WriteBase(a, a.APICBase|x86.APICBaseX2APIC, 1000)
	v, r := ReadMSR(a, x86.MSRx2APICBase+vcpu.APICVersion, 1000)
	require.Equal(t, Done, r)
	require.NotZero(t, v)
	_, r = ReadMSR(a, x86.MSRx2APICLast, 1000)
	require.Equal(t, Fault, r, "reserved")
	require.False(t, IsX2APIC(x86.MSRx2APICBase-1))
	require.False(t, IsX2APIC(x86.MSRx2APICLast+1))

	for _, c := range []struct {
		msr  uint32
		v    uint64
		act  apic.Action
		want Result
	}{
		{x86.MSRTSCDeadline, 9000, 0, Done}, // not in deadline mode
		{x86.MSRTSCAdjust, 42, 0, Done},
		{x86.MSRTSCAdjust, 43, 0, ToGo},
		{x86.MSRTSC, 0, 0, ToGo},
	} {
		act, r := WriteMSR(a, c.msr, c.v, 1000)
		require.Equal(t, c.want, r, "%+v", c)
		require.Equal(t, c.act, act, "%+v", c)
	}
	require.Zero(t, a.TimerTSC)
	require.EqualValues(t, 42, a.TSCAdjust)
	apic.Write(a, vcpu.APICLVTTimer, 2<<17|0x40, 1000)
	act, r := WriteMSR(a, x86.MSRTSCDeadline, 9000, 1000)
	require.Equal(t, Done, r)
	require.Equal(t, apic.ActionTimer, act)
	require.EqualValues(t, 8500, a.TimerTSC)
}

func TestWritten(t *testing.T) {
	require.Equal(t, Done, Written(apic.ActionTimer|apic.ActionCheckPending|apic.ActionIPI))
	require.Equal(t, Fault, Written(apic.ActionGP))
	require.Equal(t, DoneEOI, Written(apic.ActionEOI|0x55))
}

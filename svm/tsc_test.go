package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// TestTimerClock: where the host's clock is a timer, a guest has its TSC by it.
func TestTimerClock(t *testing.T) {
	r := newRig(t, 0)
	require.Zero(t, r.c.vmcb.Control.InterceptMisc1&InterceptRDTSC)
	require.NotContains(t, r.b.Caps().HideCPUID, "invtsc")
	r.b.features |= featureTimer
	require.Contains(t, r.b.Caps().HideCPUID, "invtsc")
	r.b.initControl(&r.c.vmcb.Control)
	require.NotZero(t, r.c.vmcb.Control.InterceptMisc1&InterceptRDTSC)
	require.NotZero(t, r.c.vmcb.Control.InterceptMisc2&InterceptRDTSCP)

	r.c.features |= featureTimer
	r.long(0x1000)
	a, s := &r.c.area, &r.c.vmcb.Save
	a.TSCOffset, r.c.tscAux = 1<<40, 7
	for i, code := range []ExitCode{ExitRDTSC, ExitRDTSCP} {
		length := uint8(2 + i)
		s.RIP, a.GPR[x86.RCX], r.c.resumeLen = 0x1000, 1, length
		_, stop := r.left(code, nil)
		require.False(t, stop)
		require.EqualValues(t, 0x1000+uint64(length), s.RIP)
		require.Equal(t, a.GuestTSC(r.c.left), s.RAX|a.GPR[x86.RDX]<<32)
		require.Equal(t, code == ExitRDTSCP, a.GPR[x86.RCX] == 7)
	}

	// What the stub has read of the processor's does not count.
	r.c.now = reg.ReadTSC()
	r.c.entered, r.c.left = 1, 2
	was, from := a.GuestTicks, r.c.now
	r.c.afterExit()
	require.Equal(t, r.c.now-from, a.GuestTicks-was)
	require.Greater(t, r.c.now, from)
}

func TestTSCScaling(t *testing.T) {
	b, err := newBackend(epyc(0))
	require.NoError(t, err)
	require.False(t, b.Caps().TSCScaling)
	require.Zero(t, b.features&featureTSCRatio)
	r := newRig(t, x86.CPUID8000000AEDXTscRateMsr)
	require.True(t, r.b.Caps().TSCScaling)
	require.NotZero(t, r.c.features&featureTSCRatio)
	require.EqualValues(t, 1<<32, r.c.tscRatio(), "the register's value after RESET")
	r.c.area.VMArea().TSCRatio = vcpu.TSCRatio(3e9, 2e9)
	require.EqualValues(t, 3<<31, r.c.tscRatio(), "8 integer bits and 32 fraction bits")
	require.Equal(t, loop.Done, r.c.fastWRMSR(x86.MSRTSCAdjust, 0))
	r.c.left = 1000
	v, res := r.c.fastRDMSR(x86.MSRTSC)
	require.Equal(t, loop.Done, res)
	require.Equal(t, r.c.area.GuestTSC(1000), v)
}

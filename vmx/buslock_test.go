package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus"
	"ringo/x86/vmcs"
)

// TestBusLock: an exit for a bus lock, which comes behind the access, only makes the
// guest leave its CPU.
func TestBusLock(t *testing.T) {
	m := skylakeMSRs()
	m[vmcs.MSRSecondary] |= vmcs.SecondaryBusLockDetection << 32
	b, err := asked(m, Options{})
	require.NoError(t, err)
	require.Zero(t, b.cpu.controls.start().secondary&vmcs.SecondaryBusLockDetection, "not by default")
	names, err := ParseWith("vmm-bus-lock-detection")
	require.NoError(t, err)
	b, err = asked(m, Options{With: names})
	require.NoError(t, err)
	require.NotZero(t, b.cpu.controls.start().secondary&vmcs.SecondaryBusLockDetection)

	r := newRig(t)
	r.long(t, 0x1000)
	r.c.exitReason = exitBusLock | uint32(vmcs.ExitReasonBusLock)
	words := nucleus.VendorOf(1)
	require.False(t, nucleus.PreemptOn(words))
	r.c.lockedBus(cpuRecord(words))
	require.EqualValues(t, vmcs.ExitReasonBusLock, r.c.exitReason)
	require.True(t, nucleus.PreemptOn(words))
	_, stop := r.c.handle()
	require.False(t, stop)
	require.EqualValues(t, 0x1000, r.c.regs[regRIP])
}

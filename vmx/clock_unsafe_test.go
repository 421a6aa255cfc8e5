package vmx

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/x86/vmcs"
)

// timerCount is the register of a timer, at an address that does not change.
var timerCount uint32

// TestClockChanged: a guest that has run with the processor's TSC leaves at RDTSC once the
// host's clock is a timer.
func TestClockChanged(t *testing.T) {
	r := ready(t)
	require.False(t, r.c.takeRequests())
	require.Zero(t, r.c.features&featureTimer)
	reg.UseTimer(reg.Timer{Register: uintptr(unsafe.Pointer(&timerCount)), Mask: 1<<32 - 1, Mul: 1 << 32})
	t.Cleanup(func() { reg.UseTimer(reg.Timer{}) })
	r.c.area.Request.Store(vcpu.RequestFlush)
	require.False(t, r.c.takeRequests())
	require.NotZero(t, r.c.features&featureTimer)
	require.NotZero(t, r.c.wantPrimary&vmcs.PrimaryRDTSCExiting)
}

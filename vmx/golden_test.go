package vmx

import (
	"bytes"
	_ "embed"
	"testing"

	"github.com/stretchr/testify/require"

	hvstate "ringo/hv/state"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Release 0.4 wrote the file, which never changes. It is a snapshot stream with the section "nested" of a
// nestedRig in L2. L1 had launched validVMCS with an intercept of #DF, and a #GP was waiting for delivery in L2.
//
//go:embed testdata/nested-6a4c0055.snapshot
var goldenRunningL2 []byte

func TestInnerGuestOfRelease6a4c0055GoesOn(t *testing.T) {
	stream, err := snapshot.NewReader(bytes.NewReader(goldenRunningL2))
	require.NoError(t, err)
	section, err := stream.Next()
	require.NoError(t, err)
	r := newNestedRig(t)
	r.reset(t)
	require.NoError(t, section.Restore(hvstate.Nested{Vendor: "vmx", VCPU: r.nv}))
	require.True(t, r.nv.InL2())
	require.EqualValues(t, l1VMCS, r.n.currentAt)
	require.EqualValues(t, x86.VectorGP, uint8(r.c.event))

	// With the saved #GP, a second one makes the double fault that L1 intercepts.
	require.NoError(t, r.nv.Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true}))
	r.settle()
	require.False(t, r.nv.InL2())
	require.EqualValues(t, vmcs.EventValid, r.region.ExitEvent&vmcs.EventValid)
	require.EqualValues(t, x86.VectorDF, uint8(r.region.ExitEvent))
	require.EqualValues(t, l1ExitRIP, r.c.regs[regRIP])
}

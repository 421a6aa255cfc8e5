package svm

import (
	"bytes"
	_ "embed"
	"testing"

	"github.com/stretchr/testify/require"

	hvstate "ringo/hv/state"
	"ringo/snapshot"
)

// Release 0.4 wrote the file, which never changes. It is a snapshot stream with the section "nested" of a
// nestedRig in L2. L1 had run VMRUN with a TSC offset of 1000 and INT 0x80 to inject, and a nested page fault had
// interrupted the delivery.
//
//go:embed testdata/nested-6a4c0055.snapshot
var goldenRunningL2 []byte

func TestInnerGuestOfRelease6a4c0055GoesOn(t *testing.T) {
	stream, err := snapshot.NewReader(bytes.NewReader(goldenRunningL2))
	require.NoError(t, err)
	section, err := stream.Next()
	require.NoError(t, err)
	r := newNestedRig(t)
	r.c.vmcb.Save.RIP = l2RIP // the vCPU's own section has the registers of L2
	require.NoError(t, section.Restore(hvstate.Nested{Vendor: "svm", VCPU: r.v}))
	require.True(t, r.v.InL2())
	require.EqualValues(t, 1000, r.c.nested().controls.tscOffset)

	entered := r.entered()
	require.NotNil(t, entered)
	require.EqualValues(t, 0x80|EventTypeSoft|EventV, entered.Control.EventInj)
	require.EqualValues(t, l2RIP+2, entered.Control.NRIP)

	require.True(t, r.exits(ExitVMRUN, 0), "L1 intercepts VMRUN")
	require.EqualValues(t, ExitVMRUN, r.vmcb.Control.ExitCode)
	require.EqualValues(t, l1RIP+3, r.c.vmcb.Save.RIP, "L1 continues behind its VMRUN")
}

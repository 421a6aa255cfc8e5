package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// Each check of VMRUN accepts its last legal value, and refuses the next one (APM volume 2, section 15.5.1).
func TestChecksOfVMRUNAtTheirEdges(t *testing.T) {
	const end = 1 << 40
	for name, c := range map[string]struct {
		set            func(*VMCB, uint64)
		legal, illegal uint64
	}{
		"lowest ASID":  {func(v *VMCB, x uint64) { v.Control.GuestASID = uint32(x) }, 1, 0},
		"highest ASID": {func(v *VMCB, x uint64) { v.Control.GuestASID = uint32(x) }, vcpu.NestedASIDs - 1, vcpu.NestedASIDs},
		"IOPM":         {func(v *VMCB, x uint64) { v.Control.IOPMBasePA = x }, end - 2*pageSize - 1, end - 2*pageSize},
		"MSRPM":        {func(v *VMCB, x uint64) { v.Control.MSRPMBasePA = x }, end - 2*pageSize - 1, end - 2*pageSize},
		"nCR3":         {func(v *VMCB, x uint64) { v.Control.NCR3 = x }, end - pageSize, end},
		"CR3":          {func(v *VMCB, x uint64) { v.Save.CR3 = x }, end - pageSize, end},
		"CR0":          {func(v *VMCB, x uint64) { v.Save.CR0 |= x }, x86.CR0CD | x86.CR0NW, x86.CR0NW},
		"CR4":          {func(v *VMCB, x uint64) { v.Save.CR4 |= x }, x86.CR4MCE, x86.CR4SMEP},
		"DR6":          {func(v *VMCB, x uint64) { v.Save.DR6 = x }, 1<<32 - 1, 1 << 32},
		"DR7":          {func(v *VMCB, x uint64) { v.Save.DR7 = x }, 1 << 31, 1 << 32},
		"G_PAT":        {func(v *VMCB, x uint64) { v.Save.GPAT = x }, 7, 8},
		"exception":    {func(v *VMCB, x uint64) { v.Control.EventInj = EventV | EventTypeExcept | x }, x86.VectorDB, x86.VectorNMI},
	} {
		for value, enters := range map[uint64]bool{c.legal: true, c.illegal: false} {
			r := newNestedRig(t)
			r.vmcb.Control.NestedControl = NPEnable
			c.set(r.vmcb, value)
			r.vmrun()
			require.Equal(t, enters, r.c.inL2, "%s %#x", name, value)
		}
	}
}

func TestCodeOfANestedPageFault(t *testing.T) {
	const fetch = memory.Read | memory.Exec
	for _, c := range []struct {
		l1EFER  uint64
		access  memory.Prot
		walk    bool
		outcome memory.Outcome
		want    uint64
	}{
		{0, memory.Read, false, memory.NotPresent, npfFinal},
		{0, memory.Read | memory.Write, false, memory.Denied, npfFinal | x86.PFPresent | x86.PFWrite},
		{0, memory.Read, false, memory.Reserved, npfFinal | x86.PFPresent | x86.PFReserved},
		{0, memory.Read, true, memory.NotPresent, npfTable | x86.PFWrite},
		{0, fetch, false, memory.NotPresent, npfFinal},
		{x86.EFERNXE, fetch, false, memory.NotPresent, npfFinal | x86.PFFetch},
	} {
		n := nestedState{l1: levelState{efer: c.l1EFER}}
		require.Equal(t, c.want|x86.PFUser, n.faultCode(c.access, c.walk, memory.Translation{Outcome: c.outcome}), "%+v", c)
	}
}

func TestSVMCannotBeDisabledWhileItIsOn(t *testing.T) {
	r := newNestedRig(t)
	require.Equal(t, vcpu.MSRFault, r.v.WriteMSR(x86.MSRVMCR, x86.VMCRSVMDIS))
	require.Equal(t, vcpu.MSRDone, r.v.WriteMSR(x86.MSRVMCR, x86.VMCRLock))
	r.c.setEFER(x86.EFERLME | x86.EFERLMA)
	require.Equal(t, vcpu.MSRDone, r.v.WriteMSR(x86.MSRVMCR, x86.VMCRSVMDIS))
}

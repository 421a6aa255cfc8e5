package vmx

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// shadowMaps reports whether the processor would find L2's page 0.
func (r *nestedRig) shadowMaps() bool {
	e := r.n.l2EPTP()
	for range 4 {
		if e = *(*uint64)(r.arena.Pointer(memory.HPA(e & x86.PTEAddrMask))); e&7 == 0 {
			return false
		}
	}
	return true
}

// A processor that has never used an EPT pointer has cached nothing under it, and needs no INVEPT.
func TestFirstUseOfEPTPointerSeesCurrentTables(t *testing.T) {
	const table, rwx, page = 0xB000, 7, 0x37
	r := newNestedRig(t)
	for at := uint64(0x8000); at < table; at += pageSize {
		*l1Memory[uint64](r.n, at, true) = at + pageSize | rwx
	}
	entries := l1Memory[[2]uint64](r.n, table, true)
	*entries = [2]uint64{0x20000 | page, 0x21000 | page}
	other, _ := r.vm.shadow.Fill(r.region.EPTP, 0, memory.Read, x86.APICBaseDefault)
	require.Equal(t, memory.Translated, other.Outcome, "another vCPU's access")

	entries[0] = 0 // L1 will flush the other vCPU before its next entry
	r.inL2(t)
	if r.n.reason == reasonSync {
		r.nv.serve(&vcpu.Exit{})
	}
	require.Equal(t, memory.Translated, r.nv.memory.Fault(r.region.EPTP, &vcpu.Exit{GPA: pageSize}).Outcome)
	require.False(t, r.shadowMaps(), "L2 reaches a page that L1 has unmapped")
}

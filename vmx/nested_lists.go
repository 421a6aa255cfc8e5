package vmx

// This file is part of the loop in the nucleus. It serves L1's lists of MSRs to load and store (SDM volume 3C, sections
// 27.4, 28.4 and 28.6). The processor never sees them. Each entry is treated as an RDMSR or a WRMSR of the running
// level, which hv serves like any other.

import (
	"sync/atomic"

	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// serveList serves the next entry of a list, or after the last begins the next phase.
func (n *nestedMem) serveList(list int, next phase) (done bool) {
	if n.listIndex < n.v12.ListCount[list] {
		return n.serveEntry(list)
	}
	n.setPhase(next)
	return true
}

// serveEntry serves the entry at listIndex. An entry that faults ends the phase.
func (n *nestedMem) serveEntry(list int) (done bool) {
	store := list == vmcs12.ExitStore
	e := l1Memory[[2]atomic.Uint64](n, n.v12.ListAddress[list]+uint64(n.listIndex)*vmcs12.ListEntrySize, store)
	if e == nil {
		return false
	}
	if n.answer == vcpu.MSRUnknown {
		n.answer = n.tryEntry(e[0].Load(), e[1].Load(), store)
	}
	switch {
	case n.answer == vcpu.MSRUnknown:
		n.reason = reasonListedMSR
		return false
	case n.answer == vcpu.MSRDone:
		if store {
			e[1].Store(n.listed.value)
		}
		n.listIndex++
		n.answer = vcpu.MSRUnknown
	case list == vmcs12.EntryLoad:
		n.failEntry(vmcs.ExitReasonMSRLoading, uint64(n.listIndex)+1)
	default: // a VMX abort, which shuts L1's processor down
		n.loadHostState()
		n.setPhase(phaseL1)
		n.tripleFault = 1
	}
	return true
}

// tryEntry stores an entry in n.listed, and serves it if the loop can. It returns MSRUnknown if Go must serve it.
func (n *nestedMem) tryEntry(number, value uint64, store bool) vcpu.MSRResult {
	msr, r := uint32(number), loop.ToGo
	switch p := n.syscallMSR(msr); {
	case number>>32 != 0, loop.IsX2APIC(msr), !store && (msr == x86.MSRFSBase || msr == x86.MSRGSBase):
		r = loop.Fault
	case store:
		value, r = n.fastRDMSR(msr)
	case p != nil:
		r = n.writeSyscall(msr, p, value)
	}
	n.listed = listEntry{index: msr, value: value}
	switch r {
	case loop.Done:
		return vcpu.MSRDone
	case loop.Fault:
		return vcpu.MSRFault
	}
	return vcpu.MSRUnknown
}

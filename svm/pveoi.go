package svm

// This file is the paravirtual end of interrupt (Linux documentation, "KVM-specific MSRs",
// MSR_KVM_PV_EOI_EN), and Hyper-V's EOI assist, which works alike.
//
// While an EOI would only end an edge-triggered interrupt, the loop sets a flag
// in the guest's memory. The guest clears it instead of writing the EOI register, which saves
// an exit, and the loop ends the interrupt at the next one.
//
// The flag is set only while the guest runs, in a page that stage 2 lets it write. Whoever copies,
// shares or evicts that page takes the right away and flushes, and so waits for the exit that clears
// the flag. No saved state and no copy of the page has it set.

import (
	"ringo/memory"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// pvEOI is a vCPU's way to its flag.
type pvEOI struct {
	// flag is the address of the flag in the direct map, or 0. It was looked up for this value of
	// the MSR, and is good in this generation of stage 2.
	flag            uintptr
	msr, generation uint64

	wanted  uint8 // an interrupt of the APIC may be in service
	offered uint8 // the flag was set for this entry
	vector  uint8 // whose end it stands for
	stale   uint8 // Go shall look the flag up
}

// offerEOI sets the flag if the guest's next EOI needs no exit. It is part of the loop, and comes
// behind useASID, which takes the generation over.
func (c *vcpuMem) offerEOI() {
	p, a := &c.pvEOI, &c.area
	switch vector, silent := apic.NextEOI(a); {
	case vector < 0 || a.EOIFlag()&x86.KVMPVEOIEnable == 0:
		p.wanted = 0
	case !silent:
	case p.flag == 0 || p.msr != a.EOIFlag() || p.generation != c.ack.Load():
		p.wanted, p.stale, c.busy = 0, 1, 1 // one try for each interrupt
	default:
		*byteAt(p.flag), p.offered, p.vector = 1, 1, uint8(vector)
	}
}

// settleEOI ends the interrupt if the guest has cleared the flag, and else clears it. It is part of
// the loop, and comes before anything looks at the APIC.
func (c *vcpuMem) settleEOI() {
	p := &c.pvEOI
	p.offered = 0
	flag := byteAt(p.flag)
	if *flag&1 != 0 {
		*flag = 0
		return
	}
	// The interrupt was edge-triggered when the flag was set, so the I/O APIC waits for nothing.
	apic.End(&c.area, p.vector)
	p.wanted = 0
}

// findEOIFlag looks the flag up for the loop. A guest that uses the flag writes to it, and thereby
// makes its page writable for the next try.
func (v *VCPU) findEOIFlag() {
	stage2 := v.vm.Stage2()
	p := &v.c.pvEOI
	// A change of stage 2 behind this load raises the generation before its flush returns.
	*p = pvEOI{msr: v.c.area.EOIFlag(), generation: v.vm.Area().Stage2Generation.Load()}
	defer stage2.Leave(stage2.Enter())
	at := memory.GPA(p.msr & x86.KVMPVEOIAddress)
	if m, ok := stage2.Lookup(at); ok && m.Prot&memory.Write != 0 {
		p.flag = uintptr(frames().Pointer(m.HPA + memory.HPA(at-m.GPA)))
	}
}

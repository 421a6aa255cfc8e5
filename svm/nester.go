package svm

// This file is the Go side of nested virtualization.

import (
	"fmt"
	"slices"

	"ringo/memory"
	"ringo/memory/npt"
	"ringo/vcpu"
	"ringo/vcpu/nest"
	"ringo/x86"
)

var (
	_ vcpu.NestingVM = (*VM)(nil)
	_ vcpu.Nester    = (*VCPU)(nil)
)

// nestedFeatures returns the features that an inner hypervisor can be offered. Clean bits are only hints, so Ringo
// offers them and ignores them.
func (p *processor) nestedFeatures() []string {
	all := []string{"svm", "npt", "vmcb_clean", "flushbyasid"}
	if p.has(x86.CPUID8000000AEDXNRIPS) {
		all = append(all, "nrip_save")
	}
	if p.has(x86.CPUID8000000AEDXDecodeAssists) {
		all = append(all, "decodeassists")
	}
	return all
}

// virtualVMLOAD reports whether guests may execute VMLOAD and VMSAVE. Zen 4's client processors claim
// that, but reset at random when it is used (Linux, init_amd_zen4).
func (p *processor) virtualVMLOAD() bool {
	client := p.zen() == zen4 && (p.model >= 0x18 && p.model <= 0x1F || p.model >= 0x60 && p.model <= 0x7F)
	return p.has(x86.CPUID8000000AEDXVMSAVEvirt) && !client
}

// EnableNesting implements vcpu.NestingVM.
func (vm *VM) EnableNesting(cfg vcpu.NestedConfig) (_ *memory.Shadow, err error) {
	if vm.foreign {
		return nil, fmt.Errorf("a guest that expects an Intel processor: %w", vcpu.ErrUnsupported)
	}
	for _, name := range cfg.Features {
		if !slices.Contains(vm.backend.cpu.nestedFeatures(), name) {
			return nil, fmt.Errorf("%s: %w", name, vcpu.ErrUnsupported)
		}
	}
	has := func(name string) bool { return slices.Contains(cfg.Features, name) }
	vm.offer = nestedOffer{
		efer: cfg.EFER | x86.EFERSVME, physBits: cfg.PhysAddrBits,
		npt: has("npt"), nrip: has("nrip_save"), decode: has("decodeassists"),
	}
	format := &npt.Guest{PhysAddrBits: cfg.PhysAddrBits, Page1G: cfg.Has("pdpe1gb")}
	vm.shadow, err = nest.NewShadow(vm.Stage2(), vm.Area(), format, cfg.ShadowBytes)
	return vm.shadow, err
}

// initNesting fills the nestedMem of a new vCPU.
func (v *VCPU) initNesting() {
	c, n, cpu := v.c, v.c.nested(), &v.vm.backend.cpu
	c.nesting, n.offer = true, v.vm.offer
	n.l1Root, n.l1MSRPM, n.l2MSRPM = c.vmcb.Control.NCR3, c.vmcb.Control.MSRPMBasePA, uint64(v.pa)+nestedOffset
	v.memory = nest.Memory{Shadow: v.vm.shadow, Cache: &n.cache, Area: &c.area}
	fillMSRPM(n.msrpm[:], cpu.has(x86.CPUID8000000AEDXSpecCtrlVirt), cpu.commands())
	passed := n.passed[:]
	for offset, bits := range n.msrpm[:] {
		n.msrpm[offset] = 0xFF
		if bits != 0xFF && offset < pageSize {
			passed[0].offset, passed[0].bits, passed = uint16(offset), bits, passed[1:]
		}
	}
	passed[0].bits = 0xFF
}

// resolveNested does the work that the loop has left to Go because of nesting. It reports true if e is an exit for the
// owner, and false if the loop may continue.
func (v *VCPU) resolveNested(e *vcpu.Exit) bool {
	c := v.c
	switch c.reason {
	case reasonAgain:
		return false
	case reasonSuspectGP:
		return v.resolveGP(e)
	case reasonPage:
		return !v.memory.Provide(e)
	case reasonSync:
		v.memory.Shadow.Sync()
		c.flushTLB()
		return false
	}
	t := v.memory.Fault(c.nested().key(), e)
	if t.Refused() {
		c.area.Exits[vcpu.KindStage2]++
		c.vmcb.Control.ExitInfo1 = c.nested().faultCode(e.Access(), e.Walk, t)
		c.reflect()
	}
	return t.Outcome == memory.MissingTable || t.Outcome == memory.MissingPage
}

// faultCode returns the EXITINFO1 with which L1 gets a nested page fault (APM volume 2, section 15.25.6).
func (n *nestedState) faultCode(access memory.Prot, walk bool, t memory.Translation) uint64 {
	code := uint64(x86.PFUser | npfFinal)
	if walk {
		code = x86.PFUser | npfTable
	}
	if t.Outcome != memory.NotPresent {
		code |= x86.PFPresent
	}
	if t.Outcome == memory.Reserved {
		code |= x86.PFReserved
	}
	if walk || access&memory.Write != 0 { // the processor treats each access to L2's page tables as a write
		code |= x86.PFWrite
	}
	if !walk && access&memory.Exec != 0 && n.l1.efer&x86.EFERNXE != 0 { // only NX defines that bit (section 8.4.2)
		code |= x86.PFFetch
	}
	return code
}

// InL2 implements vcpu.Nester.
func (v *VCPU) InL2() bool { return v.c.inL2 }

// Translate implements vcpu.Nester.
func (v *VCPU) Translate(gpa memory.GPA, access memory.Prot) memory.Translation {
	if !v.c.shadowed() {
		return memory.Translation{GPA: gpa, Rights: memory.RWX}
	}
	return v.memory.Shadow.Translate(v.c.nested().key(), gpa, access)
}

// ReflectFault implements vcpu.Nester.
func (v *VCPU) ReflectFault(f vcpu.L2Fault) {
	v.c.leaveL2(ExitNPF, v.c.nested().faultCode(f.Access, f.Walk, f.Result), uint64(f.GPA))
}

// ReflectDebug implements vcpu.Nester. AMD-V intercepts #DB only after DR6 and DR7 have changed (section 15.12.2).
func (v *VCPU) ReflectDebug(uint64) bool { return false }

// ReadMSR implements vcpu.Nester. VM_CR is as firmware leaves it: SVM is enabled, and that is locked.
func (v *VCPU) ReadMSR(number uint32) (uint64, vcpu.MSRResult) {
	switch number {
	case x86.MSRVMCR:
		return x86.VMCRLock, vcpu.MSRDone
	case x86.MSRVMHSavePA:
		return v.c.nested().hsave, vcpu.MSRDone
	}
	return 0, vcpu.MSRUnknown
}

// WriteMSR implements vcpu.Nester. VM_CR's other bits concern the debug port, INIT and A20, and stay clear.
// SVMDIS is locked, but setting it under EFER.SVME still faults (section 15.30.1).
func (v *VCPU) WriteMSR(number uint32, value uint64) vcpu.MSRResult {
	switch n := v.c.nested(); {
	case number != x86.MSRVMCR && number != x86.MSRVMHSavePA:
		return vcpu.MSRUnknown
	case number == x86.MSRVMCR && value&x86.VMCRSVMDIS != 0 && v.c.hiddenEFER == 0:
		return vcpu.MSRFault
	case number == x86.MSRVMCR && value < 2*x86.VMCRSVMDIS:
	case number == x86.MSRVMHSavePA && n.offer.isPage(value):
		n.hsave = value
	default:
		return vcpu.MSRFault
	}
	return vcpu.MSRDone
}

// ResetNesting implements vcpu.Nester.
func (v *VCPU) ResetNesting(keepMSRs bool) {
	c, n := v.c, v.c.nested()
	if c.inL2 {
		c.switchLevel(false)
		c.vmcb.Save.GPAT = n.l1.pat
	}
	if !keepMSRs {
		n.hsave = 0
	}
	n.nestedState = nestedState{hsave: n.hsave}
	n.lastASID, n.pageDue = 0, false
	c.setEFER(c.efer() &^ x86.EFERSVME)
	c.flushTLB()
}

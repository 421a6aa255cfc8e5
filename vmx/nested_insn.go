package vmx

// This file is part of the loop in the nucleus. It emulates L1's VMX instructions (SDM volume 3C, chapter 31). Each
// gets all its pages before it changes anything, so that L1 can repeat it after Go has provided a missing page.

import (
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

func isVMXInstruction(reason uint32) bool {
	const all = 2<<vmcs.ExitReasonVMXON - 1<<vmcs.ExitReasonVMCLEAR | 1<<vmcs.ExitReasonINVEPT | 1<<vmcs.ExitReasonINVVPID
	return uint64(all)>>reason&1 != 0
}

// vmxInstruction emulates the instruction of the last exit. VMX operation needs 64-bit mode.
func (n *nestedMem) vmxInstruction() {
	n.area.CountFast(vcpu.KindInsn)
	n.fetch(partCode | partInterrupt)
	switch r := n.basic(); {
	case !n.vmxOn && (r != vmcs.ExitReasonVMXON || n.regs[regCR4Shadow]&x86.CR4VMXE == 0):
		n.raise(x86.VectorUD, false, 0)
	case n.cpl() != 0 || !n.code64() || !vmcs12.ValidCR0(n.regs[regCR0Shadow]):
		n.raise(x86.VectorGP, true, 0)
	case r == vmcs.ExitReasonVMRESUME, r == vmcs.ExitReasonVMLAUNCH:
		n.vmEntry(r == vmcs.ExitReasonVMLAUNCH)
	case r == vmcs.ExitReasonVMXOFF:
		n.exitVMXOFF()
	default:
		n.withOperands(r, operands(vmread(uint64(vmcs.FieldExitInstructionInfo))))
	}
}

func (n *nestedMem) withOperands(r vmcs.ExitReason, o operands) {
	var m [2]uint64
	switch r {
	case vmcs.ExitReasonVMREAD:
		n.exitVMREAD(o)
	case vmcs.ExitReasonVMWRITE:
		n.exitVMWRITE(o)
	case vmcs.ExitReasonVMXON:
		if n.vmxOn {
			n.fail(vmcs.ErrorVMXONInRoot)
		} else if n.access(o, m[:1], false) {
			n.exitVMXON(m[0])
		}
	case vmcs.ExitReasonVMCLEAR:
		if n.access(o, m[:1], false) {
			n.exitVMCLEAR(m[0])
		}
	case vmcs.ExitReasonVMPTRLD:
		if n.access(o, m[:1], false) {
			n.exitVMPTRLD(m[0])
		}
	case vmcs.ExitReasonVMPTRST:
		m[0] = noLink
		if n.hasCurrent {
			m[0] = n.currentAt
		}
		if n.access(o, m[:1], true) {
			n.conclude(succeeded)
		}
	case vmcs.ExitReasonINVEPT:
		if n.access(o, m[:], false) {
			n.exitINVEPT(n.gpr(o.second()), m[0])
		}
	case vmcs.ExitReasonINVVPID:
		if n.access(o, m[:], false) {
			n.exitINVVPID(n.gpr(o.second()), m[0], m[1])
		}
	}
}

// The flags with which an instruction ends (section 31.2 "Conventions").
const (
	succeeded     = 0
	failedInvalid = x86.FlagCF
	failedValid   = x86.FlagZF
)

func (n *nestedMem) conclude(flags uint64) {
	const arithmetic = x86.FlagCF | x86.FlagPF | x86.FlagAF | x86.FlagZF | x86.FlagSF | x86.FlagOF
	n.enterRegister(regRFLAGS, partFlags, n.regs[regRFLAGS]&^arithmetic|flags)
	n.stepOver()
}

// fail ends the instruction with the manual's VMfail: VMfailValid with the error e if there is a current VMCS, and else
// VMfailInvalid.
func (n *nestedMem) fail(e vmcs.InstructionError) {
	if !n.hasCurrent {
		n.conclude(failedInvalid)
	} else if v := n.current(true); v != nil {
		v.InstructionError = uint32(e)
		n.conclude(failedValid)
	}
}

// current returns the current VMCS: the private copy, or L1's page if the VMCS is an enlightened one. It returns nil if
// that page is missing.
func (n *nestedMem) current(write bool) *vmcs12.VMCS {
	if n.enlightened {
		return l1Memory[vmcs12.VMCS](n, n.currentAt, write)
	}
	return &n.v12
}

// releaseCurrent writes the current VMCS to its region, and leaves L1 without one.
func (n *nestedMem) releaseCurrent() (done bool) {
	if n.hasCurrent && !n.enlightened {
		region := l1Memory[vmcs12.VMCS](n, n.currentAt, true)
		if region == nil {
			return false
		}
		n.drainShadow()
		*region = n.v12
	}
	n.hasCurrent = false
	n.enlightened = false
	n.checked = false
	n.controlsDue = true
	return true
}

func (n *nestedMem) exitVMXON(at uint64) {
	if !n.caps.ValidPage(at) {
		n.conclude(failedInvalid)
		return
	}
	switch revision := l1Memory[uint32](n, at, false); {
	case revision == nil:
	case *revision != vmcs12.Revision:
		n.conclude(failedInvalid)
	default:
		n.vmxOn, n.vmxonAt = true, at
		n.conclude(succeeded)
	}
}

func (n *nestedMem) exitVMXOFF() {
	if !n.releaseCurrent() {
		return
	}
	if n.initHeld {
		n.area.Request.Or(vcpu.RequestINIT)
	}
	n.vmxOn, n.initHeld = false, false
	n.conclude(succeeded)
}

func (n *nestedMem) exitVMCLEAR(at uint64) {
	switch {
	case !n.caps.ValidPage(at):
		n.fail(vmcs.ErrorVMCLEARAddress)
	case at == n.vmxonAt:
		n.fail(vmcs.ErrorVMCLEAROfVMXON)
	default:
		if region := l1Memory[vmcs12.VMCS](n, at, true); region != nil && (at != n.currentAt || n.releaseCurrent()) {
			region.Launched = 0
			n.conclude(succeeded)
		}
	}
}

func (n *nestedMem) exitVMPTRLD(at uint64) {
	switch {
	case !n.caps.ValidPage(at):
		n.fail(vmcs.ErrorVMPTRLDAddress)
	case at == n.vmxonAt:
		n.fail(vmcs.ErrorVMPTRLDOfVMXON)
	case n.hasCurrent && !n.enlightened && at == n.currentAt:
		n.conclude(succeeded)
	default:
		switch region := l1Memory[vmcs12.VMCS](n, at, false); {
		case region == nil:
		case region.Revision != vmcs12.Revision:
			n.fail(vmcs.ErrorRevision)
		case n.releaseCurrent():
			n.v12, n.currentAt, n.hasCurrent = *region, at, true
			n.conclude(succeeded)
		}
	}
}

func (n *nestedMem) exitVMREAD(o operands) {
	place, ok := vmcs12.Find(n.gpr(o.second()))
	if !ok || !n.hasCurrent {
		n.fail(vmcs.ErrorUnsupportedField)
		return
	}
	v := n.current(false)
	if v == nil {
		return
	}
	value := v.Read(place)
	switch {
	case o&operandRegister == 0:
		if !n.access(o, []uint64{value}, true) {
			return
		}
	case o.first() == x86.RSP:
		n.enterRegister(regRSP, partSP, value)
	default:
		n.area.GPR[o.first()] = value
	}
	n.conclude(succeeded)
}

func (n *nestedMem) exitVMWRITE(o operands) {
	var value [1]uint64
	if o&operandRegister != 0 {
		value[0] = n.gpr(o.first())
	} else if n.hasCurrent && !n.access(o, value[:], false) {
		return
	}
	field := n.gpr(o.second())
	switch place, ok := vmcs12.Find(field); {
	case !ok || !n.hasCurrent:
		n.fail(vmcs.ErrorUnsupportedField)
	case vmcs12.ReadOnly(field):
		n.fail(vmcs.ErrorReadOnlyField)
	default:
		n.checked = false
		if n.isShadowed(field) {
			n.drainShadow()
		}
		if v := n.current(true); v != nil {
			v.Write(place, value[0])
			n.conclude(succeeded)
		}
	}
}

// exitINVEPT emulates INVEPT. It completes the instruction before Go synchronizes the shadows. If L1 had to repeat it
// until no table is stale, other vCPUs' writes could starve it.
func (n *nestedMem) exitINVEPT(how, eptp uint64) {
	if how != inveptAll && (how != inveptSingle || !n.caps.ValidEPTP(eptp)) {
		n.fail(vmcs.ErrorInvalidation)
		return
	}
	n.l2TLB, n.lastEPTP = l2TLB{vpid: n.l2TLB.vpid}, 0
	n.conclude(succeeded)
	if n.area.VMArea().Shadow.Stale.Load() != 0 {
		n.reason = reasonSync
	}
}

func (n *nestedMem) exitINVVPID(how, vpid, address uint64) {
	if how > invvpidNonGlobal || vpid>>16 != 0 || how != invvpidAll && vpid == 0 ||
		how == invvpidAddress && !vmcs12.Canonical(address, n.caps.CR4) {
		n.fail(vmcs.ErrorInvalidation)
		return
	}
	if how == invvpidAll || uint16(vpid) == n.l2TLB.vpid {
		n.l2TLB.vpid = 0
	}
	n.conclude(succeeded)
}

package vmx

import (
	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Exit qualification of an I/O instruction (SDM volume 3C, table "Exit
// Qualification for I/O Instructions").
const (
	ioSizeMask  = 7 // the size in bytes less 1
	ioTypeIN    = 1 << 3
	ioString    = 1 << 4
	ioREP       = 1 << 5
	ioPortShift = 16
)

// Exit qualification of an EPT violation (table "Exit Qualification for EPT
// Violations").
const (
	eptRead         = 1 << 0
	eptWrite        = 1 << 1
	eptFetch        = 1 << 2
	eptRightsShift  = 3 // the same three for what the entries allow
	eptLinearValid  = 1 << 7
	eptFinal        = 1 << 8  // in the access itself, not in the guest's page walk
	eptNMIUnblocked = 1 << 12 // IRET had ended the blocking of NMIs
)

// Exit qualification of an APIC access (table "Exit Qualification for
// APIC-Access VM Exits from Linear Accesses and Guest-Physical Accesses").
const (
	accessOffset    = 0xFFF
	accessTypeShift = 12
	accessTypeMask  = 0xF
	accessRead      = 0
	accessWrite     = 1
	accessFetch     = 2
	accessEvent     = 3  // linear, of the delivery of an event
	accessWalkEvent = 10 // guest-physical, the same
	accessWalk      = 15 // guest-physical, of an instruction
)

// Exit qualification of a control-register access (table "Exit Qualification
// for Control-Register Accesses").
const (
	crNumberMask = 0xF
	crTypeShift  = 4
	crTypeMask   = 3
	crTypeFrom   = 1 // MOV from CR; 0 is MOV to CR, 2 CLTS, 3 LMSW
	crRegShift   = 8
	crRegMask    = 0xF
)

// kindTable has the kinds of the reasons in the manual's order. A reason that
// is not listed is one that no control asks for, or that stops the VM:
// KindNone here, KindUnknown from kindOf.
var kindTable = [vmcs.NumExitReasons]vcpu.Kind{
	vmcs.ExitReasonExceptionNMI:      vcpu.KindException,
	vmcs.ExitReasonExternalInterrupt: vcpu.KindExtInt,
	vmcs.ExitReasonTripleFault:       vcpu.KindShutdown,
	vmcs.ExitReasonINIT:              vcpu.KindExtInt,
	vmcs.ExitReasonInterruptWindow:   vcpu.KindIntrWindow,
	vmcs.ExitReasonNMIWindow:         vcpu.KindNMIWindow,
	vmcs.ExitReasonTaskSwitch:        vcpu.KindInsn,
	vmcs.ExitReasonCPUID:             vcpu.KindCPUID,
	vmcs.ExitReasonGETSEC:            vcpu.KindInsn,
	vmcs.ExitReasonHLT:               vcpu.KindHLT,
	vmcs.ExitReasonINVD:              vcpu.KindInsn,
	vmcs.ExitReasonINVLPG:            vcpu.KindInsn,
	vmcs.ExitReasonRDPMC:             vcpu.KindInsn,
	vmcs.ExitReasonRDTSC:             vcpu.KindInsn,
	vmcs.ExitReasonRSM:               vcpu.KindInsn,
	vmcs.ExitReasonVMCALL:            vcpu.KindHypercall,
	vmcs.ExitReasonVMCLEAR:           vcpu.KindInsn,
	vmcs.ExitReasonVMLAUNCH:          vcpu.KindInsn,
	vmcs.ExitReasonVMPTRLD:           vcpu.KindInsn,
	vmcs.ExitReasonVMPTRST:           vcpu.KindInsn,
	vmcs.ExitReasonVMREAD:            vcpu.KindInsn,
	vmcs.ExitReasonVMRESUME:          vcpu.KindInsn,
	vmcs.ExitReasonVMWRITE:           vcpu.KindInsn,
	vmcs.ExitReasonVMXOFF:            vcpu.KindInsn,
	vmcs.ExitReasonVMXON:             vcpu.KindInsn,
	vmcs.ExitReasonCR:                vcpu.KindCR,
	vmcs.ExitReasonIO:                vcpu.KindPIO,
	vmcs.ExitReasonRDMSR:             vcpu.KindRDMSR,
	vmcs.ExitReasonWRMSR:             vcpu.KindWRMSR,
	vmcs.ExitReasonMWAIT:             vcpu.KindInsn,
	vmcs.ExitReasonMONITOR:           vcpu.KindInsn,
	vmcs.ExitReasonPAUSE:             vcpu.KindPAUSE,
	vmcs.ExitReasonAPICAccess:        vcpu.KindStage2,
	vmcs.ExitReasonGDTRIDTR:          vcpu.KindInsn,
	vmcs.ExitReasonLDTRTR:            vcpu.KindInsn,
	vmcs.ExitReasonEPTViolation:      vcpu.KindStage2,
	vmcs.ExitReasonINVEPT:            vcpu.KindInsn,
	vmcs.ExitReasonRDTSCP:            vcpu.KindInsn,
	vmcs.ExitReasonINVVPID:           vcpu.KindInsn,
	vmcs.ExitReasonWBINVD:            vcpu.KindInsn,
	vmcs.ExitReasonXSETBV:            vcpu.KindXSETBV,
	vmcs.ExitReasonRDRAND:            vcpu.KindInsn,
	vmcs.ExitReasonINVPCID:           vcpu.KindInsn,
	vmcs.ExitReasonVMFUNC:            vcpu.KindInsn,
	vmcs.ExitReasonENCLS:             vcpu.KindInsn,
	vmcs.ExitReasonRDSEED:            vcpu.KindInsn,
	vmcs.ExitReasonXSAVES:            vcpu.KindInsn,
	vmcs.ExitReasonXRSTORS:           vcpu.KindInsn,
	vmcs.ExitReasonPCONFIG:           vcpu.KindInsn,
	vmcs.ExitReasonUMWAIT:            vcpu.KindInsn,
	vmcs.ExitReasonTPAUSE:            vcpu.KindInsn,
	vmcs.ExitReasonLOADIWKEY:         vcpu.KindInsn,
	vmcs.ExitReasonENCLV:             vcpu.KindInsn,
	vmcs.ExitReasonSEAMCALL:          vcpu.KindInsn,
	vmcs.ExitReasonTDCALL:            vcpu.KindInsn,
	vmcs.ExitReasonRDMSRLIST:         vcpu.KindInsn,
	vmcs.ExitReasonWRMSRLIST:         vcpu.KindInsn,
	vmcs.ExitReasonURDMSR:            vcpu.KindInsn,
	vmcs.ExitReasonUWRMSR:            vcpu.KindInsn,
	vmcs.ExitReasonRDMSRImmediate:    vcpu.KindInsn,
	vmcs.ExitReasonWRMSRNSImmediate:  vcpu.KindInsn,
}

// kindOf is the vendor-neutral kind of an exit reason field.
func kindOf(reason uint32) vcpu.Kind {
	r := vmcs.ExitReason(reason)
	switch {
	case reason&vmcs.EntryFailure != 0:
		return vcpu.KindInvalid
	case int(r) < len(kindTable) && kindTable[r] != vcpu.KindNone:
		return kindTable[r]
	}
	return vcpu.KindUnknown
}

// reasonKinds are the kinds of the reasons beside reasonExit.
var reasonKinds = [...]vcpu.Kind{
	reasonFailed:     vcpu.KindInvalid,
	reasonKick:       vcpu.KindKick,
	reasonDeadline:   vcpu.KindDeadline,
	reasonINIT:       vcpu.KindINIT,
	reasonSIPI:       vcpu.KindSIPI,
	reasonIntrWindow: vcpu.KindIntrWindow,
	reasonEOI:        vcpu.KindEOI,
	reasonShutdown:   vcpu.KindShutdown,
}

// fill describes the exit that the loop left to Go. Every EPT violation is
// KindStage2, with the access; only the owner of the slots knows which
// addresses are RAM, so this backend never says KindMMIO.
func fill(c *vcpuMem, e *vcpu.Exit) {
	*e = vcpu.Exit{}
	if c.reason != reasonExit {
		e.Kind, e.Data = reasonKinds[c.reason], c.reasonData
		e.Raw[1] = uint64(c.exit.instructionError)
		return
	}
	x := &c.exit
	if e.Kind = kindOf(c.exitReason); e.Kind == vcpu.KindPIO {
		*x = exitInfo{qualification: x.qualification} // noteOut has left this
	}
	e.Raw = [4]uint64{uint64(c.exitReason), x.qualification, x.gpa, uint64(x.vectoring)}
	switch e.Kind {
	case vcpu.KindPIO:
		fillPIO(c, e)
	case vcpu.KindRDMSR:
		e.MSR = uint32(c.area.GPR[x86.RCX])
	case vcpu.KindWRMSR:
		e.MSR, e.Write, e.Data = uint32(c.area.GPR[x86.RCX]), true, c.area.EDXEAX()
	case vcpu.KindXSETBV:
		e.MSR, e.Write, e.Data = uint32(c.area.GPR[x86.RCX]), true, c.area.EDXEAX()
	case vcpu.KindStage2:
		e.GPA = memory.GPA(x.gpa)
		if c.basic() == vmcs.ExitReasonAPICAccess {
			fillAPICAccess(c, e)
		} else {
			fillEPT(c, e)
		}
	case vcpu.KindCR:
		fillCR(c, e)
	case vcpu.KindInsn:
		if c.basic() == vmcs.ExitReasonTaskSwitch {
			e.Data, e.Task = x.qualification&0xFFFF, taskCauses[x.qualification>>30&3]
		}
	case vcpu.KindException:
		e.Vector = eventVector(x.interruption)
		e.HasError, e.ErrorCode = x.interruption&vmcs.EventErrorCode != 0, x.errCode
		e.Fault = memory.GVA(x.qualification)
	}
}

// taskCauses decodes the source in a task switch's exit qualification: CALL, IRET, JMP, or a gate in the IDT.
var taskCauses = [4]vcpu.TaskCause{vcpu.TaskCall, vcpu.TaskReturn, vcpu.TaskJump, vcpu.TaskCall}

func fillPIO(c *vcpuMem, e *vcpu.Exit) {
	q := c.exit.qualification
	e.Write = q&ioTypeIN == 0
	e.String = q&ioString != 0
	e.Rep = q&ioREP != 0
	e.Size = uint8(q&ioSizeMask) + 1
	e.Port = uint16(q >> ioPortShift)
	if e.Write && !e.String {
		e.Data = c.area.GPR[x86.RAX] & (1<<(8*e.Size) - 1)
	}
}

// fillEPT says what was tried. With accessed and dirty flags the processor
// calls its own walks of the guest's tables writes.
func fillEPT(c *vcpuMem, e *vcpu.Exit) {
	q := c.exit.qualification
	e.Write = q&eptWrite != 0
	e.Fetch = q&eptFetch != 0
	e.Walk = q&(eptLinearValid|eptFinal) == eptLinearValid
}

// fillAPICAccess says the same of an access to the APIC-access page.
func fillAPICAccess(c *vcpuMem, e *vcpu.Exit) {
	switch c.exit.qualification >> accessTypeShift & accessTypeMask {
	case accessWrite:
		e.Write = true
	case accessFetch:
		e.Fetch = true
	case accessWalkEvent, accessWalk:
		e.Walk = true
	}
}

// fillCR describes a move; CLTS and LMSW are emulated from their bytes, as
// every access of CR0, CR3 and CR4 is.
func fillCR(c *vcpuMem, e *vcpu.Exit) {
	q := c.exit.qualification
	e.CR = uint8(q & crNumberMask)
	e.Write = q>>crTypeShift&crTypeMask != crTypeFrom
	e.Reg = uint8(q >> crRegShift & crRegMask)
}

// ExitName implements vcpu.VCPU. An exit that no VM exit made has no reason.
func (v *VCPU) ExitName(e *vcpu.Exit) string {
	switch {
	case e.Kind == vcpu.KindInvalid && e.Raw[0] == 0:
		return vmcs.InstructionError(e.Raw[1]).String()
	case e.Raw[0] == 0 && e.Kind != vcpu.KindException:
		return ""
	}
	return vmcs.ExitReason(e.Raw[0]).String()
}

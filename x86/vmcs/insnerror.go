package vmcs

import "fmt"

// InstructionError is a VM-instruction error number (SDM volume 3C, section
// 31.4 "VM Instruction Error Numbers").
type InstructionError uint32

// instructionErrors are the manual's descriptions by number.
var instructionErrors = [...]string{
	0:  "VMPTRLD refused the VMCS, or VMfailInvalid",
	1:  "VMCALL executed in VMX root operation",
	2:  "VMCLEAR with invalid physical address",
	3:  "VMCLEAR with VMXON pointer",
	4:  "VMLAUNCH with non-clear VMCS",
	5:  "VMRESUME with non-launched VMCS",
	6:  "VMRESUME after VMXOFF",
	7:  "VM entry with invalid control field(s)",
	8:  "VM entry with invalid host-state field(s)",
	9:  "VMPTRLD with invalid physical address",
	10: "VMPTRLD with VMXON pointer",
	11: "VMPTRLD with incorrect VMCS revision identifier",
	12: "VMREAD/VMWRITE from/to unsupported VMCS component",
	13: "VMWRITE to read-only VMCS component",
	15: "VMXON executed in VMX root operation",
	16: "VM entry with invalid executive-VMCS pointer",
	17: "VM entry with non-launched executive VMCS",
	18: "VM entry with executive-VMCS pointer not VMXON pointer",
	19: "VMCALL with non-clear VMCS",
	20: "VMCALL with invalid VM-exit control fields",
	22: "VMCALL with incorrect MSEG revision identifier",
	23: "VMXOFF under dual-monitor treatment of SMIs and SMM",
	24: "VMCALL with invalid SMM-monitor features",
	25: "VM entry with invalid VM-execution control fields in executive VMCS",
	26: "VM entry with events blocked by MOV SS",
	28: "Invalid operand to INVEPT/INVVPID",
}

// String is the number and the manual's description.
func (e InstructionError) String() string {
	if int(e) < len(instructionErrors) && instructionErrors[e] != "" {
		return fmt.Sprintf("VM-instruction error %d, %s", uint32(e), instructionErrors[e])
	}
	return fmt.Sprintf("VM-instruction error %d", uint32(e))
}

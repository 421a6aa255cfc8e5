package vmcs

import "fmt"

// InstructionError is a VM-instruction error number (SDM volume 3C, section
// 31.4 "VM Instruction Error Numbers").
type InstructionError uint32

// The errors outside SMM.
const (
	ErrorVMCLEARAddress   InstructionError = 2  // Linux: VMXERR_VMCLEAR_INVALID_ADDRESS
	ErrorVMCLEAROfVMXON   InstructionError = 3  // Linux: VMXERR_VMCLEAR_VMXON_POINTER
	ErrorNotClear         InstructionError = 4  // Linux: VMXERR_VMLAUNCH_NONCLEAR_VMCS
	ErrorNotLaunched      InstructionError = 5  // Linux: VMXERR_VMRESUME_NONLAUNCHED_VMCS
	ErrorControls         InstructionError = 7  // Linux: VMXERR_ENTRY_INVALID_CONTROL_FIELD
	ErrorHostState        InstructionError = 8  // Linux: VMXERR_ENTRY_INVALID_HOST_STATE_FIELD
	ErrorVMPTRLDAddress   InstructionError = 9  // Linux: VMXERR_VMPTRLD_INVALID_ADDRESS
	ErrorVMPTRLDOfVMXON   InstructionError = 10 // Linux: VMXERR_VMPTRLD_VMXON_POINTER
	ErrorRevision         InstructionError = 11 // Linux: VMXERR_VMPTRLD_INCORRECT_VMCS_REVISION_ID
	ErrorUnsupportedField InstructionError = 12 // Linux: VMXERR_UNSUPPORTED_VMCS_COMPONENT
	ErrorReadOnlyField    InstructionError = 13 // Linux: VMXERR_VMWRITE_READ_ONLY_VMCS_COMPONENT
	ErrorVMXONInRoot      InstructionError = 15 // Linux: VMXERR_VMXON_IN_VMX_ROOT_OPERATION
	ErrorMovSS            InstructionError = 26 // Linux: VMXERR_ENTRY_EVENTS_BLOCKED_BY_MOV_SS
	ErrorInvalidation     InstructionError = 28 // Linux: VMXERR_INVALID_OPERAND_TO_INVEPT_INVVPID
)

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

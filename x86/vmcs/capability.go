package vmcs

// VMX capability MSRs (SDM volume 3D, appendix A "VMX Capability Reporting
// Facility").
const (
	MSRBasic        = 0x480 // Linux: MSR_IA32_VMX_BASIC
	MSRPinBased     = 0x481 // Linux: MSR_IA32_VMX_PINBASED_CTLS
	MSRPrimary      = 0x482 // Linux: MSR_IA32_VMX_PROCBASED_CTLS
	MSRExit         = 0x483 // Linux: MSR_IA32_VMX_EXIT_CTLS
	MSREntry        = 0x484 // Linux: MSR_IA32_VMX_ENTRY_CTLS
	MSRMisc         = 0x485 // Linux: MSR_IA32_VMX_MISC
	MSRCR0Fixed0    = 0x486 // Linux: MSR_IA32_VMX_CR0_FIXED0
	MSRCR0Fixed1    = 0x487 // Linux: MSR_IA32_VMX_CR0_FIXED1
	MSRCR4Fixed0    = 0x488 // Linux: MSR_IA32_VMX_CR4_FIXED0
	MSRCR4Fixed1    = 0x489 // Linux: MSR_IA32_VMX_CR4_FIXED1
	MSREnumeration  = 0x48A // Linux: MSR_IA32_VMX_VMCS_ENUM
	MSRSecondary    = 0x48B // Linux: MSR_IA32_VMX_PROCBASED_CTLS2
	MSREPTVPID      = 0x48C // Linux: MSR_IA32_VMX_EPT_VPID_CAP
	MSRTruePinBased = 0x48D // Linux: MSR_IA32_VMX_TRUE_PINBASED_CTLS
	MSRTruePrimary  = 0x48E // Linux: MSR_IA32_VMX_TRUE_PROCBASED_CTLS
	MSRTrueExit     = 0x48F // Linux: MSR_IA32_VMX_TRUE_EXIT_CTLS
	MSRTrueEntry    = 0x490 // Linux: MSR_IA32_VMX_TRUE_ENTRY_CTLS
)

// Fields of IA32_VMX_BASIC (section A.1).
const (
	BasicRevision   = 0x7FFF_FFFF
	BasicSizeShift  = 32
	BasicSizeMask   = 0x1FFF
	BasicWriteBack  = 6 << 50
	BasicStringInfo = 1 << 54 // INS and OUTS have instruction information; Linux: VMX_BASIC_INOUT
	BasicTrue       = 1 << 55 // the TRUE_ registers exist; Linux: VMX_BASIC_TRUE_CTLS
)

// RevisionShadow, added to the revision identifier, marks a shadow VMCS.
const RevisionShadow = 1 << 31

// Bits of IA32_VMX_MISC (section A.6).
const (
	MiscStoresLMA      = 1 << 5  // Linux: VMX_MISC_SAVE_EFER_LMA
	MiscActivityHLT    = 1 << 6  // Linux: VMX_MISC_ACTIVITY_HLT
	MiscWritesAnyField = 1 << 29 // Linux: VMX_MISC_VMWRITE_SHADOW_RO_FIELDS
)

// Bits of IA32_VMX_EPT_VPID_CAP (SDM volume 3D, section A.10 "VPID and EPT
// Capabilities").
const (
	CapEPTWalk4      = 1 << 6
	CapEPTWriteBack  = 1 << 14
	CapEPT2M         = 1 << 16
	CapEPT1G         = 1 << 17
	CapINVEPT        = 1 << 20
	CapEPTAccessed   = 1 << 21
	CapINVEPTSingle  = 1 << 25
	CapINVEPTAll     = 1 << 26
	CapINVVPID       = 1 << 32
	CapVPIDAddress   = 1 << 40
	CapVPIDSingle    = 1 << 41
	CapVPIDAll       = 1 << 42
	CapVPIDNonGlobal = 1 << 43
)

package vmcs

// Bits of the pin-based VM-execution controls (SDM volume 3C, section 25.6.1).
const (
	PinExternalInterruptExiting = 1 << 0 // Linux: PIN_BASED_EXT_INTR_MASK
	PinNMIExiting               = 1 << 3
	PinVirtualNMIs              = 1 << 5
	PinPreemptionTimer          = 1 << 6 // Linux: PIN_BASED_VMX_PREEMPTION_TIMER
	PinPostedInterrupts         = 1 << 7 // Linux: PIN_BASED_POSTED_INTR
)

// Bits of the primary processor-based VM-execution controls (section 25.6.2).
const (
	PrimaryInterruptWindowExiting = 1 << 2 // Linux: CPU_BASED_INTR_WINDOW_EXITING
	PrimaryUseTSCOffsetting       = 1 << 3
	PrimaryHLTExiting             = 1 << 7
	PrimaryINVLPGExiting          = 1 << 9
	PrimaryMWAITExiting           = 1 << 10
	PrimaryRDPMCExiting           = 1 << 11
	PrimaryRDTSCExiting           = 1 << 12
	PrimaryCR3LoadExiting         = 1 << 15
	PrimaryCR3StoreExiting        = 1 << 16
	PrimaryTertiary               = 1 << 17 // Linux: CPU_BASED_ACTIVATE_TERTIARY_CONTROLS
	PrimaryCR8LoadExiting         = 1 << 19
	PrimaryCR8StoreExiting        = 1 << 20
	PrimaryUseTPRShadow           = 1 << 21 // Linux: CPU_BASED_TPR_SHADOW
	PrimaryNMIWindowExiting       = 1 << 22
	PrimaryMOVDRExiting           = 1 << 23
	PrimaryUnconditionalIO        = 1 << 24 // Linux: CPU_BASED_UNCOND_IO_EXITING
	PrimaryUseIOBitmaps           = 1 << 25
	PrimaryMonitorTrapFlag        = 1 << 27
	PrimaryUseMSRBitmaps          = 1 << 28
	PrimaryMONITORExiting         = 1 << 29
	PrimaryPAUSEExiting           = 1 << 30
	PrimarySecondaryControls      = 1 << 31 // Linux: CPU_BASED_ACTIVATE_SECONDARY_CONTROLS
)

// Bits of the secondary processor-based VM-execution controls.
const (
	SecondaryVirtualizeAPIC    = 1 << 0 // Linux: SECONDARY_EXEC_VIRTUALIZE_APIC_ACCESSES
	SecondaryEPT               = 1 << 1
	SecondaryDescriptorTable   = 1 << 2 // Linux: SECONDARY_EXEC_DESC
	SecondaryRDTSCP            = 1 << 3
	SecondaryVirtualizeX2APIC  = 1 << 4 // Linux: SECONDARY_EXEC_VIRTUALIZE_X2APIC_MODE
	SecondaryVPID              = 1 << 5
	SecondaryWBINVDExiting     = 1 << 6
	SecondaryUnrestrictedGuest = 1 << 7
	SecondaryAPICRegister      = 1 << 8 // Linux: SECONDARY_EXEC_APIC_REGISTER_VIRT
	SecondaryVirtualInterrupt  = 1 << 9 // Linux: SECONDARY_EXEC_VIRTUAL_INTR_DELIVERY
	SecondaryPAUSELoopExiting  = 1 << 10
	SecondaryRDRANDExiting     = 1 << 11
	SecondaryINVPCID           = 1 << 12
	SecondaryVMFUNC            = 1 << 13
	SecondaryVMCSShadowing     = 1 << 14 // Linux: SECONDARY_EXEC_SHADOW_VMCS
	SecondaryENCLSExiting      = 1 << 15
	SecondaryRDSEEDExiting     = 1 << 16
	SecondaryPML               = 1 << 17
	SecondaryEPTViolationVE    = 1 << 18
	SecondaryConcealPT         = 1 << 19 // Linux: SECONDARY_EXEC_PT_CONCEAL_VMX
	SecondaryXSAVES            = 1 << 20
	SecondaryTSCScaling        = 1 << 25
	SecondaryUserWait          = 1 << 26 // Linux: SECONDARY_EXEC_ENABLE_USR_WAIT_PAUSE
	SecondaryBusLockDetection  = 1 << 30
)

// Bits of the VM-exit controls (section 25.7.1).
const (
	ExitSaveDebugControls       = 1 << 2
	ExitHostAddressSpace        = 1 << 9  // Linux: VM_EXIT_HOST_ADDR_SPACE_SIZE
	ExitLoadPerfGlobalCtrl      = 1 << 12 // Linux: VM_EXIT_LOAD_IA32_PERF_GLOBAL_CTRL
	ExitAcknowledgeInterrupt    = 1 << 15 // Linux: VM_EXIT_ACK_INTR_ON_EXIT
	ExitSavePAT                 = 1 << 18 // Linux: VM_EXIT_SAVE_IA32_PAT
	ExitLoadPAT                 = 1 << 19 // Linux: VM_EXIT_LOAD_IA32_PAT
	ExitSaveEFER                = 1 << 20 // Linux: VM_EXIT_SAVE_IA32_EFER
	ExitLoadEFER                = 1 << 21 // Linux: VM_EXIT_LOAD_IA32_EFER
	ExitSavePreemptionTimer     = 1 << 22 // Linux: VM_EXIT_SAVE_VMX_PREEMPTION_TIMER
	ExitClearBNDCFGS            = 1 << 23
	ExitConcealPT               = 1 << 24 // Linux: VM_EXIT_PT_CONCEAL_PIP
	ExitSecondaryVMExitControls = 1 << 31 // Linux: none
)

// Bits of the VM-entry controls (section 25.8.1).
const (
	EntryLoadDebugControls  = 1 << 2
	EntryIA32eGuest         = 1 << 9 // Linux: VM_ENTRY_IA32E_MODE
	EntrySMM                = 1 << 10
	EntryLoadPerfGlobalCtrl = 1 << 13 // Linux: VM_ENTRY_LOAD_IA32_PERF_GLOBAL_CTRL
	EntryLoadPAT            = 1 << 14 // Linux: VM_ENTRY_LOAD_IA32_PAT
	EntryLoadEFER           = 1 << 15 // Linux: VM_ENTRY_LOAD_IA32_EFER
	EntryLoadBNDCFGS        = 1 << 16
)

// Bits of the EPT pointer (section 25.6.11).
const (
	EPTPWriteBack = 6      // Linux: VMX_EPTP_MT_WB
	EPTPWalk4     = 3 << 3 // Linux: VMX_EPTP_PWL_4
	EPTPAccessed  = 1 << 6 // accessed and dirty flags; Linux: VMX_EPTP_AD_ENABLE_BIT
)

// Fields of the interruption information of an entry or exit, and of the
// IDT-vectoring information (sections 25.8.3, 25.9.2 and 25.9.3).
const (
	EventVectorMask    = 0xFF    // Linux: INTR_INFO_VECTOR_MASK
	EventTypeMask      = 7 << 8  // Linux: INTR_INFO_INTR_TYPE_MASK
	EventTypeExternal  = 0 << 8  // Linux: INTR_TYPE_EXT_INTR
	EventTypeNMI       = 2 << 8  // Linux: INTR_TYPE_NMI_INTR
	EventTypeException = 3 << 8  // by hardware; Linux: INTR_TYPE_HARD_EXCEPTION
	EventTypeSoftInt   = 4 << 8  // Linux: INTR_TYPE_SOFT_INTR
	EventTypePrivSoft  = 5 << 8  // INT1; Linux: INTR_TYPE_PRIV_SW_EXCEPTION
	EventTypeSoftExc   = 6 << 8  // INT3, INTO; Linux: INTR_TYPE_SOFT_EXCEPTION
	EventTypeOther     = 7 << 8  // a pending monitor trap; Linux: INTR_TYPE_OTHER_EVENT
	EventErrorCode     = 1 << 11 // Linux: INTR_INFO_DELIVER_CODE_MASK
	EventUnblockedNMI  = 1 << 12 // of an exit: IRET had ended the blocking; Linux: INTR_INFO_UNBLOCK_NMI
	EventValid         = 1 << 31 // Linux: INTR_INFO_VALID_MASK
)

// Bits of the guest's interruptibility state (section 25.4.2).
const (
	BlockingSTI   = 1 << 0 // Linux: GUEST_INTR_STATE_STI
	BlockingMovSS = 1 << 1 // Linux: GUEST_INTR_STATE_MOV_SS
	BlockingSMI   = 1 << 2 // Linux: GUEST_INTR_STATE_SMI
	BlockingNMI   = 1 << 3 // Linux: GUEST_INTR_STATE_NMI
)

// Activity states (section 25.4.2).
const (
	ActivityActive = 0 // Linux: GUEST_ACTIVITY_ACTIVE
	ActivityHLT    = 1 // Linux: GUEST_ACTIVITY_HLT
)

// WithErrorCode has a bit for each vector with which VM entry demands an error code: #DF, #TS to #PF, and #AC.
const WithErrorCode = 1<<8 | 0x1F<<10 | 1<<17 // Linux: none

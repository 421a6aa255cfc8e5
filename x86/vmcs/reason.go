package vmcs

import "strconv"

// ExitReason is the basic exit reason of a VM exit, bits 15:0 of the field
// (SDM volume 3D, appendix C "VMX Basic Exit Reasons").
type ExitReason uint16

// Basic exit reasons in the manual's order.
const (
	ExitReasonExceptionNMI         ExitReason = 0
	ExitReasonExternalInterrupt    ExitReason = 1
	ExitReasonTripleFault          ExitReason = 2
	ExitReasonINIT                 ExitReason = 3 // Linux: EXIT_REASON_INIT_SIGNAL
	ExitReasonSIPI                 ExitReason = 4 // Linux: EXIT_REASON_SIPI_SIGNAL
	ExitReasonIOSMI                ExitReason = 5 // Linux: none
	ExitReasonOtherSMI             ExitReason = 6 // Linux: none
	ExitReasonInterruptWindow      ExitReason = 7
	ExitReasonNMIWindow            ExitReason = 8
	ExitReasonTaskSwitch           ExitReason = 9
	ExitReasonCPUID                ExitReason = 10
	ExitReasonGETSEC               ExitReason = 11 // Linux: none
	ExitReasonHLT                  ExitReason = 12
	ExitReasonINVD                 ExitReason = 13
	ExitReasonINVLPG               ExitReason = 14
	ExitReasonRDPMC                ExitReason = 15
	ExitReasonRDTSC                ExitReason = 16
	ExitReasonRSM                  ExitReason = 17 // Linux: none
	ExitReasonVMCALL               ExitReason = 18
	ExitReasonVMCLEAR              ExitReason = 19
	ExitReasonVMLAUNCH             ExitReason = 20
	ExitReasonVMPTRLD              ExitReason = 21
	ExitReasonVMPTRST              ExitReason = 22
	ExitReasonVMREAD               ExitReason = 23
	ExitReasonVMRESUME             ExitReason = 24
	ExitReasonVMWRITE              ExitReason = 25
	ExitReasonVMXOFF               ExitReason = 26 // Linux: EXIT_REASON_VMOFF
	ExitReasonVMXON                ExitReason = 27 // Linux: EXIT_REASON_VMON
	ExitReasonCR                   ExitReason = 28 // Linux: EXIT_REASON_CR_ACCESS
	ExitReasonMOVDR                ExitReason = 29 // Linux: EXIT_REASON_DR_ACCESS
	ExitReasonIO                   ExitReason = 30 // Linux: EXIT_REASON_IO_INSTRUCTION
	ExitReasonRDMSR                ExitReason = 31 // Linux: EXIT_REASON_MSR_READ
	ExitReasonWRMSR                ExitReason = 32 // Linux: EXIT_REASON_MSR_WRITE
	ExitReasonInvalidGuestState    ExitReason = 33 // Linux: EXIT_REASON_INVALID_STATE
	ExitReasonMSRLoading           ExitReason = 34 // Linux: EXIT_REASON_MSR_LOAD_FAIL
	ExitReasonMWAIT                ExitReason = 36 // Linux: EXIT_REASON_MWAIT_INSTRUCTION
	ExitReasonMonitorTrapFlag      ExitReason = 37
	ExitReasonMONITOR              ExitReason = 39 // Linux: EXIT_REASON_MONITOR_INSTRUCTION
	ExitReasonPAUSE                ExitReason = 40 // Linux: EXIT_REASON_PAUSE_INSTRUCTION
	ExitReasonMachineCheckEntry    ExitReason = 41 // Linux: EXIT_REASON_MCE_DURING_VMENTRY
	ExitReasonTPRBelowThreshold    ExitReason = 43
	ExitReasonAPICAccess           ExitReason = 44
	ExitReasonVirtualizedEOI       ExitReason = 45 // Linux: EXIT_REASON_EOI_INDUCED
	ExitReasonGDTRIDTR             ExitReason = 46
	ExitReasonLDTRTR               ExitReason = 47
	ExitReasonEPTViolation         ExitReason = 48
	ExitReasonEPTMisconfiguration  ExitReason = 49 // Linux: EXIT_REASON_EPT_MISCONFIG
	ExitReasonINVEPT               ExitReason = 50
	ExitReasonRDTSCP               ExitReason = 51
	ExitReasonPreemptionTimer      ExitReason = 52
	ExitReasonINVVPID              ExitReason = 53
	ExitReasonWBINVD               ExitReason = 54
	ExitReasonXSETBV               ExitReason = 55
	ExitReasonAPICWrite            ExitReason = 56
	ExitReasonRDRAND               ExitReason = 57
	ExitReasonINVPCID              ExitReason = 58
	ExitReasonVMFUNC               ExitReason = 59
	ExitReasonENCLS                ExitReason = 60
	ExitReasonRDSEED               ExitReason = 61
	ExitReasonPageModificationFull ExitReason = 62 // Linux: EXIT_REASON_PML_FULL
	ExitReasonXSAVES               ExitReason = 63
	ExitReasonXRSTORS              ExitReason = 64
	ExitReasonPCONFIG              ExitReason = 65 // Linux: none
	ExitReasonSPPEvent             ExitReason = 66 // Linux: none
	ExitReasonUMWAIT               ExitReason = 67
	ExitReasonTPAUSE               ExitReason = 68
	ExitReasonLOADIWKEY            ExitReason = 69 // Linux: none
	ExitReasonENCLV                ExitReason = 70 // Linux: none
	ExitReasonENQCMDPasid          ExitReason = 72 // Linux: none
	ExitReasonENQCMDSPasid         ExitReason = 73 // Linux: none
	ExitReasonBusLock              ExitReason = 74
	ExitReasonInstructionTimeout   ExitReason = 75 // Linux: EXIT_REASON_NOTIFY
	ExitReasonSEAMCALL             ExitReason = 76 // Linux: none
	ExitReasonTDCALL               ExitReason = 77 // Linux: none
	ExitReasonRDMSRLIST            ExitReason = 78 // Linux: none
	ExitReasonWRMSRLIST            ExitReason = 79 // Linux: none
	ExitReasonURDMSR               ExitReason = 80 // Linux: none
	ExitReasonUWRMSR               ExitReason = 81 // Linux: none
	ExitReasonRDMSRImmediate       ExitReason = 84 // Linux: none
	ExitReasonWRMSRNSImmediate     ExitReason = 85 // Linux: none
)

// EntryFailure is bit 31 of the exit reason: the VM entry failed.
const EntryFailure = 1 << 31 // Linux: VMX_EXIT_REASONS_FAILED_VMENTRY

// reasonNames are the manual's names by number.
var reasonNames = [...]string{
	ExitReasonExceptionNMI:         "Exception or non-maskable interrupt (NMI)",
	ExitReasonExternalInterrupt:    "External interrupt",
	ExitReasonTripleFault:          "Triple fault",
	ExitReasonINIT:                 "INIT signal",
	ExitReasonSIPI:                 "Start-up IPI (SIPI)",
	ExitReasonIOSMI:                "I/O system-management interrupt (SMI)",
	ExitReasonOtherSMI:             "Other SMI",
	ExitReasonInterruptWindow:      "Interrupt window",
	ExitReasonNMIWindow:            "NMI window",
	ExitReasonTaskSwitch:           "Task switch",
	ExitReasonCPUID:                "CPUID",
	ExitReasonGETSEC:               "GETSEC",
	ExitReasonHLT:                  "HLT",
	ExitReasonINVD:                 "INVD",
	ExitReasonINVLPG:               "INVLPG",
	ExitReasonRDPMC:                "RDPMC",
	ExitReasonRDTSC:                "RDTSC",
	ExitReasonRSM:                  "RSM",
	ExitReasonVMCALL:               "VMCALL",
	ExitReasonVMCLEAR:              "VMCLEAR",
	ExitReasonVMLAUNCH:             "VMLAUNCH",
	ExitReasonVMPTRLD:              "VMPTRLD",
	ExitReasonVMPTRST:              "VMPTRST",
	ExitReasonVMREAD:               "VMREAD",
	ExitReasonVMRESUME:             "VMRESUME",
	ExitReasonVMWRITE:              "VMWRITE",
	ExitReasonVMXOFF:               "VMXOFF",
	ExitReasonVMXON:                "VMXON",
	ExitReasonCR:                   "Control-register accesses",
	ExitReasonMOVDR:                "MOV DR",
	ExitReasonIO:                   "I/O instruction",
	ExitReasonRDMSR:                "RDMSR",
	ExitReasonWRMSR:                "WRMSR",
	ExitReasonInvalidGuestState:    "VM-entry failure due to invalid guest state",
	ExitReasonMSRLoading:           "VM-entry failure due to MSR loading",
	ExitReasonMWAIT:                "MWAIT",
	ExitReasonMonitorTrapFlag:      "Monitor trap flag",
	ExitReasonMONITOR:              "MONITOR",
	ExitReasonPAUSE:                "PAUSE",
	ExitReasonMachineCheckEntry:    "VM-entry failure due to machine-check event",
	ExitReasonTPRBelowThreshold:    "TPR below threshold",
	ExitReasonAPICAccess:           "APIC access",
	ExitReasonVirtualizedEOI:       "Virtualized EOI",
	ExitReasonGDTRIDTR:             "Access to GDTR or IDTR",
	ExitReasonLDTRTR:               "Access to LDTR or TR",
	ExitReasonEPTViolation:         "EPT violation",
	ExitReasonEPTMisconfiguration:  "EPT misconfiguration",
	ExitReasonINVEPT:               "INVEPT",
	ExitReasonRDTSCP:               "RDTSCP",
	ExitReasonPreemptionTimer:      "VMX-preemption timer expired",
	ExitReasonINVVPID:              "INVVPID",
	ExitReasonWBINVD:               "WBINVD or WBNOINVD",
	ExitReasonXSETBV:               "XSETBV",
	ExitReasonAPICWrite:            "APIC write",
	ExitReasonRDRAND:               "RDRAND",
	ExitReasonINVPCID:              "INVPCID",
	ExitReasonVMFUNC:               "VMFUNC",
	ExitReasonENCLS:                "ENCLS",
	ExitReasonRDSEED:               "RDSEED",
	ExitReasonPageModificationFull: "Page-modification log full",
	ExitReasonXSAVES:               "XSAVES",
	ExitReasonXRSTORS:              "XRSTORS",
	ExitReasonPCONFIG:              "PCONFIG",
	ExitReasonSPPEvent:             "SPP-related event",
	ExitReasonUMWAIT:               "UMWAIT",
	ExitReasonTPAUSE:               "TPAUSE",
	ExitReasonLOADIWKEY:            "LOADIWKEY",
	ExitReasonENCLV:                "ENCLV",
	ExitReasonENQCMDPasid:          "ENQCMD PASID translation failure",
	ExitReasonENQCMDSPasid:         "ENQCMDS PASID translation failure",
	ExitReasonBusLock:              "Bus lock",
	ExitReasonInstructionTimeout:   "Instruction timeout",
	ExitReasonSEAMCALL:             "SEAMCALL",
	ExitReasonTDCALL:               "TDCALL",
	ExitReasonRDMSRLIST:            "RDMSRLIST",
	ExitReasonWRMSRLIST:            "WRMSRLIST",
	ExitReasonURDMSR:               "URDMSR",
	ExitReasonUWRMSR:               "UWRMSR",
	ExitReasonRDMSRImmediate:       "RDMSR (immediate)",
	ExitReasonWRMSRNSImmediate:     "WRMSRNS (immediate)",
}

// String is the manual's name of the reason.
func (r ExitReason) String() string {
	if int(r) < len(reasonNames) && reasonNames[r] != "" {
		return reasonNames[r]
	}
	return "basic exit reason " + strconv.Itoa(int(r))
}

// NumExitReasons is one more than the highest known reason.
const NumExitReasons = len(reasonNames)

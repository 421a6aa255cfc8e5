package vmcs12

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// The controls of the feature "vmx". A VM keeps its capability MSRs across releases, so a new control
// needs a new Feature.
const (
	basePin     = vmcs.PinExternalInterruptExiting | vmcs.PinNMIExiting | vmcs.PinVirtualNMIs | vmcs.PinPreemptionTimer
	basePrimary = vmcs.PrimaryInterruptWindowExiting | vmcs.PrimaryUseTSCOffsetting | vmcs.PrimaryHLTExiting |
		vmcs.PrimaryINVLPGExiting | vmcs.PrimaryMWAITExiting | vmcs.PrimaryRDPMCExiting | vmcs.PrimaryRDTSCExiting |
		cr3Exiting | vmcs.PrimaryCR8LoadExiting | vmcs.PrimaryCR8StoreExiting | vmcs.PrimaryUseTPRShadow |
		vmcs.PrimaryNMIWindowExiting | vmcs.PrimaryMOVDRExiting | vmcs.PrimaryUnconditionalIO | vmcs.PrimaryUseIOBitmaps |
		vmcs.PrimaryUseMSRBitmaps | vmcs.PrimaryMONITORExiting | vmcs.PrimaryPAUSEExiting | vmcs.PrimarySecondaryControls
	baseSecondary = vmcs.SecondaryEPT | vmcs.SecondaryVPID | vmcs.SecondaryUnrestrictedGuest
	baseExit      = vmcs.ExitSaveDebugControls | vmcs.ExitHostAddressSpace | vmcs.ExitAcknowledgeInterrupt |
		vmcs.ExitSavePAT | vmcs.ExitLoadPAT | vmcs.ExitSaveEFER | vmcs.ExitLoadEFER | vmcs.ExitSavePreemptionTimer
	baseEntry   = vmcs.EntryLoadDebugControls | vmcs.EntryIA32eGuest | vmcs.EntryLoadPAT | vmcs.EntryLoadEFER
	baseEPTVPID = vmcs.CapEPTWalk4 | vmcs.CapEPTWriteBack | vmcs.CapEPT2M | vmcs.CapEPT1G |
		vmcs.CapINVEPT | vmcs.CapINVEPTSingle | vmcs.CapINVEPTAll |
		vmcs.CapINVVPID | vmcs.CapVPIDAddress | vmcs.CapVPIDSingle | vmcs.CapVPIDAll | vmcs.CapVPIDNonGlobal

	cr3Exiting = vmcs.PrimaryCR3LoadExiting | vmcs.PrimaryCR3StoreExiting
)

// Reserved controls that must be 1 (SDM volume 3D, sections A.3 to A.5).
const (
	fixedPin     = 0x16
	fixedPrimary = 0x0400_6172
	fixedExit    = 0x3_6DFB
	fixedEntry   = 0x11FB
)

const (
	// fixedCR0 must be set in VMX operation.
	fixedCR0 = x86.CR0PE | x86.CR0NE | x86.CR0PG
	// TimerShift says that the preemption timer counts every 32nd tick of L1's TSC.
	TimerShift = 5
)

// Feature is a capability that L1 can have only if the host has the same bits.
type Feature struct {
	Name               string
	Primary, Secondary uint32
	EPT                uint64
	cpuid              string // what L1's CPUID must show too
}

// Features are the optional names of vcpu.Caps.Nested.
var Features = [...]Feature{
	{Name: "vmx_ept_ad", EPT: vmcs.CapEPTAccessed},
	{Name: "vmx_mtf", Primary: vmcs.PrimaryMonitorTrapFlag},
	{Name: "vmx_desc_exit", Secondary: vmcs.SecondaryDescriptorTable},
	{Name: "vmx_wbinvd_exit", Secondary: vmcs.SecondaryWBINVDExiting},
	{Name: "vmx_rdtscp", Secondary: vmcs.SecondaryRDTSCP, cpuid: "rdtscp"},
	{Name: "vmx_invpcid", Secondary: vmcs.SecondaryINVPCID, cpuid: "invpcid"},
	{Name: "vmx_rdrand_exit", Secondary: vmcs.SecondaryRDRANDExiting, cpuid: "rdrand"},
	{Name: "vmx_rdseed_exit", Secondary: vmcs.SecondaryRDSEEDExiting, cpuid: "rdseed"},
}

// Caps is L1's processor. It holds no pointer.
type Caps struct {
	pin, primary, secondary, exit uint32 // controls that L1 may choose
	eptVPID                       uint64
	efer                          uint64

	CR4          uint64 // bits that L1 and L2 may set
	PhysAddrBits uint8
	Page1G       bool
	Enlightened  bool
}

// NewCaps describes the processor of a VM; cr4 is vcpu.VMArea.CR4.
func NewCaps(cfg vcpu.NestedConfig, cr4 uint64) Caps {
	c := Caps{
		pin: basePin, primary: basePrimary, secondary: baseSecondary, exit: baseExit, eptVPID: baseEPTVPID,
		efer: cfg.EFER, CR4: cr4, PhysAddrBits: cfg.PhysAddrBits, Page1G: cfg.Has("pdpe1gb"), Enlightened: cfg.Enlightened,
	}
	for _, f := range Features {
		if slices.Contains(cfg.Features, f.Name) && (f.cpuid == "" || cfg.Has(f.cpuid)) {
			c.primary |= f.Primary
			c.secondary |= f.Secondary
			c.eptVPID |= f.EPT
		}
	}
	if cfg.Enlightened { // that VMCS has no field for the timer
		c.pin &^= vmcs.PinPreemptionTimer
		c.exit &^= vmcs.ExitSavePreemptionTimer
	}
	return c
}

// MSR returns a capability MSR.
func (c *Caps) MSR(number uint32) (v uint64, ok bool) {
	switch number {
	case vmcs.MSRBasic:
		v = Revision | x86.PageSize4K<<vmcs.BasicSizeShift | vmcs.BasicWriteBack | vmcs.BasicStringInfo | vmcs.BasicTrue
	case vmcs.MSRPinBased, vmcs.MSRTruePinBased:
		v = settings(fixedPin, c.pin)
	case vmcs.MSRPrimary:
		v = settings(fixedPrimary|cr3Exiting, c.primary)
	case vmcs.MSRTruePrimary:
		v = settings(fixedPrimary, c.primary)
	case vmcs.MSRSecondary:
		v = settings(0, c.secondary)
	case vmcs.MSRExit:
		v = settings(fixedExit|vmcs.ExitSaveDebugControls, c.exit)
	case vmcs.MSRTrueExit:
		v = settings(fixedExit, c.exit)
	case vmcs.MSREntry:
		v = settings(fixedEntry|vmcs.EntryLoadDebugControls, baseEntry)
	case vmcs.MSRTrueEntry:
		v = settings(fixedEntry, baseEntry)
	case vmcs.MSRMisc:
		v = TimerShift | vmcs.MiscStoresLMA | vmcs.MiscActivityHLT
	case vmcs.MSRCR0Fixed0:
		v = fixedCR0
	case vmcs.MSRCR0Fixed1:
		v = 1<<32 - 1
	case vmcs.MSRCR4Fixed0:
		v = x86.CR4VMXE
	case vmcs.MSRCR4Fixed1:
		v = c.CR4
	case vmcs.MSREnumeration:
		v = uint64(vmcs.FieldPreemptionTimer & indexMask)
	case vmcs.MSREPTVPID:
		v = c.eptVPID
	default:
		return 0, false
	}
	return v, true
}

// settings is the capability MSR of a control field.
func settings(fixed, optional uint32) uint64 { return uint64(fixed|optional)<<32 | uint64(fixed) }

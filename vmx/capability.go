package vmx

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/x86/vmcs"
)

// ErrNoControl says that the processor lacks a VMX feature that Ringo needs.
var ErrNoControl = errors.New("the processor's VT-x lacks a feature that Ringo needs")

// control is one bit of a control field that this backend wants.
type control struct {
	name   string
	bit    uint32
	needed bool
}

// controlField is a control field with what is wanted of it. Bits that are
// not listed take the value that the processor demands, and 0 where it leaves
// the choice.
type controlField struct {
	name      string
	msr, true uint32 // capability MSR and its TRUE_ form, 0 for none
	controls  []control
}

// Controls in the manual's order. What is switched while a vCPU lives is
// listed too, so that its absence is found at the start.
var (
	pinField = controlField{"pin-based VM-execution control", vmcs.MSRPinBased, vmcs.MSRTruePinBased, []control{
		{"external-interrupt exiting", vmcs.PinExternalInterruptExiting, true},
		{"NMI exiting", vmcs.PinNMIExiting, true},
		{"virtual NMIs", vmcs.PinVirtualNMIs, true},
		{"activate VMX-preemption timer", vmcs.PinPreemptionTimer, false},
		{"process posted interrupts", vmcs.PinPostedInterrupts, false},
	}}
	primaryField = controlField{"primary processor-based VM-execution control", vmcs.MSRPrimary, vmcs.MSRTruePrimary, []control{
		{"interrupt-window exiting", vmcs.PrimaryInterruptWindowExiting, true},
		{"use TSC offsetting", vmcs.PrimaryUseTSCOffsetting, true},
		{"HLT exiting", vmcs.PrimaryHLTExiting, true},
		{"MWAIT exiting", vmcs.PrimaryMWAITExiting, true},
		{"RDPMC exiting", vmcs.PrimaryRDPMCExiting, true},
		{"use TPR shadow", vmcs.PrimaryUseTPRShadow, true},
		{"NMI-window exiting", vmcs.PrimaryNMIWindowExiting, true},
		{"MOV-DR exiting", vmcs.PrimaryMOVDRExiting, true},
		{"unconditional I/O exiting", vmcs.PrimaryUnconditionalIO, true},
		{"monitor trap flag", vmcs.PrimaryMonitorTrapFlag, false},
		{"use MSR bitmaps", vmcs.PrimaryUseMSRBitmaps, true},
		{"MONITOR exiting", vmcs.PrimaryMONITORExiting, true},
		{"activate secondary controls", vmcs.PrimarySecondaryControls, true},
	}}
	secondaryField = controlField{"secondary processor-based VM-execution control", vmcs.MSRSecondary, 0, []control{
		{"virtualize APIC accesses", vmcs.SecondaryVirtualizeAPIC, false},
		{"enable EPT", vmcs.SecondaryEPT, true},
		{"descriptor-table exiting", vmcs.SecondaryDescriptorTable, false},
		{"enable RDTSCP", vmcs.SecondaryRDTSCP, false},
		{"virtualize x2APIC mode", vmcs.SecondaryVirtualizeX2APIC, false},
		{"enable VPID", vmcs.SecondaryVPID, false},
		{"WBINVD exiting", vmcs.SecondaryWBINVDExiting, false},
		{"unrestricted guest", vmcs.SecondaryUnrestrictedGuest, true},
		{"APIC-register virtualization", vmcs.SecondaryAPICRegister, false},
		{"virtual-interrupt delivery", vmcs.SecondaryVirtualInterrupt, false},
		{"PAUSE-loop exiting", vmcs.SecondaryPAUSELoopExiting, false},
		{"RDRAND exiting", vmcs.SecondaryRDRANDExiting, false},
		{"enable INVPCID", vmcs.SecondaryINVPCID, false},
		{"VMCS shadowing", vmcs.SecondaryVMCSShadowing, false},
		{"RDSEED exiting", vmcs.SecondaryRDSEEDExiting, false},
		{"enable PML", vmcs.SecondaryPML, false},
		{"use TSC scaling", vmcs.SecondaryTSCScaling, false},
		{"VMM bus-lock detection", vmcs.SecondaryBusLockDetection, false},
	}}
	exitField = controlField{"VM-exit control", vmcs.MSRExit, vmcs.MSRTrueExit, []control{
		{"save debug controls", vmcs.ExitSaveDebugControls, true},
		{"host address-space size", vmcs.ExitHostAddressSpace, true},
		{"acknowledge interrupt on exit", vmcs.ExitAcknowledgeInterrupt, false},
		{"save IA32_PAT", vmcs.ExitSavePAT, true},
		{"load IA32_PAT", vmcs.ExitLoadPAT, true},
		{"load IA32_EFER", vmcs.ExitLoadEFER, true},
	}}
	entryField = controlField{"VM-entry control", vmcs.MSREntry, vmcs.MSRTrueEntry, []control{
		{"load debug controls", vmcs.EntryLoadDebugControls, true},
		{"IA-32e mode guest", vmcs.EntryIA32eGuest, true},
		{"load IA32_PAT", vmcs.EntryLoadPAT, true},
		{"load IA32_EFER", vmcs.EntryLoadEFER, true},
	}}
)

// Controls that are set only while they are wanted.
const (
	dynamicPin       = vmcs.PinPreemptionTimer | vmcs.PinPostedInterrupts
	dynamicPrimary   = vmcs.PrimaryInterruptWindowExiting | vmcs.PrimaryNMIWindowExiting | vmcs.PrimaryMonitorTrapFlag
	dynamicSecondary = vmcs.SecondaryPML | vmcs.SecondaryTSCScaling | virtualX2APIC | virtualXAPIC |
		vmcs.SecondaryDescriptorTable | vmcs.SecondaryRDRANDExiting | vmcs.SecondaryVMCSShadowing | vmcs.SecondaryRDSEEDExiting
	dynamicEntry = vmcs.EntryIA32eGuest
)

// build makes the value of a control field from the allowed 0-settings (bits
// that must be 1) in the low half of the capability MSR and the allowed
// 1-settings in the high half (section A.2 "Reserved Controls and Default
// Settings"). without names controls that count as absent.
func (f *controlField) build(capability uint64, without []string) (uint32, error) {
	must, may := uint32(capability), uint32(capability>>32)
	value := must
	var missing []string
	for _, c := range f.controls {
		switch {
		case may&c.bit != 0 && !slices.Contains(without, c.name):
			value |= c.bit
		case c.needed:
			missing = append(missing, fmt.Sprintf("%q (bit mask %#x)", c.name, c.bit))
		}
	}
	if missing != nil {
		return 0, fmt.Errorf("%s %s is not allowed by capability MSR value %#x: %w",
			f.name, strings.Join(missing, ", "), capability, ErrNoControl)
	}
	return value, nil
}

// controls are the values of the control fields.
type controls struct {
	pin, primary, secondary, exit, entry uint32
}

// msrFunc executes RDMSR.
type msrFunc func(msr uint32) uint64

// start is what a vCPU begins with.
func (c controls) start() controls {
	c.pin &^= dynamicPin
	c.primary &^= dynamicPrimary
	c.secondary &^= dynamicSecondary
	c.entry &^= dynamicEntry
	return c
}

// buildControls asks the capability MSRs.
func buildControls(rdmsr msrFunc, without []string) (controls, error) {
	var c controls
	hasTrue := rdmsr(vmcs.MSRBasic)&vmcs.BasicTrue != 0
	for _, x := range []struct {
		field *controlField
		value *uint32
	}{
		{&pinField, &c.pin}, {&primaryField, &c.primary}, {&secondaryField, &c.secondary},
		{&exitField, &c.exit}, {&entryField, &c.entry},
	} {
		msr := x.field.msr
		if hasTrue && x.field.true != 0 {
			msr = x.field.true
		}
		v, err := x.field.build(rdmsr(msr), without)
		if err != nil {
			return c, err
		}
		*x.value = v
	}
	return c, nil
}

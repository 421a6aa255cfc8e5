package vmx

import (
	"fmt"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Bits of vcpuHead.features: what the loop in the nucleus needs to know.
const (
	featureRDTSCP = 1 << iota
	featureINVEPTSingle
	featureINVVPIDSingle
	featureINVVPIDAll
	featureIBPB   // a barrier is due when the CPU changes vCPUs
	featureClosed // bochs_closed.go
	featureVirtualX2APIC
	featureAPICPage     // the processor serves the xAPIC page
	featureVirtualXAPIC // and delivers what is requested there
	featurePosted
	featureIBRS    // the host's SPEC_CTRL restricts indirect branches
	featureHistory // and its branches do not go by what a guest has taken
	featureSmallCode
	featureTimer // the host's clock is not the TSC: clock.go

	featuresAPIC = featureVirtualX2APIC | featureAPICPage
)

// cpuidFunc executes CPUID.
type cpuidFunc func(leaf, sub uint32) (eax, ebx, ecx, edx uint32)

// processor is what this backend wants to know of the processor.
type processor struct {
	physBits uint8
	// linearBits is the width of linear addresses.
	linearBits uint8
	mxcsr      uint32
	vulnerabilities

	basic     uint64
	misc      uint64
	eptVPID   uint64
	cr0Fixed0 uint64
	cr0Fixed1 uint64
	cr4Fixed0 uint64
	cr4Fixed1 uint64
	controls  controls // with those that are set only while they are wanted
}

// hasVMX reports whether CPUID names VMX.
func hasVMX(cpuid cpuidFunc) bool {
	_, _, c, _ := cpuid(x86.CPUIDVersion, 0)
	return c&x86.CPUID1ECXVMX != 0
}

// readProcessor asks CPUID and the capability MSRs.
func readProcessor(cpuid cpuidFunc, rdmsr msrFunc, without []string) (processor, error) {
	p := processor{physBits: 36, linearBits: x86.LinearBits4, mxcsr: x86.MXCSRValid} // FXSAVE knows more of MXCSR
	if !hasVMX(cpuid) {
		return p, fmt.Errorf("CPUID 01H ECX bit 5 is clear: %w", ErrNoVMX)
	}
	p.vulnerabilities = readVulnerabilities(cpuid, rdmsr)
	if max, _, _, _ := cpuid(x86.CPUIDExtVendor, 0); max >= x86.CPUIDAddressSizes {
		a, _, _, _ := cpuid(x86.CPUIDAddressSizes, 0)
		p.physBits = uint8(a)
		if uint8(a>>8) >= x86.LinearBits5 {
			p.linearBits = x86.LinearBits5
		}
	}
	p.basic = rdmsr(vmcs.MSRBasic)
	p.cr0Fixed0, p.cr0Fixed1 = rdmsr(vmcs.MSRCR0Fixed0), rdmsr(vmcs.MSRCR0Fixed1)
	p.cr4Fixed0, p.cr4Fixed1 = rdmsr(vmcs.MSRCR4Fixed0), rdmsr(vmcs.MSRCR4Fixed1)
	var err error
	if p.controls, err = p.readControls(rdmsr, without); err != nil {
		return p, err
	}
	p.misc = rdmsr(vmcs.MSRMisc)
	p.eptVPID, err = buildEPT(rdmsr(vmcs.MSREPTVPID), without)
	if p.model == avoton {
		p.eptVPID &^= vmcs.CapEPTAccessed
	}
	return p, err
}

// readControls asks first whether the MSR of the secondary controls exists.
func (p *processor) readControls(rdmsr msrFunc, without []string) (controls, error) {
	primary := rdmsr(vmcs.MSRPrimary) >> 32
	if primary&vmcs.PrimarySecondaryControls == 0 {
		_, err := primaryField.build(primary<<32, without)
		return controls{}, err
	}
	return buildControls(rdmsr, without)
}

// revision is the identifier that VMXON and VMCS regions begin with.
func (p *processor) revision() uint32 { return uint32(p.basic & vmcs.BasicRevision) }

func (p *processor) secondary(bits uint32) bool { return p.controls.secondary&bits == bits }

// logsPages reports whether there is page-modification logging, which needs dirty
// flags.
func (p *processor) logsPages() bool {
	return p.secondary(vmcs.SecondaryPML) && p.eptVPID&vmcs.CapEPTAccessed != 0
}

// maxPage is the largest page of the extended page tables.
func (p *processor) maxPage() memory.PageSize {
	switch {
	case p.eptVPID&vmcs.CapEPT1G != 0:
		return memory.Page1G
	case p.eptVPID&vmcs.CapEPT2M != 0:
		return memory.Page2M
	}
	return memory.Page4K
}

// caps tells the rest of the hypervisor.
func (p *processor) caps() vcpu.Caps {
	c := vcpu.Caps{
		NextRIP: true, VMCALL: true, ASIDs: 1, PhysAddrBits: p.physBits, MaxPage: p.maxPage(), MXCSR: p.mxcsr, HideCPUID: p.hidden(),
	}
	c.ArchCapabilities = p.guestArch()
	c.Nested = p.nested()
	c.VirtualAPIC = p.secondary(virtualX2APIC)
	c.TSCScaling = p.secondary(vmcs.SecondaryTSCScaling)
	for _, f := range [...]struct {
		have bool
		name string
	}{
		{true, "EPT"},
		{true, "unrestricted guest"},
		{p.eptVPID&vmcs.CapEPTAccessed != 0, "EPT accessed and dirty flags"},
		{p.secondary(vmcs.SecondaryVPID), "VPID"},
		{p.secondary(vmcs.SecondaryPAUSELoopExiting), "PAUSE-loop exiting"},
		{p.logsPages(), "page-modification logging"},
		{c.TSCScaling, "TSC scaling"},
		{p.secondary(apicPage), "APIC-register virtualization"},
		{c.VirtualAPIC, "virtual-interrupt delivery"},
		{p.controls.pin&vmcs.PinPostedInterrupts != 0, "posted interrupts"},
		{p.specCtrlBits()&x86.SpecCtrlSTIBP != 0, "SpecCtrl"},
	} {
		if f.have {
			c.Features = append(c.Features, f.name)
		}
	}
	if p.secondary(vmcs.SecondaryVPID) {
		c.ASIDs = 1 << 16
	}
	return c
}

// features is the same for the loop.
func (p *processor) features() uint32 {
	var f uint32
	if p.secondary(virtualX2APIC) {
		f |= featureVirtualX2APIC
	}
	if p.secondary(apicPage) {
		f |= featureAPICPage
	}
	if p.controls.pin&vmcs.PinPostedInterrupts != 0 {
		f |= featurePosted
	}
	if p.secondary(vmcs.SecondaryRDTSCP) {
		f |= featureRDTSCP
	}
	if p.eptVPID&vmcs.CapINVEPTSingle != 0 {
		f |= featureINVEPTSingle
	}
	if p.eptVPID&vmcs.CapINVVPID != 0 {
		if p.eptVPID&vmcs.CapVPIDSingle != 0 {
			f |= featureINVVPIDSingle
		}
		if p.eptVPID&vmcs.CapVPIDAll != 0 {
			f |= featureINVVPIDAll
		}
	}
	if p.holdsInterrupts() {
		f |= featureClosed
	}
	if p.secondary(virtualXAPIC) && f&featureClosed == 0 {
		f |= featureVirtualXAPIC
	}
	return f
}

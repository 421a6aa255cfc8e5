package svm

import (
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// Bits of vcpuHead.features: what the loop in the nucleus needs to know.
const (
	featureNRIP = 1 << iota
	featureDecode
	featureClean
	featureXSAVE
	featureFXLeak // the x87 pointers must be overwritten before a restore
	featureRDTSCP
	featureIBPB // a barrier is due when the CPU changes vCPUs
	featureTSCRatio
	featureOffer    // tcg_offer.go
	featureEmulated // tcg.go
	featureAutoIBRS
	featureTimer   // the host's clock is not the TSC: clock.go
	featureSSBD    // the host turns speculative store bypass off for guests: ssbd.go
	featureFalseGP // nested_erratum.go
	featureVGIF
	featureVirtualVMLOAD
	featureUnderHypervisor // and not directly in an emulator
)

// cpuidFunc executes CPUID.
type cpuidFunc func(leaf, sub uint32) (eax, ebx, ecx, edx uint32)

// processor is what this backend wants to know of the processor.
type processor struct {
	family     uint32
	model      uint32
	microcode  uint32 // its revision
	threads    uint32 // of a core
	hypervisor bool   // that is not the processor itself: registers by family may not exist
	svm        bool
	edx        uint32 // leaf 8000_000AH
	asids      uint32
	physBits   uint8
	page1G     bool
	longMode   bool
	osxsave    bool
	xsaveErPtr bool
	rdtscp     bool
	rdpru      bool
	mcommit    bool
	ibpb       bool
	ibpbRet    bool // which clears the return stack buffer too
	ibpbType   bool // and predictions of what is a branch
	flushCmd   bool
	autoIBRS   bool
	stibp      bool
	ssbd       bool // in SPEC_CTRL
	srsoNo     bool
	specReduce bool
	lfence     bool   // waits for older instructions whatever DE_CFG says
	verwClear  bool   // VERW frees buffers
	tsaNo      uint32 // leaf 8000_0021H ECX
	mxcsr      uint32
	emulated   bool // tcg.go
}

// readProcessor asks CPUID (APM volume 3, appendix E).
func readProcessor(cpuid cpuidFunc) processor {
	p := processor{mxcsr: x86.MXCSRValid} // FXSAVE knows more
	p.readStandard(cpuid)
	if max, _, _, _ := cpuid(x86.CPUIDExtVendor, 0); max >= x86.CPUIDSVM {
		p.readExtended(cpuid, max)
	}
	return p
}

// readStandard asks the leaves below 8000_0000H.
func (p *processor) readStandard(cpuid cpuidFunc) {
	max, _, _, _ := cpuid(0, 0)
	a, _, c, _ := cpuid(x86.CPUIDVersion, 0)
	p.family = a >> 8 & 0xF
	if p.family == 0xF {
		p.family += a >> 20 & 0xFF
	}
	p.osxsave = c&x86.CPUID1ECXOSXSAVE != 0
	p.model = a>>4&0xF | a>>12&0xF0
	p.hypervisor = c&x86.CPUID1ECXHypervisor != 0
	p.emulated = emulated(cpuid, c)
	if max >= x86.CPUIDFeatures {
		_, _, _, d := cpuid(x86.CPUIDFeatures, 0)
		p.flushCmd = d&x86.CPUID7EDXL1DFlush != 0
	}
}

// readExtended asks the leaves from 8000_0000H to max.
func (p *processor) readExtended(cpuid cpuidFunc, max uint32) {
	_, _, c, d := cpuid(x86.CPUIDExtFeatures, 0)
	p.svm = c&x86.CPUID80000001ECXSVM != 0
	p.page1G = d&x86.CPUID80000001EDXPage1GB != 0
	p.rdtscp = d&x86.CPUID80000001EDXRDTSCP != 0
	p.longMode = d&x86.CPUID80000001EDXLM != 0
	a, b, _, _ := cpuid(x86.CPUIDAddressSizes, 0)
	p.physBits = uint8(a)
	p.xsaveErPtr = b&x86.CPUID80000008EBXRstrFpErrPtrs != 0
	p.rdpru = b&x86.CPUID80000008EBXRDPRU != 0
	p.mcommit = b&x86.CPUID80000008EBXMCOMMIT != 0
	p.ibpb = b&x86.CPUID80000008EBXIBPB != 0
	p.stibp, p.ssbd = b&x86.CPUID80000008EBXSTIBP != 0, b&x86.CPUID80000008EBXSSBD != 0
	p.ibpbRet = b&x86.CPUID80000008EBXIBPBRet != 0
	_, p.asids, _, p.edx = cpuid(x86.CPUIDSVM, 0)
	if c&x86.CPUID80000001ECXTopologyExtensions != 0 && max >= x86.CPUIDProcTopology {
		_, b, _, _ := cpuid(x86.CPUIDProcTopology, 0)
		p.threads = b>>8&0xFF + 1
	}
	if max >= x86.CPUIDExtFeatures2 {
		a, _, c, _ := cpuid(x86.CPUIDExtFeatures2, 0)
		p.autoIBRS = a&x86.CPUID80000021EAXAutomaticIBRS != 0
		p.srsoNo = a&x86.CPUID80000021EAXSRSONo != 0
		p.ibpbType = a&x86.CPUID80000021EAXIBPBBrType != 0
		p.lfence = a&x86.CPUID80000021EAXLfenceAlwaysSerializing != 0
		p.specReduce = a&x86.CPUID80000021EAXSRSOMSRFix != 0
		p.verwClear, p.tsaNo = a&x86.CPUID80000021EAXVERWClear != 0, c
	}
}

// has tests a feature bit of leaf 8000_000AH EDX.
func (p *processor) has(bit uint32) bool { return p.edx&bit != 0 }

// featureNames are the optional features that this backend makes use of, in
// the order of leaf 8000_000AH EDX.
var featureNames = [...]struct {
	bit  uint32
	name string
}{
	{x86.CPUID8000000AEDXNP, "nested paging"},
	{x86.CPUID8000000AEDXNRIPS, "NRIPS"},
	{x86.CPUID8000000AEDXTscRateMsr, "TscRateMsr"},
	{x86.CPUID8000000AEDXVmcbClean, "VmcbClean"},
	{x86.CPUID8000000AEDXDecodeAssists, "DecodeAssists"},
	{x86.CPUID8000000AEDXPauseFilter, "PauseFilter"},
	{x86.CPUID8000000AEDXPauseFilterThreshold, "PauseFilterThreshold"},
	{x86.CPUID8000000AEDXSpecCtrlVirt, "SpecCtrl"},
	{x86.CPUID8000000AEDXBusLockThreshold, "BusLockThreshold"},
}

// caps tells the rest of the hypervisor.
func (p *processor) caps() vcpu.Caps {
	c := vcpu.Caps{
		NextRIP:      p.has(x86.CPUID8000000AEDXNRIPS),
		DecodeAssist: p.has(x86.CPUID8000000AEDXDecodeAssists),
		TSCScaling:   p.has(x86.CPUID8000000AEDXTscRateMsr),
		ASIDs:        p.asids,
		PhysAddrBits: p.physBits,
		MaxPage:      memory.Page2M,
		MXCSR:        p.mxcsr,
		Nested:       p.nestedFeatures(),
	}
	if p.page1G {
		c.MaxPage = memory.Page1G
	}
	if !p.has(x86.CPUID8000000AEDXSpecCtrlVirt) {
		// To exchange it would cost every exit of every guest, so a guest has the barrier alone.
		c.HideCPUID = mitigation.SpecCtrlFeatures()
	}
	if open, freed := p.tsa(); open && freed {
		c.AddCPUID = append(c.AddCPUID, "verw_clear")
	}
	if p.ssbdBits().MSR != 0 {
		c.AddCPUID = append(c.AddCPUID, "virt_ssbd")
	}
	for _, f := range featureNames {
		if p.has(f.bit) {
			c.Features = append(c.Features, f.name)
		}
	}
	return c
}

// features is the same for the loop.
func (p *processor) features() uint32 {
	var f uint32
	for _, x := range [...]struct {
		have bool
		bit  uint32
	}{
		{p.has(x86.CPUID8000000AEDXNRIPS), featureNRIP},
		{p.has(x86.CPUID8000000AEDXDecodeAssists), featureDecode},
		{p.has(x86.CPUID8000000AEDXVmcbClean), featureClean},
		{p.osxsave, featureXSAVE},
		{!p.xsaveErPtr, featureFXLeak},
		{p.rdtscp, featureRDTSCP},
		{p.has(x86.CPUID8000000AEDXTscRateMsr), featureTSCRatio},
		{p.emulated, featureOffer | featureEmulated},
		{p.hypervisor && !p.emulated, featureUnderHypervisor},
		{p.ssbdBits().MSR != 0, featureSSBD},
		{p.has(x86.CPUID8000000AEDXVGIF), featureVGIF},
		{!p.has(cpuidAddressCheck), featureFalseGP},
		{p.virtualVMLOAD(), featureVirtualVMLOAD},
	} {
		if x.have {
			f |= x.bit
		}
	}
	return f
}

package vmx

import "ringo/x86"

// Bits of IA32_ARCH_CAPABILITIES (SDM volume 4, table 2-2).
const (
	archRDCLNo       = 1 << 0 // also not susceptible to L1 terminal fault
	archIBRSAll      = 1 << 1
	archSkipL1DFl    = 1 << 3 // Linux: ARCH_CAP_SKIP_VMENTRY_L1DFLUSH
	archMDSNo        = 1 << 5
	archPageSizeNo   = 1 << 6 // IF_PSCHANGE_MC_NO; Linux: ARCH_CAP_PSCHANGE_MC_NO
	archTSXCtrl      = 1 << 7 // Linux: ARCH_CAP_TSX_CTRL_MSR
	archTAANo        = 1 << 8
	archSidebandNo   = 1 << 13 // Linux: ARCH_CAP_SBDR_SSDP_NO
	archFillBufferNo = 1 << 14 // Linux: ARCH_CAP_FBSDP_NO
	archPrimaryNo    = 1 << 15 // Linux: ARCH_CAP_PSDP_NO
	archFillClear    = 1 << 17 // VERW clears the fill buffers; Linux: ARCH_CAP_FB_CLEAR
	archBHINo        = 1 << 20
	archPBRSBNo      = 1 << 24
	archGatherCtrl   = 1 << 25 // MCU_OPT_CTRL can turn the mitigation of GDS off; Linux: ARCH_CAP_GDS_CTRL
	archGatherNo     = 1 << 26 // Linux: ARCH_CAP_GDS_NO
	archRegisterNo   = 1 << 27 // of stale data in register files; Linux: ARCH_CAP_RFDS_NO
	archRegisterVER  = 1 << 28 // which VERW clears; Linux: ARCH_CAP_RFDS_CLEAR
	archTargetNo     = 1 << 62 // of indirect target selection; Linux: ARCH_CAP_ITS_NO
)

// Bits of MCU_OPT_CTRL and of TSX_CTRL.
const (
	gatherOff = 1 << 4 // GDS_MITG_DIS; Linux: GDS_MITG_DIS
	tsxOff    = 3      // RTM_DISABLE and TSX_CPUID_CLEAR; Linux: TSX_CTRL_RTM_DISABLE | TSX_CTRL_CPUID_CLEAR
)

// laterSpecCtrl has the bits of SPEC_CTRL that EDX of CPUID leaf 7, subleaf 2 names.
var laterSpecCtrl = []struct {
	names uint32
	bits  uint64
}{
	{x86.CPUID7S2EDXPSFD, x86.SpecCtrlPSFD},
	{x86.CPUID7S2EDXIPREDCtrl, x86.SpecCtrlIPRED},
	{x86.CPUID7S2EDXRRSBACtrl, x86.SpecCtrlRRSBA},
	{x86.CPUID7S2EDXDDPDU, x86.SpecCtrlDDPDU},
	{x86.CPUID7S2EDXBHICtrl, x86.SpecCtrlBHIDisS},
}

// vulnerabilities holds what the processor enumerates of its vulnerabilities and their mitigations.
type vulnerabilities struct {
	arch     uint64 // IA32_ARCH_CAPABILITIES, 0 without it
	ibpb     bool   // and SPEC_CTRL with IBRS
	stibp    bool
	ssbd     bool
	mdClear  bool
	flushCmd bool
	tsx      bool
	bhiCtrl  bool
	later    uint64 // further bits of SPEC_CTRL

	model     uint32 // of family 6, else 0
	stepping  uint32
	hybrid    bool   // it has P-cores and E-cores
	threads   uint32 // of a core
	gatherOff bool   // the firmware has turned the mitigation of GDS off
}

func readVulnerabilities(cpuid cpuidFunc, rdmsr msrFunc) (i vulnerabilities) {
	if max, _, _, _ := cpuid(0, 0); max < x86.CPUIDFeatures {
		return i
	}
	i.readModel(cpuid)
	subleaves, b, _, d := cpuid(x86.CPUIDFeatures, 0)
	i.ibpb = d&x86.CPUID7EDXSpecCtrl != 0
	i.stibp = d&x86.CPUID7EDXSTIBP != 0
	i.ssbd = d&x86.CPUID7EDXSSBD != 0
	i.mdClear = d&x86.CPUID7EDXMDClear != 0
	i.flushCmd = d&x86.CPUID7EDXL1DFlush != 0
	i.hybrid = d&x86.CPUID7EDXHybrid != 0
	i.tsx = b&x86.CPUID7EBXRTM != 0
	if subleaves >= 2 {
		_, _, _, d := cpuid(x86.CPUIDFeatures, 2)
		i.bhiCtrl = d&x86.CPUID7S2EDXBHICtrl != 0
		for _, l := range laterSpecCtrl {
			if d&l.names != 0 {
				i.later |= l.bits
			}
		}
	}
	if d&x86.CPUID7EDXArchCapabilities != 0 {
		i.arch = rdmsr(x86.MSRArchCapabilities)
	}
	i.gatherOff = i.has(archGatherCtrl) && rdmsr(x86.MSRMCUOptCtrl)&gatherOff != 0
	return i
}

// readModel asks for what names the processor.
func (i *vulnerabilities) readModel(cpuid cpuidFunc) {
	a, _, _, _ := cpuid(x86.CPUIDVersion, 0)
	if a>>8&0xFF00F == 6 {
		i.model, i.stepping = a>>4&0xF|a>>12&0xF0, a&0xF
	}
	if max, _, _, _ := cpuid(0, 0); max >= x86.CPUIDTopology {
		_, b, _, _ := cpuid(x86.CPUIDTopology, 0)
		i.threads = b & 0xFFFF
	}
}

func (i *vulnerabilities) has(bit uint64) bool { return i.arch&bit != 0 }

// leaks returns which data a guest could find in the processor's buffers, and whether VERW
// frees them; "" if none. MDS_NO says nothing about the others. staleMMIO
// has what only a guest with a device could read.
func (i *vulnerabilities) leaks() (why string, freed bool) {
	switch {
	case i.mds():
		return "a guest could read the processor's buffers (MDS)", i.mdClear
	case i.taa():
		return "a guest could read the processor's buffers by transactions (TAA)", false
	case i.rfds():
		return "a guest could read old register values (RFDS)", i.has(archRegisterVER)
	}
	return "", false
}

package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// machineChecksOf returns what there is by MCG_CAP and, on AMD's processors, EBX of
// CPUID 80000007H.
func machineChecksOf(capability uint64, intel bool, power uint32) mcFeatures {
	const overflowRecovery, succor, scalable = 1 << 0, 1 << 1, 1 << 3
	f := mcFeatures{banks: uint32(capability & 0xff), amd: !intel}
	if intel {
		f.recovery = capability&mcgRecovery != 0
	} else {
		f.overflow, f.recovery, f.scalable = power&overflowRecovery != 0, power&succor != 0, power&scalable != 0
	}
	if !f.scalable {
		f.banks = min(f.banks, mcMostBanks)
	}
	return f
}

// vendorIntel is EBX of CPUID 0 on Intel's processors: "Genu".
const vendorIntel = 0x756e6547

// enableMachineCheck opens every error bank of the calling CPU, so that an
// uncorrected error is reported instead of shutting the processor down. What is
// left from before the start is reported and cleared first: the next machine check
// would take it for its own.
func enableMachineCheck() {
	_, vendor, _, _ := reg.CPUID(0, 0)
	_, _, _, edx := reg.CPUID(1, 0)
	const both = 1<<7 | 1<<14
	if edx&both != both {
		return
	}
	capability := reg.ReadMSR(x86.MSRMCGCap)
	power := uint32(0)
	if top, _, _, _ := reg.CPUID(x86.CPUIDExtVendor, 0); top >= x86.CPUIDPower {
		_, power, _, _ = reg.CPUID(x86.CPUIDPower, 0)
	}
	f := machineChecksOf(capability, vendor == vendorIntel, power)
	machineChecks[thisCPU().number] = f
	if capability&(1<<8) != 0 {
		reg.WriteMSR(x86.MSRMCGCtl, ^uint64(0))
	}
	if vendor == vendorIntel && capability&mcgLocal != 0 && reg.ReadMSR(x86.MSRFeatureControl)&featureControlLMCE != 0 {
		reg.WriteMSR(x86.MSRMCGExtCtl, mcgLocalOn) // others need not look
	}
	f.open()
}

// amdMCAXOn is the bit in a scalable bank's CONFIG by which an operating system enables these registers.
// Without it each uncorrected error stops the machine.
const amdMCAXOn = 1 << 32

// open reports and clears what the calling CPU's banks have, and has them report
// everything.
func (f *mcFeatures) open() {
	for i := uint32(0); i < f.banks; i++ {
		if s := bankRead(f.reg(i, mcSTATUS)); s&mcValid != 0 {
			noteError(&HardwareError{CPU: thisCPU().number, Bank: i, Status: s, Old: true})
			bankWrite(f.reg(i, mcSTATUS), 0)
		}
		if f.scalable {
			bankWrite(f.reg(i, mcDESTAT), 0)
			bankWrite(f.reg(i, mcCONFIG), bankRead(f.reg(i, mcCONFIG))|amdMCAXOn)
		}
		bankWrite(f.reg(i, mcCTL), ^uint64(0))
	}
}

package svm

import (
	"slices"

	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// This file has the vulnerabilities of AMD's processors of which CPUID does not tell: by family and
// model, and by the microcode that fixes them (Linux, arch/x86/kernel/cpu/amd.c and
// common.c).

// zen is a microarchitecture; the processors of one have the same vulnerabilities.
type zen uint8

const (
	notZen zen = iota // older, Hygon's, or newer than this file
	zen1
	zen2
	zen3
	zen4
	zen5
)

// zen5Models are the first and the last of each range in family 1AH. The others are newer.
var zen5Models = [][2]uint32{{0, 0x2F}, {0x40, 0x4F}, {0x60, 0x7F}, {0xD0, 0xD7}}

func (p *processor) zen() zen {
	switch {
	case p.family == 0x17 && (p.model < 0x30 || p.model>>4 == 5):
		return zen1
	case p.family == 0x17:
		return zen2
	case p.family == 0x19 && (p.model>>4 == 1 || p.model >= 0x60):
		return zen4
	case p.family == 0x19:
		return zen3
	case p.family == 0x1A && slices.ContainsFunc(zen5Models, func(r [2]uint32) bool { return r[0] <= p.model && p.model <= r[1] }):
		return zen5
	}
	return notZen
}

// Registers that the manuals describe by family only.
const (
	msrBPCfg = 0xC001102E // of the branch predictors; Linux: MSR_ZEN4_BP_CFG
	msrBPNon = 0xC00110E3 // the same of Zen 2; Linux: MSR_ZEN2_SPECTRAL_CHICKEN

	bpSpecReduce  = 1 << 4  // what guests train does not reach the host's returns; Linux: BIT(MSR_ZEN4_BP_CFG_BP_SPEC_REDUCE_BIT)
	bpSharedBTB   = 1 << 5  // Linux: BIT(MSR_ZEN4_BP_CFG_SHARED_BTB_FIX_BIT)
	bpOpCache     = 1 << 33 // Linux: BIT(MSR_ZEN2_BP_CFG_BUG_FIX_BIT)
	bpNonBranches = 1 << 1  // of msrBPNon: no prediction for what is no branch
	dcOverlap     = 1 << 47 // of DC_CFG
	deBackup      = 1 << 9  // of DE_CFG; Linux: BIT(MSR_AMD64_DE_CFG_ZEN2_FP_BACKUP_FIX_BIT)
	fpDenormal    = 1 << 9  // of FP_CFG
)

// errata are set whatever the option says: without them processors do not do what their
// manual says.
func (p *processor) errata() (all []mitigation.Bits) {
	if p.hypervisor {
		return nil
	}
	add := func(on bool, msr uint32, bits uint64) {
		if on {
			all = append(all, mitigation.Bits{MSR: msr, Bits: bits})
		}
	}
	// LFENCE waits, as the mitigations and the guests, who are told so, count on. The
	// register does not exist where it always has.
	add(!p.lfence && p.family >= 0x10 && p.family != 0x11, x86.MSRDECfg, x86.DECfgLFENCESerialize)
	add(p.family == 0x10, x86.MSRDCCfg, dcOverlap) // 383: a machine check when a page changes its size
	add(p.zen() == zen2, msrBPCfg, bpOpCache)      // wrong instructions from the op cache
	add(p.zen() == zen4, msrBPCfg, bpSharedBTB)    // 1485: #UD for correct code with SMT
	return all
}

// Microcode from which on VERW frees the buffers that TSA reads, though CPUID does not
// say so; that fixes Zenbleed; and that fixes RDSEED of Zen 5. The upper 24 bits of a
// revision name the processor.
var (
	verwMicrocode = []uint32{
		0x0A0011D7, 0x0A00123B, 0x0A00820D, 0x0A10114C, 0x0A10124C, 0x0A108109, 0x0A20102E, 0x0A201211,
		0x0A404108, 0x0A500012, 0x0A60120A, 0x0A704108, 0x0A705208, 0x0A708008, 0x0A70C008, 0x0AA00216,
	}
	zenbleedMicrocode = []uint32{0x0830107B, 0x0860010C, 0x08608107, 0x08701033, 0x08A00009}
	rdseedMicrocode   = []uint32{
		0x0B00215A, 0x0B008121, 0x0B101054, 0x0B204037, 0x0B404035, 0x0B404108, 0x0B600037, 0x0B608038, 0x0B700037,
	}
)

// runs reports whether the processor has the microcode of a list for it, or newer.
func (p *processor) runs(list []uint32) bool {
	return slices.ContainsFunc(list, func(r uint32) bool { return r>>8 == p.microcode>>8 && r <= p.microcode })
}

// runsOlder reports whether a list has microcode for the processor that it does not run.
func (p *processor) runsOlder(list []uint32) bool {
	return slices.ContainsFunc(list, func(r uint32) bool { return r>>8 == p.microcode>>8 && r > p.microcode })
}

// tsa reports whether a guest could read what is left in the processor's buffers
// ("Transient Scheduler Attacks"), and whether VERW frees them.
func (p *processor) tsa() (open, freed bool) {
	no := uint32(x86.CPUID80000021ECXTSASQNo | x86.CPUID80000021ECXTSAL1No)
	switch p.zen() {
	case zen3, zen4:
	case zen5:
		no |= x86.CPUID80000021ECXTSAFillNo
	default:
		return false, false
	}
	return p.tsaNo&no != no, p.verwClear || p.runs(verwMicrocode)
}

// ssbdBits is where the host turns speculative store bypass off for a guest: nowhere if the
// VMCB holds the guest's SPEC_CTRL. Before processors had that register, a bit of LS_CFG did
// it.
func (p *processor) ssbdBits() mitigation.Bits {
	lsCfg := map[uint32]uint{0x15: 54, 0x16: 33, 0x17: 10, 0x18: 10}
	bit, ok := lsCfg[p.family]
	switch {
	case p.has(x86.CPUID8000000AEDXSpecCtrlVirt), p.emulated:
	case p.ssbd:
		return mitigation.Bits{MSR: x86.MSRSpecCtrl, Bits: x86.SpecCtrlSSBD}
	case ok && !p.hypervisor:
		return mitigation.Bits{MSR: x86.MSRLSCfg, Bits: 1 << bit}
	}
	return mitigation.Bits{}
}

// sharesLSCfg reports whether the threads of a core have one LS_CFG.
func (p *processor) sharesLSCfg() bool { return p.family >= 0x17 && p.threads > 1 }

// trainedReturns reports whether guests can train what the host returns to, so that only a
// barrier behind each guest helps: Go's returns cannot be made safe one by one.
func (p *processor) trainedReturns() (barrier bool, why string) {
	switch {
	case p.family >= 0x15 && p.family <= 0x18: // to Zen 2, and Hygon's
		return true, "a guest could train what the host returns to (Retbleed)"
	case p.family >= 0x19 && !p.srsoNo && !p.specReduce:
		return true, "a guest could train what the host returns to (SRSO)"
	}
	return false, "not needed"
}

// gaps are the vulnerabilities that may stay open.
func (p *processor) gaps() (all []mitigation.Gap) {
	if p.emulated {
		return nil
	}
	needsMicrocode := func(name, threat string) {
		all = append(all, mitigation.Gap{Name: name, Threat: threat, Cure: mitigation.NewMicrocode})
	}
	barrier, _ := p.trainedReturns()
	if !p.ibpb {
		needsMicrocode("Spectre", "a guest could train the branch predictors for others (Spectre, Retbleed)")
	} else if barrier && p.family == 0x19 && !p.ibpbType {
		needsMicrocode("SRSO", "a guest could train what the host returns to (SRSO)")
	}
	if p.ibpb && !p.autoIBRS { // Go has no retpolines, so only the barrier protects its indirect branches
		g := mitigation.Gap{
			Name: "Spectre", Threat: "a guest could train the host's indirect branches (Spectre variant 2)",
			Cure: mitigation.OptionAll, ClosedBy: exitBarrier,
		}
		if barrier {
			g.Cure = mitigation.OptionAuto
		}
		all = append(all, g)
	}
	if open, freed := p.tsa(); open && !freed {
		needsMicrocode("TSA", "a guest could read what is left in the processor's buffers (TSA)")
	}
	if p.runsOlder(rdseedMicrocode) {
		needsMicrocode("RDSEED", "guests can get zeros for random numbers, from RDSEED of 16 and 32 bits")
	}
	if p.threads > 1 && !p.stibp && p.family >= 0x17 {
		all = append(all, mitigation.Gap{
			Name: "SMT", Threat: "two guests on the two threads of a core could steer each other (Spectre, Retbleed)", Cure: mitigation.NoSMT,
		})
	}
	return all
}

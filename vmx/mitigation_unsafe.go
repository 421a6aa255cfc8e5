package vmx

import (
	"unsafe"

	"ringo/vcpu/mitigation"
	"ringo/vcpu/stub"
	"ringo/x86"
)

// verwSelector is where enter keeps a data selector for VERW, from RSP.
const verwSelector = 0

// mitigations are what Intel advises for a hypervisor, by what the processor says of
// itself. What has code is in the slots of enter and exited; the rest is done by run
// (IBPB) or set once on each CPU. speculation.go has the guests' own SPEC_CTRL.
func (p *processor) mitigations() []mitigation.Mitigation {
	enhanced := p.has(archIBRSAll)
	leaks, freed := p.leaks()
	loaded := uint32(unsafe.Offsetof(vcpuHead{}.loaded))
	return []mitigation.Mitigation{
		{Name: "IBPB", Why: "another guest has trained the branch predictors", Flag: featureIBPB, Needed: true, Possible: p.ibpb},
		{Name: "enhanced IBRS", Why: "a guest has trained them for the host",
			Flag: featureIBRS, Needed: enhanced, Possible: p.ibpb && enhanced},
		// It restricts only what was trained before it is written, so it is written
		// behind each guest.
		{Name: "IBRS", Why: "a guest has trained them for the host, and nothing else keeps Go's branches and returns from that (Spectre, Retbleed)",
			Slot: mitigation.Exit, Code: mitigation.SpecCtrl(x86.SpecCtrlIBRS), Flag: featureIBRS, Needed: !enhanced, Possible: p.ibpb && !enhanced},
		{Name: "BHI_DIS_S", Why: "a guest could steer the host by its branch history (BHI)",
			Flag: featureHistory, Needed: enhanced && !p.has(archBHINo), Possible: p.bhiCtrl},
		{Name: "BHB", Why: "a guest could steer the host by its branch history (BHI), and the processor has no control for it",
			Slot: mitigation.Exit, Code: mitigation.ClearHistory(), Needed: enhanced && !p.has(archBHINo) && !p.bhiCtrl, Possible: true},
		{Name: "TSX off", Why: "a guest could read the processor's buffers by transactions (TAA), which CPUID shows to none",
			Set: mitigation.Bits{MSR: x86.MSRTSXCtrl, Bits: tsxOff}, Needed: p.tsx && !p.has(archTAANo), Possible: p.has(archTSXCtrl)},
		{Name: "VERW", Why: orElse(leaks, "not needed"),
			Slot: mitigation.Entry, Code: mitigation.VERW(verwSelector), Needed: leaks != "" && freed, Possible: true},
		// Go code and other guests have run if the guest's registers are not live. The
		// loop itself reads nothing but what is the guest's.
		{Name: "L1D", Why: "a guest could read the first-level cache (L1TF)",
			Slot: mitigation.Early, Code: mitigation.WhenZero(loaded, mitigation.FlushL1D()), Needed: p.l1tf(), Possible: p.flushCmd},
		{Name: "IBRS off in guests", Why: "the host's IBRS would slow down the branches of the guest and of the other thread",
			Slot: mitigation.Early, Code: mitigation.SpecCtrl(0), Needed: !enhanced, Possible: p.ibpb && !enhanced},
		{Name: "code in pages of 4 KiB", Why: "a guest could stop the processor by changing the size of a page with code (CVE-2018-12207)",
			Flag: featureSmallCode, Needed: !p.has(archPageSizeNo) && !p.simple(), Possible: true},
		{Name: "IBPB at each exit", Why: "a guest could train what the host branches and returns to, in spite of enhanced IBRS (ITS)",
			Slot: mitigation.Exit, Code: mitigation.IBPB(), Needed: p.selectsTargets(), Possible: p.ibpb, Barrier: true},
		// A processor without any control of speculation is not protected by this
		// alone.
		{Name: "RSB", Why: "the host would return to where a guest has called from",
			Slot: mitigation.Exit, Code: mitigation.StuffRSB(), Needed: p.ibpb && !enhanced, Possible: true},
		{Name: "one CALL", Why: "the host's first return would go by what the guest has called (PBRSB)",
			Slot: mitigation.Exit, Code: mitigation.OneCall(), Needed: enhanced && !p.has(archPBRSBNo), Possible: enhanced},
	}
}

// plainSpecCtrl is what SPEC_CTRL has while a guest runs that has none of its own: the
// host's, but where IBRS is written behind each exit.
func (p *processor) plainSpecCtrl(features uint32) uint64 {
	if !p.has(archIBRSAll) {
		return 0
	}
	return specCtrl(features)
}

func orElse(s, other string) string {
	if s == "" {
		return other
	}
	return s
}

// specCtrl is the host's SPEC_CTRL, 0 if it is not used.
func specCtrl(features uint32) (v uint64) {
	if features&featureIBRS != 0 {
		v |= x86.SpecCtrlIBRS
	}
	if features&featureHistory != 0 {
		v |= x86.SpecCtrlBHIDisS
	}
	return v
}

// mitigate chooses by the option and fills the slots.
func (b *Backend) mitigate(o Options) error {
	option, err := mitigation.ParseOption(o.Mitigations)
	if err != nil {
		return err
	}
	list := b.cpu.mitigations()
	b.mitigations, b.missing = mitigation.Choose(option, list), mitigation.Missing(option, list, b.cpu.gaps())
	b.features |= b.mitigations.Flags()
	start, _, end := entryText()
	return stub.Patch(o.PatchText).Edit(start, end, b.mitigations.Fill)
}

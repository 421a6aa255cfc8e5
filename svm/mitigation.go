package svm

import (
	"ringo/vcpu/mitigation"
	"ringo/vcpu/stub"
	"ringo/x86"
)

// verwSelector is where enter keeps a data selector for VERW, from RSP.
const verwSelector = 8

// exitBarrier names the mitigation that mitigations=no-barrier leaves out.
const exitBarrier = "IBPB at each exit"

// mitigations are what AMD advises for a hypervisor, by family and what the processor
// says of itself. What has code is in the slots of enter; the rest is done by
// beginTurn (IBPB) or set once on each CPU. Those that auto takes are none under
// an emulator that does not speculate. There is nothing against injection by
// branch history: it is not known to be needed on AMD's processors, whose IBPB clears
// it too.
func (p *processor) mitigations() []mitigation.Mitigation {
	real := !p.emulated
	barrier, why := p.trainedReturns()
	open, freed := p.tsa()
	generation, own := p.zen(), !p.hypervisor
	return []mitigation.Mitigation{
		{Name: "IBPB", Why: "another guest has trained the branch predictors", Flag: featureIBPB, Needed: real, Possible: p.ibpb},
		{Name: "automatic IBRS", Why: "a guest has trained them for the host",
			Flag: featureAutoIBRS, Needed: real, Possible: p.autoIBRS},
		{Name: "STIBP", Why: "a guest on the other thread of the core has trained them",
			Set: mitigation.Bits{MSR: x86.MSRSpecCtrl, Bits: x86.SpecCtrlSTIBP}, Needed: real && p.threads > 1, Possible: p.stibp},
		{Name: "DIV", Why: "a guest could read what the host or another guest has divided",
			Slot: mitigation.Entry, Code: mitigation.Divide(), Needed: real && generation == zen1, Possible: true},
		{Name: "VERW", Why: "a guest could read what is left in the processor's buffers (TSA)",
			Slot: mitigation.Entry, Code: mitigation.VERW(verwSelector), Needed: real && open && freed, Possible: true},
		// WRMSR takes RAX, RCX and RDX, which hold guest values in the entry slot, so
		// the flush is made on the way out.
		{Name: "L1D", Why: "not needed: guests cannot reach the cache by their own tables",
			Slot: mitigation.Exit, Code: mitigation.FlushL1D(), Possible: p.flushCmd},
		{Name: "BpSpecReduce", Why: "a guest could train what the host returns to (SRSO)",
			Set: mitigation.Bits{MSR: msrBPCfg, Bits: bpSpecReduce}, Needed: real && !p.srsoNo, Possible: p.specReduce},
		{Name: "SuppressBPOnNonBr", Why: "a guest could be steered where it has no branch (Retbleed)",
			Set: mitigation.Bits{MSR: msrBPNon, Bits: bpNonBranches}, Needed: real, Possible: own && generation == zen2},
		{Name: "FP_BACKUP_FIX", Why: "a guest could read vector registers of others (Zenbleed), and the microcode is older than its fix",
			Set: mitigation.Bits{MSR: x86.MSRDECfg, Bits: deBackup}, Needed: real, Possible: own && generation == zen2 && !p.runs(zenbleedMicrocode)},
		{Name: "DENORM_FIX", Why: "a guest could read what others have divided in floating point (FPDSS)",
			Set: mitigation.Bits{MSR: x86.MSRFPCfg, Bits: fpDenormal}, Needed: real, Possible: own && (generation == zen1 || p.family == 0x18)},
		{Name: exitBarrier, Why: why,
			Slot: mitigation.Exit, Code: mitigation.IBPB(), Needed: real && barrier, Possible: p.ibpb, Barrier: true},
		// Behind the barrier, which leaves the return stack buffer as it is on older
		// processors.
		{Name: "RSB", Why: "the host would return to where a guest has called from",
			Slot: mitigation.Exit, Code: mitigation.StuffRSB(), Needed: real && (!p.autoIBRS || barrier && !p.ibpbRet), Possible: true},
	}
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
	b.registers = append(b.cpu.errata(), b.mitigations.Registers()...)
	start, end := entryText()
	return stub.Patch(o.PatchText).Edit(start, end, b.mitigations.Fill)
}

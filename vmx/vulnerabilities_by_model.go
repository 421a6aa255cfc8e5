package vmx

import (
	"slices"

	"ringo/vcpu/mitigation"
)

// This file lists the vulnerabilities of Intel's processors that IA32_ARCH_CAPABILITIES does not
// enumerate, by the model numbers of family 6 (Linux, arch/x86/kernel/cpu/common.c).

// simpleCores are the models of Silvermont, Airmont and Goldmont. They have neither L1TF nor the machine check of
// CVE-2018-12207, but no bits that would say so.
var simpleCores = []uint32{0x37, 0x4A, 0x4C, 0x4D, 0x5A, 0x5C, 0x5F, 0x75, 0x7A}

// goldmonts are the simpleCores without MDS. The others leave data in their store buffers.
var goldmonts = []uint32{0x5C, 0x5F, 0x7A}

func (i *vulnerabilities) simple() bool { return slices.Contains(simpleCores, i.model) }

// gatherModels are Skylake to Rocket Lake, where a gather shows old vector registers (GDS)
// unless microcode prevents it.
var gatherModels = []uint32{0x4E, 0x55, 0x5E, 0x6A, 0x6C, 0x7E, 0x8C, 0x8D, 0x8E, 0x9E, 0xA5, 0xA6, 0xA7}

// registerModels are the cores of Goldmont, Tremont and Gracemont, alone or beside larger
// ones, which leave old register values in buffers (RFDS). VERW frees those with newer
// microcode only, and ARCH_CAPABILITIES says so then.
var registerModels = []uint32{0x5C, 0x5F, 0x7A, 0x86, 0x96, 0x9A, 0x9C, 0xBA, 0xBE, 0xBF}

// hybridRegisterModels are Alder Lake and Raptor Lake for desktops, which have it only
// with E-cores. Xeon E parts share the model numbers and have none.
var hybridRegisterModels = []uint32{0x97, 0xB7}

// targetModels lists the models, each with its first affected stepping, on which enhanced IBRS does not keep guests
// from training the host's branches and returns (indirect target selection): Cascade Lake and Cooper Lake, Whiskey
// Lake, the last Coffee Lakes, and Comet Lake. Ice Lake has the vulnerability only between programs of one mode.
var targetModels = []struct{ model, stepping uint32 }{{0x55, 6}, {0x8E, 0xC}, {0x9E, 0xD}, {0xA5, 0}, {0xA6, 0}}

// selectsTargets reports whether the processor is one of those.
func (i *vulnerabilities) selectsTargets() bool {
	if i.has(archTargetNo) || i.bhiCtrl || !i.has(archIBRSAll) {
		return false
	}
	for _, m := range targetModels {
		if m.model == i.model && i.stepping >= m.stepping {
			return true
		}
	}
	return false
}

// nativeTargets are the models that have it between programs of one mode: Ice Lake, Tiger
// Lake and Rocket Lake.
var nativeTargets = []uint32{0x6A, 0x6C, 0x7E, 0x8C, 0x8D, 0xA7}

// guestArch is IA32_ARCH_CAPABILITIES with what only a hypervisor can say in it: a guest
// takes its processor for one with indirect target selection unless it is told, and does not
// know whether the host has microcode prevent GDS.
func (i *vulnerabilities) guestArch() uint64 {
	arch := i.arch
	if arch != 0 && !i.selectsTargets() && !slices.Contains(nativeTargets, i.model) {
		arch |= archTargetNo
	}
	if i.has(archGatherCtrl) && !i.gatherOff {
		arch |= archGatherNo
	}
	return arch
}

// l1tf reports whether a guest can read the first-level cache by its own tables.
func (i *vulnerabilities) l1tf() bool { return !i.has(archRDCLNo|archSkipL1DFl) && !i.simple() }

func (i *vulnerabilities) mds() bool {
	return !i.has(archMDSNo) && !slices.Contains(goldmonts, i.model)
}

func (i *vulnerabilities) rfds() bool {
	listed := slices.Contains(registerModels, i.model) || i.hybrid && slices.Contains(hybridRegisterModels, i.model)
	return !i.has(archRegisterNo) && (i.has(archRegisterVER) || listed)
}

// taa tells of transactions that cannot be turned off: VERW does not help either then.
func (i *vulnerabilities) taa() bool { return i.tsx && !i.has(archTAANo|archTSXCtrl) }

// avoton is the model of Atom C2000, whose EPT accessed and dirty flags are not to be
// used (erratum AVR41).
const avoton = 0x4D

// mmioModels are the models that move data of device registers through buffers which a guest with a device can read
// (MMIO stale data), unless ARCH_CAPABILITIES says otherwise.
var mmioModels = []uint32{0x3F, 0x4E, 0x4F, 0x55, 0x56, 0x5E, 0x6A, 0x6C, 0x7E, 0x86, 0x8A, 0x8E, 0x96, 0x9C, 0x9E, 0xA5, 0xA6, 0xA7}

// staleMMIO reports whether the processor has MMIO stale data, and whether VERW frees its fill buffers.
func (i *vulnerabilities) staleMMIO() (open, freed bool) {
	const immune = archSidebandNo | archFillBufferNo | archPrimaryNo
	open = slices.Contains(mmioModels, i.model) && i.arch&immune != immune
	freed = i.has(archFillClear) || i.mdClear && i.flushCmd && !i.has(archMDSNo)
	return open, freed
}

// gaps are the vulnerabilities that may stay open.
func (p *processor) gaps() (all []mitigation.Gap) {
	if !p.speculates() {
		return nil
	}
	i := &p.vulnerabilities
	needsMicrocode := func(name, threat string) {
		all = append(all, mitigation.Gap{Name: name, Threat: threat, Cure: mitigation.NewMicrocode})
	}
	if !i.ibpb {
		needsMicrocode("Spectre", "a guest could train the branch predictors for others (Spectre)")
	}
	if leaks, freed := i.leaks(); leaks != "" && !freed {
		needsMicrocode("buffers", leaks)
	}
	if i.l1tf() && !i.flushCmd {
		needsMicrocode("L1TF", "a guest could read the first-level cache (L1TF)")
	}
	const gather = "a guest could read vector registers of others (GDS)"
	switch {
	case i.gatherOff:
		all = append(all, mitigation.Gap{Name: "GDS", Threat: gather + ": the firmware has turned the mitigation off"})
	case slices.Contains(gatherModels, i.model) && !i.has(archGatherCtrl|archGatherNo):
		needsMicrocode("GDS", gather)
	}
	if open, freed := i.staleMMIO(); open {
		g := mitigation.Gap{
			Name: "MMIO stale data", Threat: "a guest with a PCI device could read the processor's buffers (MMIO stale data)",
			Cure: mitigation.NewMicrocode, NeedsDevice: true,
		}
		if freed {
			g.Cure, g.ClosedBy = mitigation.OptionAll, "VERW"
		}
		all = append(all, g)
	}
	if i.threads > 1 && (i.l1tf() || i.mds() || i.taa()) {
		all = append(all, mitigation.Gap{
			Name: "SMT", Threat: "two guests on the two threads of a core could read each other's data (L1TF, MDS, TAA)", Cure: mitigation.NoSMT,
		})
	}
	return all
}

package vmx

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// TestMitigationsOfProcessors has servers with what they report under current microcode,
// and what Intel's advisories want of a hypervisor on them.
func TestMitigationsOfProcessors(t *testing.T) {
	const (
		immune  = archRDCLNo | archIBRSAll | archSkipL1DFl | archMDSNo | archPageSizeNo
		ibrs    = x86.SpecCtrlIBRS
		history = x86.SpecCtrlBHIDisS
		old     = "IBPB, IBRS, VERW, L1D, IBRS off in guests, code in pages of 4 KiB, RSB"
	)
	for _, c := range []struct {
		name        string
		i           vulnerabilities
		want        string
		host, plain uint64
		gaps        []string // a word of each
	}{
		{"Sandy Bridge", vulnerabilities{model: 0x2D, ibpb: true, mdClear: true, flushCmd: true, threads: 1}, old, ibrs, 0, nil},
		{"Broadwell with SMT", vulnerabilities{model: 0x4F, ibpb: true, mdClear: true, flushCmd: true, tsx: true, threads: 2}, old, ibrs, 0, []string{"smt=off"}},
		{"Skylake", vulnerabilities{model: 0x55, stepping: 4, arch: archGatherCtrl, ibpb: true, mdClear: true, flushCmd: true, tsx: true}, old, ibrs, 0, nil},
		{"Cascade Lake with TSX", vulnerabilities{model: 0x55, stepping: 7, arch: immune | archTSXCtrl | archGatherCtrl, ibpb: true, mdClear: true, flushCmd: true, tsx: true, threads: 2},
			"IBPB, enhanced IBRS, BHB, TSX off, IBPB at each exit, one CALL", ibrs, ibrs, nil},
		{"Cascade Lake as it was sold", vulnerabilities{model: 0x55, stepping: 7, arch: immune, ibpb: true, mdClear: true, flushCmd: true, tsx: true, threads: 2},
			"IBPB, enhanced IBRS, BHB, IBPB at each exit, one CALL", ibrs, ibrs, []string{"TAA", "GDS", "smt=off"}},
		{"Cascade Lake without", vulnerabilities{model: 0x55, stepping: 7, arch: immune | archGatherCtrl, ibpb: true, mdClear: true, flushCmd: true, threads: 2},
			"IBPB, enhanced IBRS, BHB, IBPB at each exit, one CALL", ibrs, ibrs, nil},
		{"Ice Lake", vulnerabilities{model: 0x6A, stepping: 6, arch: immune | archTAANo | archGatherCtrl, ibpb: true, mdClear: true, flushCmd: true, threads: 2},
			"IBPB, enhanced IBRS, BHB, one CALL", ibrs, ibrs, nil},
		{"Ice Lake as it was sold", vulnerabilities{model: 0x6A, stepping: 6, arch: immune | archTAANo, ibpb: true},
			"IBPB, enhanced IBRS, BHB, one CALL", ibrs, ibrs, []string{"GDS"}},
		{"Sapphire Rapids", vulnerabilities{model: 0x8F, arch: immune | archTAANo | archPBRSBNo | archRegisterNo, ibpb: true, mdClear: true, flushCmd: true, tsx: true, bhiCtrl: true, threads: 2},
			"IBPB, enhanced IBRS, BHI_DIS_S", ibrs | history, ibrs | history, nil},
		{"one without any vulnerability", vulnerabilities{arch: immune | archTAANo | archPBRSBNo | archBHINo, ibpb: true, mdClear: true, bhiCtrl: true},
			"IBPB, enhanced IBRS", ibrs, ibrs, nil},
		{"Avoton", vulnerabilities{model: 0x4D, ibpb: true, mdClear: true, threads: 1}, "IBPB, IBRS, VERW, IBRS off in guests, RSB", ibrs, 0, nil},
		{"Avoton with older microcode", vulnerabilities{model: 0x4D, ibpb: true}, "IBPB, IBRS, IBRS off in guests, RSB", ibrs, 0, []string{"MDS"}},
		{"Denverton", vulnerabilities{model: 0x5F, arch: archRDCLNo | archRegisterVER, ibpb: true, mdClear: true, threads: 1}, "IBPB, IBRS, VERW, IBRS off in guests, RSB", ibrs, 0, nil},
		{"Denverton with older microcode", vulnerabilities{model: 0x5F, ibpb: true}, "IBPB, IBRS, IBRS off in guests, RSB", ibrs, 0, []string{"RFDS"}},
		{"before Spectre", vulnerabilities{model: 0x55, stepping: 4, tsx: true}, "code in pages of 4 KiB", 0, 0, []string{"Spectre", "MDS", "L1TF", "GDS"}},
	} {
		p := processor{vulnerabilities: c.i}
		chosen := mitigation.Choose(mitigation.Auto, p.mitigations())
		require.Equal(t, c.want, names(chosen), c.name)
		require.Equal(t, c.host, specCtrl(chosen.Flags()), c.name)
		require.Equal(t, c.plain, p.plainSpecCtrl(chosen.Flags()), c.name)
		gaps := slices.DeleteFunc(p.gaps(), func(g mitigation.Gap) bool { return g.NeedsDevice })
		require.Len(t, gaps, len(c.gaps), c.name)
		for i, word := range c.gaps {
			require.Contains(t, gaps[i].String(), word, c.name)
		}
	}
}

// TestLeaks: being immune against one way to read buffers says nothing of the others.
func TestLeaks(t *testing.T) {
	for _, c := range []struct {
		want  string
		freed bool
		i     vulnerabilities
	}{
		{"MDS", true, vulnerabilities{mdClear: true}},
		{"MDS", false, vulnerabilities{}},
		{"", false, vulnerabilities{mdClear: true, tsx: true, arch: archMDSNo | archTSXCtrl}},
		{"TAA", false, vulnerabilities{mdClear: true, tsx: true, arch: archMDSNo}},
		{"RFDS", true, vulnerabilities{mdClear: true, arch: archMDSNo | archRegisterVER}},
		{"", false, vulnerabilities{mdClear: true, arch: archMDSNo}},
		{"RFDS", false, vulnerabilities{model: 0x97, hybrid: true, arch: archMDSNo}},
		{"RFDS", false, vulnerabilities{model: 0xB7, hybrid: true, arch: archMDSNo}},
		{"", false, vulnerabilities{model: 0xB7, arch: archMDSNo}},
	} {
		why, freed := c.i.leaks()
		require.Contains(t, why, c.want)
		require.Equal(t, c.want == "", why == "")
		require.Equal(t, c.freed, freed, why)
	}
}

func TestReadVulnerabilities(t *testing.T) {
	cpuid := func(leaf, sub uint32) (a, b, c, d uint32) {
		switch {
		case leaf == 0:
			return x86.CPUIDTopology, 0, 0, 0
		case leaf == x86.CPUIDVersion:
			return 0x50657, 0, 0, 0
		case leaf == x86.CPUIDTopology:
			return 1, 2, 0x100, 0
		case leaf == 7 && sub == 0:
			return 2, x86.CPUID7EBXRTM, 0, x86.CPUID7EDXSpecCtrl | x86.CPUID7EDXMDClear | x86.CPUID7EDXL1DFlush | x86.CPUID7EDXArchCapabilities
		case leaf == 7 && sub == 2:
			return 0, 0, 0, x86.CPUID7S2EDXBHICtrl | x86.CPUID7S2EDXRRSBACtrl
		}
		return
	}
	arch := uint64(0x123)
	rdmsr := func(msr uint32) uint64 {
		if msr == x86.MSRMCUOptCtrl {
			return gatherOff
		}
		require.EqualValues(t, x86.MSRArchCapabilities, msr)
		return arch
	}
	want := vulnerabilities{
		arch: arch, ibpb: true, mdClear: true, flushCmd: true, tsx: true, bhiCtrl: true, later: x86.SpecCtrlBHIDisS | x86.SpecCtrlRRSBA,
		model: 0x55, stepping: 7, threads: 2,
	}
	require.Equal(t, want, readVulnerabilities(cpuid, rdmsr))
	require.EqualValues(t, x86.SpecCtrlIBRS|x86.SpecCtrlRRSBA|x86.SpecCtrlBHIDisS, (&processor{vulnerabilities: want}).specCtrlBits(), "for guests")
	arch |= archGatherCtrl
	want.arch, want.gatherOff = arch, true
	require.Equal(t, want, readVulnerabilities(cpuid, rdmsr))
	require.Contains(t, (&processor{vulnerabilities: want}).gaps()[0].String(), "the firmware has turned the mitigation off")
}

// TestGuestArch: guests need no measures of their own where the processor or the host has
// done what is needed.
func TestGuestArch(t *testing.T) {
	for _, c := range []struct {
		name string
		i    vulnerabilities
		add  uint64
	}{
		{"without the register", vulnerabilities{model: 0x55}, 0},
		{"Cascade Lake", vulnerabilities{model: 0x55, stepping: 7, arch: archIBRSAll | archGatherCtrl}, archGatherNo},
		{"Cascade Lake whose firmware wants no GDS mitigation", vulnerabilities{model: 0x55, stepping: 7, arch: archIBRSAll | archGatherCtrl, gatherOff: true}, 0},
		{"Ice Lake", vulnerabilities{model: 0x6A, arch: archIBRSAll | archGatherCtrl}, archGatherNo},
		{"Sapphire Rapids", vulnerabilities{model: 0x8F, arch: archIBRSAll, bhiCtrl: true}, archTargetNo},
	} {
		require.Equal(t, c.i.arch|c.add, c.i.guestArch(), c.name)
	}
}

// TestAvoton: its accessed and dirty flags count as absent.
func TestAvoton(t *testing.T) {
	b, err := newBackend(func(leaf, sub uint32) (a, b, c, d uint32) {
		a, b, c, d = skylakeCPUID(leaf, sub)
		if leaf == x86.CPUIDVersion {
			a = 0x406D8
		}
		return
	}, reader(skylakeMSRs()), nil)
	require.NoError(t, err)
	require.EqualValues(t, 0x1000|0x1E, b.eptp(0x1000))
	require.False(t, b.cpu.logsPages())
}

func TestMMIOStaleData(t *testing.T) {
	const noMDS = archRDCLNo | archMDSNo | archIBRSAll
	for _, c := range []struct {
		name   string
		i      vulnerabilities
		option mitigation.Option
		want   []mitigation.Cure
	}{
		{"Skylake runs VERW anyway", vulnerabilities{model: 0x55, mdClear: true, flushCmd: true}, mitigation.Auto, nil},
		{"Ice Lake as it was sold", vulnerabilities{model: 0x6A, arch: noMDS, mdClear: true, flushCmd: true}, mitigation.All, []mitigation.Cure{mitigation.NewMicrocode}},
		{"Ice Lake", vulnerabilities{model: 0x6A, arch: noMDS | archFillClear}, mitigation.Auto, []mitigation.Cure{mitigation.OptionAll}},
		{"Ice Lake with all mitigations", vulnerabilities{model: 0x6A, arch: noMDS | archFillClear}, mitigation.All, nil},
		{"one that says it is immune", vulnerabilities{model: 0x6A, arch: noMDS | archSidebandNo | archFillBufferNo | archPrimaryNo}, mitigation.Auto, nil},
		{"Sapphire Rapids", vulnerabilities{model: 0x8F, arch: noMDS}, mitigation.Auto, nil},
	} {
		p := processor{vulnerabilities: c.i}
		var cures []mitigation.Cure
		for _, g := range mitigation.Missing(c.option, p.mitigations(), p.gaps()) {
			if g.NeedsDevice {
				cures = append(cures, g.Cure)
			}
		}
		require.Equal(t, c.want, cures, c.name)
	}
}

package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// TestMitigationsOfProcessors has servers with what they report, and what AMD's bulletins
// want of a hypervisor on them.
func TestMitigationsOfProcessors(t *testing.T) {
	const (
		twoNo = x86.CPUID80000021ECXTSASQNo | x86.CPUID80000021ECXTSAL1No
		noTSA = twoNo | x86.CPUID80000021ECXTSAFillNo
	)
	for _, c := range []struct {
		name string
		p    processor
		want string
		gaps []string // a word of each
	}{
		{"Steamroller", processor{family: 0x15, model: 0x30, ibpb: true}, "IBPB, IBPB at each exit, RSB", nil},
		{"Naples", processor{family: 0x17, model: 1, ibpb: true, threads: 2},
			"IBPB, DIV, DENORM_FIX, IBPB at each exit, RSB", []string{"smt=off"}},
		{"Rome", processor{family: 0x17, model: 0x31, microcode: 0x0830107C, ibpb: true, stibp: true, threads: 2},
			"IBPB, STIBP, SuppressBPOnNonBr, IBPB at each exit, RSB", nil},
		{"Rome with Zenbleed", processor{family: 0x17, model: 0x31, microcode: 0x0830107A, ibpb: true},
			"IBPB, SuppressBPOnNonBr, FP_BACKUP_FIX, IBPB at each exit, RSB", nil},
		{"Dhyana", processor{family: 0x18, ibpb: true}, "IBPB, DENORM_FIX, IBPB at each exit, RSB", nil},
		{"Milan", processor{family: 0x19, model: 1, microcode: 0x0A0011D7, ibpb: true, ibpbType: true, stibp: true, threads: 2},
			"IBPB, STIBP, VERW, IBPB at each exit, RSB", nil},
		{"Milan as it was sold", processor{family: 0x19, model: 1, microcode: 0x0A001137, ibpb: true},
			"IBPB, IBPB at each exit, RSB", []string{"SRSO", "TSA"}},
		{"Genoa", processor{family: 0x19, model: 0x11, microcode: 0x0A101154, ibpb: true, ibpbType: true, ibpbRet: true, autoIBRS: true},
			"IBPB, automatic IBRS, VERW, IBPB at each exit", nil},
		{"Turin", processor{family: 0x1A, model: 2, microcode: 0x0B00215A, ibpb: true, ibpbRet: true, autoIBRS: true, specReduce: true, verwClear: true, tsaNo: twoNo},
			"IBPB, automatic IBRS, VERW, BpSpecReduce", nil},
		{"Turin with older microcode", processor{family: 0x1A, model: 2, microcode: 0x0B002147, ibpb: true, ibpbRet: true, autoIBRS: true, specReduce: true},
			"IBPB, automatic IBRS, BpSpecReduce", []string{"TSA", "RDSEED"}},
		{"Venice", processor{family: 0x1A, model: 0x50, ibpb: true, ibpbRet: true, autoIBRS: true, srsoNo: true}, "IBPB, automatic IBRS", nil},
		{"one without any vulnerability", processor{family: 0x1A, ibpb: true, autoIBRS: true, srsoNo: true, tsaNo: noTSA}, "IBPB, automatic IBRS", nil},
		{"before Spectre", processor{family: 0x17, model: 1, threads: 1}, "DIV, DENORM_FIX, RSB", []string{"Spectre"}},
	} {
		require.Equal(t, c.want, names(mitigation.Choose(mitigation.Auto, c.p.mitigations())), c.name)
		gaps := mitigation.Missing(mitigation.Auto, c.p.mitigations(), c.p.gaps())
		require.Len(t, gaps, len(c.gaps), c.name)
		for i, word := range c.gaps {
			require.Contains(t, gaps[i].String(), word, c.name)
		}
	}
}

func TestNoBarrierOpensSpectreVariant2WithoutAutomaticIBRS(t *testing.T) {
	missing := func(p processor) []string {
		return mitigation.Describe(nil, mitigation.Missing(mitigation.NoBarrier, p.mitigations(), p.gaps()))
	}
	const line = "missing: a guest could train the host's indirect branches (Spectre variant 2): start with mitigations=auto"
	require.Contains(t, missing(processor{family: 0x17, model: 0x31, ibpb: true}), line, "Rome")
	require.NotContains(t, missing(processor{family: 0x19, model: 0x11, ibpb: true, autoIBRS: true}), line, "Genoa")
}

// TestErrata: each register is written only where it exists and means this, and never
// under another hypervisor, which may refuse it.
func TestErrata(t *testing.T) {
	lfence := mitigation.Bits{MSR: x86.MSRDECfg, Bits: x86.DECfgLFENCESerialize}
	for _, c := range []struct {
		p    processor
		want []mitigation.Bits
	}{
		{processor{family: 0x10}, []mitigation.Bits{lfence, {MSR: x86.MSRDCCfg, Bits: 1 << 47}}},
		{processor{family: 0x11}, nil},
		{processor{family: 0x17, model: 1}, []mitigation.Bits{lfence}},
		{processor{family: 0x17, model: 0x31}, []mitigation.Bits{lfence, {MSR: msrBPCfg, Bits: 1 << 33}}},
		{processor{family: 0x19, model: 1, lfence: true}, nil},
		{processor{family: 0x19, model: 0x11, lfence: true}, []mitigation.Bits{{MSR: msrBPCfg, Bits: 1 << 5}}},
		{processor{family: 0x17, model: 0x31, hypervisor: true}, nil},
	} {
		require.Equal(t, c.want, c.p.errata(), "family %#x, model %#x", c.p.family, c.p.model)
	}
}

// TestReadsVulnerabilities: what the tables go by comes from these leaves.
func TestReadsVulnerabilities(t *testing.T) {
	p := readProcessor(func(leaf, sub uint32) (a, b, c, d uint32) {
		a, b, c, d = epyc(0)(leaf, sub)
		switch leaf {
		case x86.CPUIDVersion:
			a = 0xA10F11
		case x86.CPUIDExtVendor:
			a = x86.CPUIDExtFeatures2
		case x86.CPUIDExtFeatures:
			c |= x86.CPUID80000001ECXTopologyExtensions
		case x86.CPUIDProcTopology:
			b = 1 << 8
		case x86.CPUIDAddressSizes:
			b |= x86.CPUID80000008EBXIBPBRet
		case x86.CPUIDExtFeatures2:
			a, c = x86.CPUID80000021EAXIBPBBrType|x86.CPUID80000021EAXLfenceAlwaysSerializing|x86.CPUID80000021EAXVERWClear, x86.CPUID80000021ECXTSASQNo|x86.CPUID80000021ECXTSAL1No
		}
		return
	})
	require.Equal(t, zen4, p.zen())
	require.EqualValues(t, 0x11, p.model)
	require.EqualValues(t, 2, p.threads)
	require.True(t, p.ibpbRet && p.ibpbType && p.lfence && p.verwClear && !p.hypervisor)
	open, _ := p.tsa()
	require.False(t, open)
}

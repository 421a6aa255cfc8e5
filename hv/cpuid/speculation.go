package cpuid

import (
	"slices"

	"ringo/vcpu"
	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// What a guest sees of speculation. Both vendors' processors have SPEC_CTRL and PRED_CMD,
// and each names their parts in a leaf of its own. Guests look at both, whatever the
// vendor, so a part that the host has is named in both: then it can be in a baseline too.

// sameParts are features with one meaning: Intel's names, and AMD's for the same.
var sameParts = []struct{ intel, amd []string }{
	{[]string{"spec_ctrl"}, []string{"ibrs", "ibpb"}},
	{[]string{"intel_stibp"}, []string{"stibp"}},
	{[]string{"ssbd"}, []string{"amd_ssbd"}},
}

// virtual is VIRT_SPEC_CTRL, which turns speculative store bypass off as SPEC_CTRL does. It
// is for guests without that: some look for it first, and each access is an exit.
const virtual = "virt_ssbd"

// shownSince are the features of this file that builds have begun to show together, the
// first ones first.
var shownSince = [][]string{speculation, {
	virtual, "verw_clear", "autoibrs", "sbpb", "ibpb_brtype", "srso_user_kernel_no", "tsa_sq_no", "tsa_l1_no", "tsa_fill_no",
	"intel_psfd", "ipred_ctrl", "rrsba_ctrl", "ddpd_u", "bhi_ctrl", "mcdt_no",
}}

var speculation = append(mitigation.SpecCtrlFeatures(), "flush_l1d", "arch_capabilities", "ibpb", "ssb_no", "btc_no", "ibpb_ret", "srso_no")

// immunities are the bits of ARCH_CAPABILITIES that tell a guest what its processor does
// not get wrong, or how it is helped (SDM volume 4, table 2-2). No other is shown.
var immunities = []struct {
	name string
	bit  uint64
}{
	{"rdcl_no", 1 << 0}, {"ibrs_all", 1 << 1}, {"rsba", 1 << 2}, {"skip_l1dfl_vmentry", 1 << 3}, {"arch_ssb_no", 1 << 4},
	{"mds_no", 1 << 5}, {"pschange_mc_no", 1 << 6}, {"taa_no", 1 << 8}, {"sbdr_ssdp_no", 1 << 13}, {"fbsdp_no", 1 << 14},
	{"psdp_no", 1 << 15}, {"fb_clear", 1 << 17}, {"rrsba", 1 << 19}, {"bhi_no", 1 << 20}, {"pbrsb_no", 1 << 24},
	{"gds_no", 1 << 26}, {"rfds_no", 1 << 27}, {"rfds_clear", 1 << 28}, {"its_no", 1 << 62},
}

// mayPredict are the bits that tell of a flaw instead: returns may go by what other branches
// have trained. A guest that moves is always told so, as the next processor may be one of
// those.
const mayPredict = 1<<2 | 1<<19

// immunity is the bit of a name, 0 if it is none.
func immunity(name string) uint64 {
	for _, i := range immunities {
		if i.name == name {
			return i.bit
		}
	}
	return 0
}

// immunityBits returns the bits of ARCH_CAPABILITIES for some names. It skips names that are no such bit.
func immunityBits(names []string) (bits uint64) {
	for _, n := range names {
		bits |= immunity(n)
	}
	return bits
}

// immunityNames returns the names of the bits that are set in v.
func immunityNames(v uint64) (names []string) {
	for _, i := range immunities {
		if v&i.bit != 0 {
			names = append(names, i.name)
		}
	}
	return names
}

// ArchCapabilities is what the guest reads from ARCH_CAPABILITIES. ok is false if it has no
// such register.
func (p *Policy) ArchCapabilities() (v uint64, ok bool) {
	if !p.Has("arch_capabilities") {
		return 0, false
	}
	return p.cfg.ArchCapabilities & immunityBits(immunityNames(^uint64(0))) &^ immunityBits(p.cfg.Hide), true
}

// Lost are the bits of ARCH_CAPABILITIES that a guest counts on and does not have here.
func (p *Policy) Lost(seen uint64) uint64 {
	here, _ := p.ArchCapabilities()
	return seen &^ here &^ mayPredict
}

// WithArchCapabilities is the same policy for a guest that has read seen there, which it has
// not lost here. The flaws of this processor are added: the guest may start anew.
func (p *Policy) WithArchCapabilities(seen uint64) *Policy {
	other := *p
	other.cfg.ArchCapabilities = seen | p.cfg.ArchCapabilities&mayPredict
	return &other
}

// SpecCtrlBits returns the bits that the guest may set in SPEC_CTRL; 0 if it has no such MSR.
func (p *Policy) SpecCtrlBits() (bits uint64) {
	for _, f := range []struct {
		names []string
		bit   uint64
	}{
		{[]string{"spec_ctrl", "ibrs"}, x86.SpecCtrlIBRS},
		{[]string{"intel_stibp", "stibp"}, x86.SpecCtrlSTIBP},
		{[]string{"ssbd", "amd_ssbd"}, x86.SpecCtrlSSBD},
		{[]string{"psfd", "intel_psfd"}, x86.SpecCtrlPSFD},
		{[]string{"ipred_ctrl"}, x86.SpecCtrlIPRED},
		{[]string{"rrsba_ctrl"}, x86.SpecCtrlRRSBA},
		{[]string{"ddpd_u"}, x86.SpecCtrlDDPDU},
		{[]string{"bhi_ctrl"}, x86.SpecCtrlBHIDisS},
	} {
		if slices.ContainsFunc(f.names, p.Has) {
			bits |= f.bit
		}
	}
	return bits
}

// HasVirtual reports whether the guest has VIRT_SPEC_CTRL.
func (p *Policy) HasVirtual() bool { return p.Has(virtual) }

// HasBarrier reports whether the guest has PRED_CMD.
func (p *Policy) HasBarrier() bool { return p.Has("spec_ctrl") || p.Has("ibpb") }

// withMore is a host that names some features more.
func withMore(host Host, names []string) Host {
	if len(names) == 0 {
		return host
	}
	return func(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32) {
		var r registers
		r[x86.EAX], r[x86.EBX], r[x86.ECX], r[x86.EDX] = host(leaf, subleaf)
		for _, n := range names {
			if f, _ := x86.FindFeature(n); f.Leaf == leaf && f.Subleaf == subleaf {
				r[f.Register] |= f.Mask
			}
		}
		return r[x86.EAX], r[x86.EBX], r[x86.ECX], r[x86.EDX]
	}
}

// inBothLeaves is a host that names each part of SPEC_CTRL and PRED_CMD as both vendors do,
// and VIRT_SPEC_CTRL wherever it can be served.
func inBothLeaves(host Host) Host {
	maxBasic, _, _, _ := host(x86.CPUIDVendor, 0)
	maxExt, _, _, _ := host(x86.CPUIDExtVendor, 0)
	if maxBasic < x86.CPUIDFeatures || maxExt>>31 == 0 || maxExt < x86.CPUIDAddressSizes {
		return host
	}
	last, _, _, intel := host(x86.CPUIDFeatures, 0)
	_, amd, _, _ := host(x86.CPUIDAddressSizes, 0)
	for _, same := range sameParts {
		i, a := bitsOf(same.intel), bitsOf(same.amd)
		if intel&i == i || amd&a == a {
			intel, amd = intel|i, amd|a
		}
	}
	if amd&x86.CPUID80000008EBXSSBD != 0 {
		amd |= x86.CPUID80000008EBXVirtSSBD
	}
	return func(leaf, subleaf uint32) (eax, ebx, ecx, edx uint32) {
		eax, ebx, ecx, edx = host(leaf, subleaf)
		switch {
		case leaf == x86.CPUIDFeatures && subleaf > max(last, 1):
			return 0, 0, 0, 0
		case leaf == x86.CPUIDFeatures && subleaf == 0:
			edx = intel
		case leaf == x86.CPUIDAddressSizes:
			ebx = amd
		}
		return eax, ebx, ecx, edx
	}
}

// bitsOf are the bits of features that are in one register.
func bitsOf(names []string) (bits uint32) {
	for _, n := range names {
		f, _ := x86.FindFeature(n)
		bits |= f.Mask
	}
	return bits
}

// ForSnapshot is the policy for a guest that has seen a table. If that was of a build which
// hid some of what this file shows, the guest goes on without it.
func (p *Policy) ForSnapshot(seen []vcpu.CPUIDEntry) (*Policy, error) {
	p = p.withPVEOIAsSeen(seen).withAdviceAsSeen(seen)
	here, err := p.Table(0)
	if err != nil || p.frozen || len(featureDiff(here, seen)) == 0 || len(featureDiff(seen, here)) != 0 {
		return p, err
	}
	cfg := p.cfg
	for _, names := range shownSince {
		if !slices.ContainsFunc(names, func(n string) bool {
			f, _ := x86.FindFeature(n)
			return featureBits(seen, f) != 0
		}) {
			cfg.Hide = append(slices.Clip(cfg.Hide), names...)
		}
	}
	if len(cfg.Hide) == len(p.cfg.Hide) {
		return p, nil
	}
	return New(p.host, cfg)
}

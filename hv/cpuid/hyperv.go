package cpuid

import "ringo/vcpu"

const (
	hyperVFirst  = 0x4000_0000
	hyperVAdvice = hyperVFirst + 4
	hyperVNested = hyperVFirst + 0xA
)

// Recommendations of the advice leaf.
const (
	adviseRemoteFlush     = 1 << 2
	adviseAPICMSRs        = 1 << 3 // and the EOI assist
	adviseNoWatchdogs     = 1 << 5
	adviseNoAutoEOI       = 1 << 9
	adviseClusterIPI      = 1 << 10
	adviseEnlightenedVMCS = 1 << 14
)

// hyperVLeaves describe devices/hyperv (Hypervisor Top Level Functional Specification, section 2.4
// "Hypervisor CPUID Leaves").
func (p *Policy) hyperVLeaves(t *table) {
	const (
		features  = 1<<8 | 1<<10 | 1<<19 // frequencies, crash MSRs, timers in direct mode
		apicMSRs  = 1 << 4
		stableTSC = 1<<13 | 1<<15 // re-enlightenment, control of the invariant TSC
		maskWidth = 64            // of a hypercall's set of vCPUs
	)
	// Reference counter, SynIC, synthetic timers, hypercall page, VP index, TSC page, frequencies.
	privileges := uint32(1<<1 | 1<<2 | 1<<3 | 1<<5 | 1<<6 | 1<<9 | 1<<11)
	advice := uint32(adviseNoWatchdogs | adviseNoAutoEOI)
	spins := ^uint32(0) // after which a lock tells the hypervisor: never
	if p.cfg.Hypercalls {
		privileges, spins = privileges|apicMSRs, 0x1FFF
		if p.cfg.VCPUs <= maskWidth {
			advice |= adviseRemoteFlush | adviseClusterIPI
		}
		if !p.cfg.VirtualAPIC {
			advice |= adviseAPICMSRs
		}
	}
	if p.HasStableTSC() {
		privileges |= stableTSC
	}
	last := uint32(hyperVFirst + 5)
	if p.cfg.Hypercalls && p.Has("vmx") { // it needs the VP assist page
		last, advice = hyperVNested, advice|adviseEnlightenedVMCS
	}
	for i, r := range []registers{
		{last, 0x7263_694D, 0x666F_736F, 0x7648_2074}, // "Microsoft Hv"
		{0x3123_7648},     // "Hv#1"
		{14393, 10 << 16}, // build and version, as Windows Server 2016 reports them
		{privileges, 0, 0, features},
		{advice, spins},
		{vcpu.MaxVCPUs, vcpu.MaxVCPUs},
	} {
		t.any(hyperVFirst+uint32(i), r)
	}
	if last == hyperVNested {
		t.any(last, registers{1<<8 | 1}) // the highest and the lowest version of that VMCS
	}
}

// HasStableTSC reports whether the guest has the MSRs of Config.StableTSC.
func (p *Policy) HasStableTSC() bool { return p.cfg.HyperV && p.cfg.StableTSC }

// withAdviceAsSeen keeps the advice about the APIC that the guest got from the host that it booted on.
func (p *Policy) withAdviceAsSeen(seen []vcpu.CPUIDEntry) *Policy {
	virtual := Lookup(seen, hyperVAdvice, 0).EAX&adviseAPICMSRs == 0
	if !p.cfg.HyperV || !p.cfg.Hypercalls || virtual == p.cfg.VirtualAPIC {
		return p
	}
	other := *p
	other.cfg.VirtualAPIC = virtual
	return &other
}

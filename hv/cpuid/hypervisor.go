package cpuid

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
)

// Signature "KVMKVMKVM\0\0\0" in EBX, ECX, EDX: guests that find it use the
// paravirtual clock.
const (
	signatureEBX = 0x4B4D564B
	signatureECX = 0x564B4D56
	signatureEDX = 0x4D
)

// kvmFeatures are the parts of KVM's interface that exist here. Port accesses
// need no delay: no device behind them is slow.
const kvmFeatures = x86.KVMFeatureClockSource | x86.KVMFeatureClockSource2 |
	x86.KVMFeatureClockSourceStable | x86.KVMFeatureNopIODelay

// hypervisorLeaves leave out the frequencies in a frozen policy: they are the
// host's, and a guest on the paravirtual clock does not need them.
func (p *Policy) hypervisorLeaves(t *table) {
	if p.cfg.HyperV {
		hyperVLeaves(t)
	}
	if p.cfg.NoKVM {
		return
	}
	shift, features := p.kvmShift(), uint32(kvmFeatures)
	if p.HasPVEOI() {
		features |= x86.KVMFeaturePVEOI
	}
	if p.frozen || p.cfg.HyperV {
		t.any(x86.CPUIDKVMSignature+shift, registers{x86.CPUIDKVMFeatures + shift, signatureEBX, signatureECX, signatureEDX})
		t.any(x86.CPUIDKVMFeatures+shift, registers{features, 0, 0, 0})
		return
	}
	t.any(x86.CPUIDKVMSignature, registers{x86.CPUIDHypervisorTimes, signatureEBX, signatureECX, signatureEDX})
	t.any(x86.CPUIDKVMFeatures, registers{features, 0, 0, 0})
	t.any(x86.CPUIDHypervisorTimes, registers{uint32(p.cfg.TSCHz / 1000), uint32(p.cfg.APICHz / 1000), 0, 0})
}

// kvmShift is how far KVM's leaves lie behind their usual place.
func (p *Policy) kvmShift() uint32 {
	if p.cfg.HyperV {
		return 0x100
	}
	return 0
}

// HasPVEOI reports whether the guest is offered the paravirtual end of interrupt.
func (p *Policy) HasPVEOI() bool { return p.cfg.PVEOI && !p.cfg.NoKVM }

// withPVEOIAsSeen is the policy without the paravirtual end of interrupt, if the guest has seen
// a table without it.
func (p *Policy) withPVEOIAsSeen(seen []vcpu.CPUIDEntry) *Policy {
	if !p.HasPVEOI() || slices.ContainsFunc(seen, func(e vcpu.CPUIDEntry) bool {
		return e.Leaf == x86.CPUIDKVMFeatures+p.kvmShift() && e.EAX&x86.KVMFeaturePVEOI != 0
	}) {
		return p
	}
	other := *p
	other.cfg.PVEOI = false
	return &other
}

// hyperVLeaves tell of what devices/hyperv has (Hypervisor Top Level Functional Specification,
// section 2.4 "Hypervisor CPUID Leaves").
func hyperVLeaves(t *table) {
	const (
		first = 0x4000_0000
		// Privileges: reference counter, SynIC, synthetic timers, hypercall page, VP index,
		// TSC page, frequencies.
		privileges = 1<<1 | 1<<2 | 1<<3 | 1<<5 | 1<<6 | 1<<9 | 1<<11
		features   = 1<<8 | 1<<10 | 1<<19 // frequencies, crash MSRs, timers in direct mode
		advice     = 1<<5 | 1<<9          // no watchdogs, no automatic EOI
		never      = 0xFFFF_FFFF          // spins after which a lock tells the hypervisor
	)
	for i, r := range []registers{
		{first + 5, 0x7263_694D, 0x666F_736F, 0x7648_2074}, // "Microsoft Hv"
		{0x3123_7648},     // "Hv#1"
		{14393, 10 << 16}, // build and version: those of Server 2016
		{privileges, 0, 0, features},
		{advice, never},
		{vcpu.MaxVCPUs, vcpu.MaxVCPUs},
	} {
		t.any(first+uint32(i), r)
	}
}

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
		p.hyperVLeaves(t)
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

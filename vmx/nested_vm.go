package vmx

import (
	"errors"
	"fmt"
	"slices"

	"ringo/memory"
	"ringo/memory/ept"
	"ringo/vcpu"
	"ringo/vcpu/nest"
	"ringo/vmx/vmcs12"
	"ringo/x86/vmcs"
)

var _ vcpu.NestingVM = (*VM)(nil)

// nested returns the features that an inner hypervisor can be offered; nil if the processor cannot nest. The preemption
// timer is required, since it ends an entry into L2 that only delivers an event.
func (p *processor) nested() []string {
	if p.controls.pin&vmcs.PinPreemptionTimer == 0 || p.basic&vmcs.BasicStringInfo == 0 {
		return nil
	}
	names := []string{"vmx"}
	for _, f := range vmcs12.Features {
		if f.Primary&^p.controls.primary == 0 && p.secondary(f.Secondary) && f.EPT&^p.eptVPID == 0 {
			names = append(names, f.Name)
		}
	}
	return names
}

// shadowsVMCS reports whether the processor has VMCS shadowing, and lets the host write the exit information to a
// shadow VMCS.
func (p *processor) shadowsVMCS() bool {
	return p.secondary(vmcs.SecondaryVMCSShadowing) && p.misc&vmcs.MiscWritesAnyField != 0
}

// EnableNesting implements vcpu.NestingVM.
func (vm *VM) EnableNesting(cfg vcpu.NestedConfig) (*memory.Shadow, error) {
	if vm.foreign || vm.shadow != nil || vm.Area().NumVCPUs != 0 {
		return nil, errors.New("nesting needs a new VM of the host's vendor")
	}
	for _, name := range append([]string{"vmx"}, cfg.Features...) {
		if !slices.Contains(vm.backend.cpu.nested(), name) {
			return nil, fmt.Errorf("feature %s: %w", name, vcpu.ErrUnsupported)
		}
	}
	shadow, err := nest.NewShadow(vm.Stage2(), vm.Area(), &ept.Guest{PhysAddrBits: cfg.PhysAddrBits}, cfg.ShadowBytes)
	if err != nil {
		return nil, err
	}
	vm.shadow, vm.nesting = shadow, cfg
	return shadow, nil
}

// vcpuSize returns how many bytes of memory one vCPU takes.
func (vm *VM) vcpuSize() uint64 {
	if vm.shadow != nil {
		return nestedBytes
	}
	return vcpuBytes
}

// initNested turns a vCPU that initVCPU has prepared into one with two levels.
func (vm *VM) initNested(v *VCPU) *nestedVCPU {
	n := v.c.nested()
	n.nesting, n.caps = true, vmcs12.NewCaps(vm.nesting, vm.Area().CR4)
	// L2 would find the APIC-access page as plain memory, and would get L1's posted interrupts.
	n.features &^= featureAPICPage | featureVirtualXAPIC | featurePosted
	for i := range pageSize {
		n.l2Bitmap[i], n.vmreadBitmap[i], n.vmwriteBitmap[i] = 0xFF, 0xFF, 0xFF
	}
	for i, at := range passedBytes {
		n.passed[0][i], n.passed[1][i] = hostBitmap(n.bitmapPA)[at], hostBitmap(n.bitmapPA + 2*bitmapSize)[at]
	}
	if cpu := &vm.backend.cpu; cpu.shadowsVMCS() {
		n.shadowPA = n.vmcsPA + toShadowVMCS
		setRevision(memory.HPA(n.shadowPA), cpu.revision()|vmcs.RevisionShadow)
		for i, f := range shadowedFields {
			n.vmreadBitmap[f/8] &^= 1 << (f % 8)
			if i < shadowWritable {
				n.vmwriteBitmap[f/8] &^= 1 << (f % 8)
			}
		}
	}
	return &nestedVCPU{VCPU: v, n: n, memory: nest.Memory{Shadow: vm.shadow, Cache: &n.cache, Area: &n.area}}
}

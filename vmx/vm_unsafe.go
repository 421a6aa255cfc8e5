package vmx

import (
	"fmt"
	"unsafe"

	"ringo/memory"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/code"
	"ringo/vcpu/group"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Sizes in bytes of what a VM and a vCPU take outside the Go heap.
const (
	vmBytes   = uint64(unsafe.Sizeof(vcpu.VMArea{}))
	vcpuBytes = uint64(unsafe.Sizeof(vcpuMem{}))
)

// VM groups the vCPUs that share a stage-2 table.
type VM struct {
	group.Group[*VCPU]
	backend *Backend
	pa      memory.HPA
	bitmap  memory.HPA
	foreign bool
	access  apicAccess

	shadow  *memory.Shadow // nil without nesting
	nesting vcpu.NestedConfig
}

// NewVM makes the memory that a VM's vCPUs share.
func (b *Backend) NewVM(s2 memory.Stage2) (vcpu.VM, error) {
	bitmap, err := b.msrBitmap()
	if err != nil {
		return nil, err
	}
	pa, err := allocContiguous(vmBytes)
	if err != nil {
		return nil, fmt.Errorf("memory of a VM, %d bytes: %w", vmBytes, err)
	}
	vm := &VM{backend: b, pa: pa, bitmap: bitmap}
	if err := vm.makeAPICAccess(); err != nil {
		freeContiguous(pa, vmBytes)
		return nil, err
	}
	vm.Open(s2, (*vcpu.VMArea)(frames().Pointer(pa)), tscFrequency())
	if t, ok := s2.(*stage2); ok {
		t.use(vm)
	}
	return vm, nil
}

// ActForeign implements vcpu.Foreign.
func (vm *VM) ActForeign() { vm.foreign = true }

// NewVCPU makes vCPU number id in the state after RESET. All vCPUs of a VM are
// made before the first of them runs.
func (vm *VM) NewVCPU(id uint32) (vcpu.VCPU, error) {
	if err := vm.Vacant(id); err != nil {
		return nil, err
	}
	pa, err := allocContiguous(vm.vcpuSize())
	if err != nil {
		return nil, fmt.Errorf("memory of vCPU %d, %d bytes: %w", id, vm.vcpuSize(), err)
	}
	c := (*vcpuMem)(frames().Pointer(pa))
	v := &VCPU{c: c, pa: pa, vm: vm, fetch: code.NewFetcher(vm.Stage2(), frames(), vm.backend.cpu.physBits)}
	vm.initVCPU(v, id)
	if t, ok := vm.Stage2().(*stage2); ok {
		t.join(v)
	}
	vm.Add(v)
	if reg.TimerIsClock() {
		c.leaveTSC() // the clock may have changed since the backend was made
	}
	if vm.shadow != nil {
		return vm.initNested(v), nil
	}
	return v, nil
}

// initVCPU fills the memory of a new vCPU.
func (vm *VM) initVCPU(v *VCPU, id uint32) {
	b, c := vm.backend, v.c
	c.guest.Weight = 100
	c.vmcsPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.vmcs))
	c.apicPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.area)) + uint64(unsafe.Offsetof(c.area.APIC))
	c.descriptorPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.area)) + uint64(unsafe.Offsetof(c.area.Descriptor))
	c.logPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.log))
	c.accessPA = uint64(vm.access.frame)
	c.bitmapPA, c.eptp = uint64(vm.bitmap), b.eptp(vm.Stage2().Root())
	setRevision(memory.HPA(c.vmcsPA), b.cpu.revision())
	c.saveMask = b.saveMask
	c.mxcsr = b.cpu.mxcsr
	c.features = b.features
	c.controls = b.cpu.controls.start()
	if b.features&featureTimer != 0 {
		c.controls.primary |= vmcs.PrimaryRDTSCExiting
	}
	c.linearBits = b.cpu.linearBits
	c.specPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.guestSpec))
	c.specMask = b.cpu.specCtrlBits()
	c.guestSpec.index, c.hostSpec.index = x86.MSRSpecCtrl, x86.MSRSpecCtrl
	c.hostSpec.value, c.specPlain = specCtrl(b.features), b.cpu.plainSpecCtrl(b.features)
	c.exceptions = exceptionBitmap
	if vm.foreign {
		c.exceptions |= 1 << x86.VectorUD
	}
	c.wantPrimary = c.controls.primary | vmcs.PrimaryMOVDRExiting
	c.closedBy = never
	c.entryLimit, c.timerShift = entryLimitTicks(vm.Area().TSCPerSec, b.cpu.misc), uint8(b.cpu.misc&preemptionShift)
	c.id, c.vpid = b.nextID.Add(1), id+1
	c.area.ID = id
	c.area.APICID = vm.Area().Cores.APICID(id)
	c.area.Sched = uintptr(unsafe.Pointer(&c.guest))
	c.area.VM = uintptr(unsafe.Pointer(vm.Area()))
	apic.Reset(&c.area)
	var s x86.State
	s.Reset()
	for _, x := range transfers {
		x.load(c, &s)
	}
	c.enterState()
	c.changed(partAll)
}

// Close frees what NewVM took.
func (vm *VM) Close() error {
	vm.unmapAPIC()
	if err := vm.Group.Close(); err != nil {
		return err
	}
	if vm.shadow != nil {
		vm.shadow.Close()
	}
	vm.freeAPICAccess()
	if t, ok := vm.Stage2().(*stage2); ok {
		t.use(nil)
	}
	freeContiguous(vm.pa, vmBytes)
	return nil
}

package svm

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
)

// Sizes in bytes of what a VM and a vCPU take outside the Go heap.
const (
	vmBytes   = uint64(unsafe.Sizeof(vcpu.VMArea{}))
	vcpuBytes = uint64(unsafe.Sizeof(vcpuMem{}))
)

// VM groups the vCPUs that share a stage-2 table.
type VM struct {
	group.Group[*VCPU]
	backend     *Backend
	pa          memory.HPA
	iopm, msrpm memory.HPA
	foreign     bool

	shadow *memory.Shadow // nil without nesting
	offer  nestedOffer
}

func (vm *VM) vcpuBytes() uint64 {
	if vm.shadow != nil {
		return nestedVCPUBytes
	}
	return vcpuBytes
}

// NewVM makes the memory that a VM's vCPUs share.
func (b *Backend) NewVM(s2 memory.Stage2) (vcpu.VM, error) {
	iopm, err := b.maps()
	if err != nil {
		return nil, err
	}
	pa, err := allocContiguous(vmBytes)
	if err != nil {
		return nil, fmt.Errorf("memory of a VM, %d bytes: %w", vmBytes, err)
	}
	vm := &VM{backend: b, pa: pa, iopm: iopm, msrpm: iopm + IOPMSize}
	vm.Open(s2, (*vcpu.VMArea)(frames().Pointer(pa)), tscFrequency())
	return vm, nil
}

// ActForeign implements vcpu.Foreign.
func (vm *VM) ActForeign() {
	if !vm.foreign {
		vm.foreign, vm.msrpm = true, vm.msrpm+MSRPMSize
	}
}

// NewVCPU makes vCPU number id in the state after RESET. All vCPUs of a VM are
// made before the first of them runs.
func (vm *VM) NewVCPU(id uint32) (vcpu.VCPU, error) {
	if err := vm.Vacant(id); err != nil {
		return nil, err
	}
	pa, err := allocContiguous(vm.vcpuBytes())
	if err != nil {
		return nil, fmt.Errorf("memory of vCPU %d, %d bytes: %w", id, vm.vcpuBytes(), err)
	}
	c := (*vcpuMem)(frames().Pointer(pa))
	v := &VCPU{c: c, pa: pa, vm: vm, fetch: code.NewFetcher(vm.Stage2(), frames(), vm.backend.cpu.physBits)}
	vm.initVCPU(v, id)
	if vm.shadow != nil {
		v.initNesting()
	}
	vm.Add(v)
	if reg.TimerIsClock() {
		c.leaveTSC() // the clock may have changed since the backend was made
	}
	return v, nil
}

// initVCPU fills the memory of a new vCPU.
func (vm *VM) initVCPU(v *VCPU, id uint32) {
	b, c := vm.backend, v.c
	c.guest.Weight = 100
	c.vmcbPA = uint64(v.pa) + uint64(unsafe.Offsetof(c.vmcb))
	c.saveMask, c.mxcsr, c.features = b.saveMask, b.cpu.mxcsr, b.features
	c.id = b.nextID.Add(1)
	c.area.ID = id
	c.area.APICID = vm.Area().Cores.APICID(id)
	c.area.Sched = uintptr(unsafe.Pointer(&c.guest))
	c.area.VM = uintptr(unsafe.Pointer(vm.Area()))
	b.initControl(&c.vmcb.Control)
	c.vmcb.Control.IOPMBasePA, c.vmcb.Control.MSRPMBasePA = uint64(vm.iopm), uint64(vm.msrpm)
	c.vmcb.Control.NCR3 = uint64(vm.Stage2().Root())
	if vm.foreign {
		c.foreign = 1
		c.vmcb.Control.InterceptException |= 1 << x86.VectorUD
	}
	apic.Reset(&c.area)
	var s x86.State
	s.Reset()
	for _, x := range transfers {
		x.load(c, &s)
	}
}

// Pause filtering: a guest is stopped when it executes PAUSE this often with
// less than that many cycles between.
const (
	pauseFilterCount  = 3000
	pauseFilterThresh = 128
)

// initControl sets what does not change while a vCPU lives.
func (b *Backend) initControl(ctl *ControlArea) {
	ctl.InterceptCRWrite = InterceptCR4Write
	ctl.InterceptException = interceptException
	ctl.InterceptMisc1, ctl.InterceptMisc2 = interceptMisc1, interceptMisc2
	ctl.InterceptDRRead, ctl.InterceptDRWrite = interceptDR, interceptDR
	if b.features&featureTimer != 0 {
		ctl.interceptTSC()
	}
	if b.cpu.rdpru {
		ctl.InterceptMisc2 |= InterceptRDPRU // shows the host's clocks
	}
	if b.cpu.mcommit {
		ctl.InterceptMisc3 |= InterceptMCOMMIT // not offered to guests
	}
	if b.cpu.has(x86.CPUID8000000AEDXBusLockThreshold) {
		ctl.InterceptMisc3 |= InterceptBusLock
		ctl.BusLockThreshold = 1
	}
	// Without the filter each PAUSE would be an exit, which costs more than
	// the spinning; a time slice ends it then.
	if b.cpu.has(x86.CPUID8000000AEDXPauseFilter) {
		ctl.InterceptMisc1 |= InterceptPAUSE
		ctl.PauseFilterCount = pauseFilterCount
		if b.cpu.has(x86.CPUID8000000AEDXPauseFilterThreshold) {
			ctl.PauseFilterThresh = pauseFilterThresh
		}
	}
	ctl.VIntr = VINTRMasking
	ctl.NestedControl = NPEnable
}

// Close frees what NewVM took.
func (vm *VM) Close() error {
	if err := vm.Group.Close(); err != nil {
		return err
	}
	if vm.shadow != nil {
		vm.shadow.Close()
	}
	freeContiguous(vm.pa, vmBytes)
	return nil
}

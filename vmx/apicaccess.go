package vmx

// The APIC-access page (SDM volume 3C, section 30.4 "Virtualizing Memory-Mapped
// APIC Accesses"). While the control "virtualize APIC accesses" is set, the
// processor serves accesses to one host frame as accesses to the registers of
// the vCPU's local APIC, or makes an exit of them. The frame itself is not
// accessed; it is zero, and each VM has its own.
//
// Stage 2 belongs to all vCPUs of a VM, but the control to each of them: a guest
// that ran without it would find the frame. So stage 2 has the frame only while
// every vCPU is in xAPIC mode, and a vCPU in xAPIC mode always has the control.
// The first access brings the frame there, and a vCPU that comes to its next
// entry in another mode takes it away, which ends with a flush, before it is
// entered. A guest in x2APIC mode, or without a local APIC, finds at that
// address what is there without this control.
//
// The guest may read and write the page but execute nothing there: a fetch is a
// violation of stage 2, which comes before the check for this page. The address
// is never another, because a guest cannot move its APIC.

import (
	"fmt"
	"sync"

	"ringo/memory"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// Values of vcpu.VMArea.APICAccess.
const (
	accessUntried = iota
	accessMapped  // stage 2 has the frame, or is about to have it
	accessRefused // it cannot: untried again when a vCPU enters xAPIC mode
)

// apicAccess is what a VM has of it.
type apicAccess struct {
	frame memory.HPA // 0 if the processor lacks the controls
	lock  sync.Mutex // every change of APICAccess but from refused to untried
}

// makeAPICAccess gives the VM its frame.
func (vm *VM) makeAPICAccess() error {
	if vm.backend.features&featureAPICPage == 0 {
		return nil
	}
	frame, err := frames().Alloc(memory.Page4K)
	if err != nil {
		return fmt.Errorf("APIC-access page of a VM: %w", err)
	}
	vm.access.frame = frame
	return nil
}

// freeAPICAccess takes it back. It is not in stage 2, and no vCPU is left.
func (vm *VM) freeAPICAccess() {
	if vm.access.frame != 0 {
		frames().Free(vm.access.frame, memory.Page4K)
	}
}

// mapAPIC puts the frame into stage 2 if every vCPU is in xAPIC mode. A vCPU
// changes its mode before it looks at APICAccess; here the order is the reverse,
// so that one of both finds the other out.
func (vm *VM) mapAPIC() bool {
	vm.access.lock.Lock()
	defer vm.access.lock.Unlock()
	state := &vm.Area().APICAccess
	if state.Load() == accessMapped {
		return true
	}
	state.Store(accessMapped)
	if vm.allXAPIC() && vm.enterAPIC() == nil {
		return true
	}
	state.Store(accessRefused)
	return false
}

// enterAPIC enters the frame in stage 2. It fails where something else is.
func (vm *VM) enterAPIC() error {
	return vm.Stage2().Map(x86.APICBaseDefault, vm.access.frame, memory.Page4K, memory.Read|memory.Write, memory.WriteBack)
}

// allXAPIC reports whether every vCPU is in xAPIC mode.
func (vm *VM) allXAPIC() bool {
	area := vm.Area()
	for i := range area.NumVCPUs {
		if a := area.Vcpu(i); a != nil && !apic.XAPIC(a) {
			return false
		}
	}
	return true
}

// unmapAPIC takes the frame out of stage 2; then no CPU has a translation to it.
func (vm *VM) unmapAPIC() {
	vm.access.lock.Lock()
	defer vm.access.lock.Unlock()
	area := vm.Area()
	if area == nil || area.APICAccess.Load() != accessMapped {
		return // the VM is closed, or another vCPU was first
	}
	if err := vm.Stage2().Unmap(x86.APICBaseDefault, x86.PageSize4K); err != nil {
		panic(fmt.Sprintf("the APIC-access page cannot leave stage 2: %v", err))
	}
	vm.Stage2().Flush()
	area.APICAccess.Store(accessRefused)
}

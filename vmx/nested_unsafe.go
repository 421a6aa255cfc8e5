package vmx

import (
	"unsafe"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/nest"
	"ringo/vmx/vmcs12"
	"ringo/x86"
)

// nestedMem is the memory of a vCPU that may run a hypervisor (L1) and its guest (L2). Both levels share the one
// hardware VMCS, and vcpuHead.regs holds the registers of the running level.
type nestedMem struct {
	vcpuMem
	_ [pageSize - unsafe.Sizeof(vcpuMem{})%pageSize]byte

	// Pages for the processor, which never gets one of L1.
	l2Bitmap                    [bitmapSize]byte
	l2APIC                      vcpu.APICPage // only its TPR is used
	shadowVMCS                  [pageSize]byte
	vmreadBitmap, vmwriteBitmap [pageSize]byte

	nestedState
	caps  vmcs12.Caps
	cache nest.Cache
	// passed holds the host's MSR bitmaps at the offsets in passedBytes: first without SPEC_CTRL passed, then with it.
	passed [2][len(passedBytes)]byte

	// checked says that v12 has passed Caps.Check with these primary controls, and that L1 has since written
	// only to the shadow VMCS. Of the fields there, Check reads those controls and the event to inject.
	checked        bool
	checkedPrimary uint32

	controlsDue bool   // the hardware VMCS has the controls of another level or entry
	shadowLive  bool   // the shadow VMCS is up to date, and L1 may have written to it
	timerWakes  bool   // guest.WakeTSC includes L1's preemption timer
	exitAtOnce  bool   // the next entry into L2 only delivers its event
	eptpIn      uint64 // what the hardware VMCS has in L2
	lastEPTP    uint64 // L1's at its last entry; 0 after INVEPT
	l2TLB       l2TLB
}

// nestedState is what a snapshot has. The zero value is a processor outside VMX operation.
type nestedState struct {
	phase       phase
	vmxOn       bool
	hasCurrent  bool
	enlightened bool // the current VMCS is an enlightened one, which lives in L1's memory between entries
	initHeld    bool // an INIT waits for L2 or for VMXOFF
	monitorTrap bool // an emulated instruction of L2 has ended under the monitor trap flag
	// listDue says that the entry has an MSR list, which must wait until the processor has accepted L2's state.
	listDue bool

	vmxonAt, currentAt uint64
	// v12 is the private copy of the current VMCS. No instruction of L1 reaches it from the checks of an
	// entry until the exit.
	v12 vmcs12.VMCS

	listIndex  uint32 // the next entry of the phase's MSR list
	enteredTPR uint32 // what L1's virtual-APIC page had at the entry
	timerEnd   uint64 // L1's TSC at which its preemption timer expires

	// listed is the entry of an MSR list that is being served, and answer is its result.
	listed listEntry
	answer vcpu.MSRResult

	// What L1 keeps if the entry fails.
	l1EFER, l1PAT uint64
	l1NMIBlocked  bool
}

// phase is a step of the cycle from L1 to L2 and back. Each can wait for Go, so snapshots have these numbers.
type phase uint8

const (
	phaseL1        phase = iota
	phaseExitLoad        // L1's host state is loaded; its MSR list follows
	phaseEntryLoad       // the processor has accepted L2's state; the MSR list follows
	phaseEntering        // the processor has yet to check L2's state, or to inject L1's event
	phaseL2
	phaseExiting // v12 has the exit information; L2's MSRs and state have yet to be stored
)

func (n *nestedMem) inL2() bool { return n.phase >= phaseEntryLoad }

const nestedBytes = uint64(unsafe.Sizeof(nestedMem{}))

// nested returns the whole memory of a vCPU that has nesting set.
func (c *vcpuMem) nested() *nestedMem { return (*nestedMem)(unsafe.Pointer(c)) }

// Distances of the processor's pages from the VMCS.
const (
	toL2Bitmap      = uint64(unsafe.Offsetof(nestedMem{}.l2Bitmap) - unsafe.Offsetof(vcpuMem{}.vmcs))
	toL2APIC        = uint64(unsafe.Offsetof(nestedMem{}.l2APIC) - unsafe.Offsetof(vcpuMem{}.vmcs))
	toShadowVMCS    = uint64(unsafe.Offsetof(nestedMem{}.shadowVMCS) - unsafe.Offsetof(vcpuMem{}.vmcs))
	toVMREADBitmap  = uint64(unsafe.Offsetof(nestedMem{}.vmreadBitmap) - unsafe.Offsetof(vcpuMem{}.vmcs))
	toVMWRITEBitmap = uint64(unsafe.Offsetof(nestedMem{}.vmwriteBitmap) - unsafe.Offsetof(vcpuMem{}.vmcs))
)

// l1Memory returns the T at a physical address of L1. The caller has checked the alignment, so that the T lies within
// one page. Other vCPUs may change it at any moment. If the page is missing, l1Memory sets reasonPage and returns nil,
// and the loop must return to Go.
func l1Memory[T any](n *nestedMem, gpa uint64, write bool) *T { return (*T)(n.pointer(gpa, write)) }

func (n *nestedMem) pointer(gpa uint64, write bool) unsafe.Pointer {
	page := n.cache.Page(n.area.VMArea(), memory.GPA(gpa), write)
	if page == nil {
		n.reason = reasonPage
		return nil
	}
	return unsafe.Add(page, gpa&x86.PageOffset4K)
}

// hostBitmap returns one of the host's MSR bitmaps.
func hostBitmap(pa uint64) *[bitmapSize]byte {
	return (*[bitmapSize]byte)(frames().Pointer(memory.HPA(pa)))
}

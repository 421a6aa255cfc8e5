package svm

// This file is part of the loop in the nucleus. It has the state of a vCPU that can run a hypervisor (L1) and its guest
// (L2). Both levels use the vCPU's one VMCB. The VMCB that L1 passes to VMRUN is only data, which is copied in and out.

import (
	"unsafe"

	"ringo/memory"
	"ringo/vcpu/nest"
)

// nestedMem is the additional memory of such a vCPU. It begins at the first page boundary behind the vcpuMem.
type nestedMem struct {
	msrpm [MSRPMSize]byte // L2's: it intercepts what the host or L1 does
	nestedState

	offer nestedOffer
	cache nest.Cache
	// passed lists the bytes of the host's MSRPM that let some access pass. An entry with all bits set ends the list.
	passed [16]struct {
		offset uint16
		bits   uint8
	}
	// Host-physical addresses.
	l1Root, l1MSRPM, l2MSRPM uint64

	// parked is the ASID of the level that does not run. parkedAck is the stage-2 generation for which that ASID is
	// valid.
	parked    guestASID
	parkedAck uint64
	// lastASID and lastKey are the ASID and the nested page table with which L1 last ran L2.
	lastASID uint32
	lastKey  uint64

	syncDue   bool // L1 has flushed its TLB, and the shadow tables have stale sources
	mergeDue  bool // msrpm was merged for an earlier entry
	pageDue   bool // Go must provide the page that cache has missed
	forceExit bool // another event waits, so L2 must exit right after the delivery of this entry's event
}

// nestedState is the architectural part of nestedMem, which snapshots carry.
type nestedState struct {
	hsave    uint64 // VM_HSAVE_PA. As on newer processors, nothing is stored there.
	gifClear bool   // unless the VMCB holds GIF
	initHeld bool   // an INIT waits for GIF

	// While L2 runs:
	vmcb     uint64 // the address of L1's VMCB
	controls nestedControls
	l1       levelState // RIP is behind the VMRUN
	injected bool       // vcpuHead.event is L1's
	exit     nestedExit
}

// nestedOffer is the processor that L1 sees.
type nestedOffer struct {
	efer              uint64
	physBits          uint8
	npt, nrip, decode bool
}

func (o *nestedOffer) isPage(gpa uint64) bool { return gpa%pageSize == 0 && gpa>>o.physBits == 0 }

const (
	nestedOffset    = (vcpuBytes + pageSize - 1) &^ (pageSize - 1)
	nestedVCPUBytes = nestedOffset + uint64(unsafe.Sizeof(nestedMem{}))
)

// nested returns the vCPU's nestedMem, which exists only if c.nesting is set.
func (c *vcpuMem) nested() *nestedMem {
	return (*nestedMem)(unsafe.Add(unsafe.Pointer(c), nestedOffset))
}

// intercepts holds all intercept bits of a VMCB. The number of each bit is the code of its exit.
type intercepts [3]uint64

func (ctl *ControlArea) intercepts() *intercepts { return (*intercepts)(unsafe.Pointer(ctl)) }

func (i *intercepts) has(code ExitCode) bool { return code/64 < 3 && i[code/64]>>(code%64)&1 != 0 }

// guestPage returns a page of L1's memory. If the page is missing, it returns nil, and the next prepare has Go provide
// it.
func (c *vcpuMem) guestPage(gpa uint64, write bool) *[pageSize]byte {
	n := c.nested()
	p := n.cache.Page(c.area.VMArea(), memory.GPA(gpa), write)
	if p == nil {
		n.pageDue, c.busy = true, 1
	}
	return (*[pageSize]byte)(p)
}

// guestVMCB returns L1's VMCB at gpa, or nil as guestPage does. Another vCPU may change the VMCB at any moment.
func (c *vcpuMem) guestVMCB(gpa uint64, write bool) *VMCB {
	return (*VMCB)(unsafe.Pointer(c.guestPage(gpa, write)))
}

package svm

// This file is part of the loop in the nucleus: the state of a vCPU that can run a hypervisor (L1) and
// its guest (L2). Both levels use the one VMCB. L1's own VMCB is only data, which is copied in and out.

import (
	"unsafe"

	"ringo/memory"
	"ringo/vcpu/nest"
)

// nestedMem follows the vcpuMem of such a vCPU, at the next page.
type nestedMem struct {
	msrpm [MSRPMSize]byte // L2's: it intercepts what the host or L1 does
	nestedState

	offer nestedOffer
	cache nest.Cache
	// passed are the bytes of the host's MSRPM that let an access pass, up to one with all bits set.
	passed [16]struct {
		offset uint16
		bits   uint8
	}
	// Host-physical addresses.
	l1Root, l1MSRPM, l2MSRPM uint64

	// parked is the ASID of the level that does not run, and parkedAck the generation that it knows.
	parked    guestASID
	parkedAck uint64
	// lastASID and lastKey are those of the controls under which L2's ASID was last used.
	lastASID uint32
	lastKey  uint64

	syncDue   bool // L1 has flushed its TLB, and the shadow tables have stale sources
	mergeDue  bool // msrpm is that of an earlier entry
	pageDue   bool // Go shall provide the page that cache has missed
	forceExit bool // something waits for the delivery of this entry's event
}

// nestedState is the architectural part, which snapshots carry.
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

// nested is valid if c.nesting is set.
func (c *vcpuMem) nested() *nestedMem {
	return (*nestedMem)(unsafe.Add(unsafe.Pointer(c), nestedOffset))
}

// intercepts are all intercept bits of a VMCB. The number of each is its exit code.
type intercepts [3]uint64

func (ctl *ControlArea) intercepts() *intercepts { return (*intercepts)(unsafe.Pointer(ctl)) }

func (i *intercepts) has(code ExitCode) bool { return code/64 < 3 && i[code/64]>>(code%64)&1 != 0 }

// guestPage returns a page of L1's memory. If that is nil, the next prepare has Go provide it.
func (c *vcpuMem) guestPage(gpa uint64, write bool) *[pageSize]byte {
	n := c.nested()
	p := n.cache.Page(c.area.VMArea(), memory.GPA(gpa), write)
	if p == nil {
		n.pageDue, c.busy = true, 1
	}
	return (*[pageSize]byte)(p)
}

// guestVMCB is guestPage for a VMCB. Another vCPU may change it at any moment.
func (c *vcpuMem) guestVMCB(gpa uint64, write bool) *VMCB {
	return (*VMCB)(unsafe.Pointer(c.guestPage(gpa, write)))
}

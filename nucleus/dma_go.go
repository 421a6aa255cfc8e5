package nucleus

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"unsafe"

	"ringo/memory"
)

// Memory as devices see it: by host-physical addresses, unless an IOMMU stands between.

// AllocBelow allocates contiguous memory for a device that reaches only addresses below limit; 0 is no limit.
// FreeContiguous gives it back.
func AllocBelow(n, limit uint64) (memory.HPA, error) {
	order := orderFor(n)
	if n == 0 || order > maxOrder {
		return 0, fmt.Errorf("%d bytes in one piece, at most 1 GiB: %w", n, memory.ErrNoFrames)
	}
	p, _, _ := syscall.RawSyscall(callAllocBlock, uintptr(order), uintptr(limit), 0)
	if p == 0 {
		where := ""
		if limit != 0 {
			where = fmt.Sprintf(" below %#x", limit)
		}
		return 0, fmt.Errorf("%d bytes in one piece%s, %d bytes free in all: %w", n, where, frameFree.Load()*pageSize, memory.ErrNoFrames)
	}
	clear(unsafe.Slice((*byte)(unsafe.Pointer(physPtr(phys(p)))), pageSize<<order))
	return memory.HPA(p), nil
}

// PhysOf returns the host-physical address of p and how many bytes from there on
// follow each other in physical memory as they do in the program's: all of it for
// frames, the rest of the page for the Go heap. What is in use does not move: the
// collector moves stacks only, and the nucleus takes back free pages only.
func PhysOf(p unsafe.Pointer) (a memory.HPA, n uint64) {
	v := uintptr(p)
	if v >= directBase && v < threadArea {
		return phys(v - directBase), uint64(threadArea - v)
	}
	e := walk(v, 0, false)
	if e == nil || atomic.LoadUint64(e)&pteP == 0 {
		// Never touched: this makes the page present without changing it.
		atomic.AddUint32((*uint32)(unsafe.Pointer(v&^3)), 0)
		e = walk(v, 0, false)
	}
	off := v & (pageSize - 1)
	return phys(atomic.LoadUint64(e)&pteAddr) + phys(off), uint64(pageSize - off)
}

// PCISegments returns where the firmware's tables say that the configuration space of PCI buses is;
// nothing where it is reached by ports only.
func PCISegments() []PCISegment { return acpi.segments[:acpi.nSegment] }

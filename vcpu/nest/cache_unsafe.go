package nest

// This file is part of the loop in the nucleus.

import (
	"unsafe"

	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// Cache is one vCPU's way to L1's memory. It holds no Go pointer, and begins zeroed.
type Cache struct {
	pages [16]page
	// missing is the page that Page did not find last, and how it was wanted.
	missing       memory.GPA
	missingAccess memory.Prot

	roots [8]memory.ShadowRoot // the last one used comes first
}

type page struct {
	gpa        memory.GPA
	generation uint64
	address    uintptr // 0: unused
	writable   bool
}

// Page returns the start of the page of RAM that holds g. If that is nil, the loop leaves for Memory.Provide.
//
// The caller is in its run function, where a stage-2 flush waits for it. The pointer is valid until it
// leaves that or acknowledges a generation. Other vCPUs may change the page at any moment.
func (c *Cache) Page(vm *vcpu.VMArea, g memory.GPA, write bool) unsafe.Pointer {
	g &^= x86.PageOffset4K
	p, generation := &c.pages[(g>>12^g>>16)%memory.GPA(len(c.pages))], vm.Stage2Generation.Load()
	if p.gpa != g || p.generation != generation || p.address == 0 || write && !p.writable {
		*p = page{g, generation, vm.Memory.Page(g, write), write}
		if p.address == 0 {
			c.missing, c.missingAccess = g, memory.Read
			if write {
				c.missingAccess |= memory.Write
			}
		}
	}
	return unsafe.Add(nil, p.address)
}

// Root returns the shadow for one of L1's tables. It is called before every entry into L2, after the
// generation of stage 2 is acknowledged. An unknown table gets the empty root, so L2 faults at once.
func (c *Cache) Root(vm *vcpu.VMArea, key uint64) memory.HPA {
	epoch := vm.Shadow.Epoch.Load()
	for i := range c.roots {
		if r := &c.roots[i]; r.Key == key && r.Epoch == epoch && r.HPA != 0 {
			return r.HPA
		}
	}
	return vm.Shadow.Empty
}

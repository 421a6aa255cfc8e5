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

	// holes is a ring of the pages that Provide has found to be no RAM. It has room for all pages of one instruction.
	holes     [16]hole
	holeCount uint
	// standIn takes the place of such a page. Each use fills it anew, which drops the writes.
	standIn words
}

type words [x86.PageSize4K / 8]uint64

type hole struct {
	gpa  memory.GPA
	kind memory.PageKind
}

type page struct {
	gpa        memory.GPA
	generation uint64
	address    uintptr // 0: unused
	writable   bool
}

// Page returns the start of the page that holds g. If that is nil, the loop leaves for Memory.Provide.
// A page without RAM acts as it does for a processor: see memory.PageKind.
//
// The caller is in its run function, where a stage-2 flush waits for it. The pointer is valid until it
// leaves that or acknowledges a generation. Other vCPUs may change the page at any moment.
func (c *Cache) Page(vm *vcpu.VMArea, g memory.GPA, write bool) unsafe.Pointer {
	g &^= x86.PageOffset4K
	p, generation := &c.pages[(g>>12^g>>16)%memory.GPA(len(c.pages))], vm.Stage2Generation.Load()
	if p.gpa != g || p.generation != generation || p.address == 0 || write && !p.writable {
		*p = page{g, generation, vm.Memory.Page(g, write), write}
		if p.address == 0 {
			return c.miss(vm, g, write)
		}
	}
	return unsafe.Add(nil, p.address)
}

// miss returns the stand-in if g is a known hole. Otherwise it notes what Provide must do, and returns nil.
func (c *Cache) miss(vm *vcpu.VMArea, g memory.GPA, write bool) unsafe.Pointer {
	c.missing, c.missingAccess = g, memory.Read
	switch c.kind(g) {
	case memory.NoMemory:
		for i := range &c.standIn {
			c.standIn[i] = ^uint64(0)
		}
		return unsafe.Pointer(&c.standIn)
	case memory.ROM:
		rom := (*words)(unsafe.Add(nil, vm.Memory.Page(g, false)))
		if rom == nil {
			return nil
		}
		for i := range &c.standIn {
			c.standIn[i] = rom[i]
		}
		return unsafe.Pointer(&c.standIn)
	}
	if write {
		c.missingAccess |= memory.Write
	}
	return nil
}

func (c *Cache) kind(g memory.GPA) memory.PageKind {
	for i := range min(c.holeCount, uint(len(c.holes))) {
		if h := &c.holes[i]; h.gpa == g {
			return h.kind
		}
	}
	return memory.RAM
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

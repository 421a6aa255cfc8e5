package vmx

// This file is part of the loop in the nucleus. It reads and writes the operands of L1's VMX instructions, in 64-bit
// mode. An access that is not done has either raised an exception, or set reasonPage; L1 then repeats the instruction.

import (
	"sync/atomic"

	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// operands is the VM-exit instruction information (SDM volume 3C, section 28.2.5).
type operands uint32

const (
	operandScale     = 3
	operandAddress32 = 1 << 7
	operandRegister  = 1 << 10
	operandNoIndex   = 1 << 22
	operandNoBase    = 1 << 27
)

func (o operands) first() uint64   { return uint64(o >> 3 & 15) }
func (o operands) segment() uint64 { return uint64(o >> 15 & 7) }
func (o operands) index() uint64   { return uint64(o >> 18 & 15) }
func (o operands) base() uint64    { return uint64(o >> 23 & 15) }
func (o operands) second() uint64  { return uint64(o >> 28) }

// gpr returns a general register.
func (c *vcpuMem) gpr(i uint64) uint64 {
	if i != x86.RSP {
		return c.area.GPR[i]
	}
	c.fetch(partSP)
	return c.regs[regRSP]
}

// address returns the linear address of the memory operand.
func (n *nestedMem) address(o operands) uint64 {
	a := vmread(uint64(vmcs.FieldExitQualification))
	if o&operandNoBase == 0 {
		a += n.gpr(o.base())
	}
	if o&operandNoIndex == 0 {
		a += n.gpr(o.index()) << (o & operandScale)
	}
	if o&operandAddress32 != 0 {
		a = uint64(uint32(a))
	}
	if s := o.segment(); s >= x86.FS {
		n.fetch(partSeg)
		a += n.regs[regBase+s]
	}
	return a
}

// access reads words from the memory operand, or writes them there.
func (n *nestedMem) access(o operands, words []uint64, write bool) (done bool) {
	n.fetch(partCR)
	first := n.address(o)
	last := first + 8*uint64(len(words)) - 1
	if cr4 := n.regs[regCR4]; !vmcs12.Canonical(first, cr4) || !vmcs12.Canonical(last, cr4) {
		vector := uint8(x86.VectorGP)
		if o.segment() == x86.SS {
			vector = x86.VectorSS
		}
		n.raise(vector, true, 0)
		return false
	}
	page := n.linearPage(first, write)
	next := page
	if page != nil && first^last >= pageSize {
		next = n.linearPage(last&^x86.PageOffset4K, write)
	}
	if next == nil {
		return false
	}
	at := first % pageSize
	for i := range 8 * uint(len(words)) {
		if at == pageSize {
			page, at = next, 0
		}
		if write {
			page[at] = byte(words[i/8] >> (i % 8 * 8))
		} else {
			words[i/8] = words[i/8]>>8 | uint64(page[at])<<56
		}
		at++
	}
	return true
}

// linearPage walks L1's page tables for a data access at CPL 0 (SDM volume 3A, section 4.5). insn.Walk
// cannot run in the nucleus.
func (n *nestedMem) linearPage(a uint64, write bool) *[pageSize]byte {
	shift := uint(x86.LinearBits4 - 9)
	if n.regs[regCR4]&x86.CR4LA57 != 0 {
		shift = x86.LinearBits5 - 9
	}
	for e, rights := n.regs[regCR3], ^uint64(0); ; shift -= 9 {
		at := e&x86.PTEAddrMask + a>>shift%512*8
		slot := l1Memory[atomic.Uint64](n, at, false)
		if slot == nil {
			return nil
		}
		e = slot.Load()
		rights &= e
		isPage, flags := shift == x86.PageShift || e&x86.PTEPageSize != 0, uint64(x86.PTEAccessed)
		switch {
		case e&x86.PTEPresent == 0:
			return n.pageFault(a, 0, write)
		case e&n.reservedBits(shift, isPage) != 0:
			return n.pageFault(a, x86.PFPresent|x86.PFReserved, write)
		case isPage && !n.permits(rights, write):
			return n.pageFault(a, x86.PFPresent, write)
		case isPage && write:
			flags |= x86.PTEDirty
		}
		if flags&^e != 0 {
			if slot = l1Memory[atomic.Uint64](n, at, true); slot == nil || !slot.CompareAndSwap(e, e|flags) {
				return nil
			}
		}
		if isPage {
			offset := uint64(1)<<shift - pageSize
			return l1Memory[[pageSize]byte](n, e&x86.PTEAddrMask&^offset|a&offset, write)
		}
	}
}

// reservedBits returns the bits that must be clear in a page table entry that covers 1<<shift bytes.
func (n *nestedMem) reservedBits(shift uint, isPage bool) uint64 {
	bits, size := uint64(1)<<x86.MaxPhysBits-1<<n.caps.PhysAddrBits, uint64(1)<<shift
	if n.regs[regEFER]&x86.EFERNXE == 0 {
		bits |= x86.PTENX
	}
	switch {
	case size > x86.PageSize1G, size == x86.PageSize1G && !n.caps.Page1G:
		bits |= x86.PTEPageSize
	case isPage && size > pageSize:
		bits |= size - 2*x86.PTEPATLarge
	}
	return bits
}

func (n *nestedMem) permits(rights uint64, write bool) bool {
	if rights&x86.PTEUser != 0 && n.regs[regCR4]&x86.CR4SMAP != 0 && n.regs[regRFLAGS]&x86.FlagAC == 0 {
		return false
	}
	return !write || rights&x86.PTEWrite != 0 || n.regs[regCR0]&x86.CR0WP == 0
}

// pageFault raises #PF, and returns no page.
func (n *nestedMem) pageFault(a uint64, code uint32, write bool) *[pageSize]byte {
	if write {
		code |= x86.PFWrite
	}
	n.raise(x86.VectorPF, true, code)
	n.eventCR2, n.eventHasCR2 = a, 1
	return nil
}

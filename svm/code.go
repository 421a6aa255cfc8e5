package svm

// This file is part of the loop in the nucleus. It answers how long the
// instruction is that caused the exit. Processors with NRIPS say so; on others
// Go decodes the instruction once (package code).

import (
	"ringo/vcpu/code"
	"ringo/x86"
	"ringo/x86/insn"
)

// codeTagShadowed keeps an L2 with its own physical addresses from finding the instructions of L1.
const codeTagShadowed = 1 << 32

// place is where the processor fetched the instruction that caused the exit.
// The bits of the mode do not overlap.
func (c *vcpuMem) place() code.Place {
	s := &c.vmcb.Save
	return code.Place{
		RIP: s.RIP, CR3: s.CR3, CSBase: s.CS.Base, Generation: c.ack.Load(),
		Mode: s.CR0&(x86.CR0PE|x86.CR0PG) | s.CR4&(x86.CR4PSE|x86.CR4PAE|x86.CR4LA57) |
			s.EFER&x86.EFERLMA | uint64(s.CS.Attrib)<<40 | c.codeTag,
	}
}

// source tells Go where to fetch the guest's instruction, under the present generation of stage 2.
func (v *VCPU) source() code.Source {
	s := &v.c.vmcb.Save
	p := v.c.place()
	p.Generation = v.vm.Area().Stage2Generation.Load()
	source := code.Source{
		Place: p, CR0: s.CR0, CR4: s.CR4, EFER: s.EFER, RFLAGS: s.RFLAGS, CPL: s.CPL, Size: codeSize(s),
	}
	if v.c.shadowed() {
		source.Nested = v
	}
	return source
}

// codeSize is the size of the code that the guest executes.
func codeSize(s *SaveArea) insn.Mode {
	switch {
	case s.EFER&x86.EFERLMA != 0 && s.CS.Attrib&attribL != 0:
		return insn.Mode64
	case s.CS.Attrib&attribDB != 0:
		return insn.Mode32
	}
	return insn.Mode16
}

// nextRIP is where the guest continues behind the instruction that caused the
// exit; ok is false if Go has to find out.
func (c *vcpuMem) nextRIP() (rip uint64, ok bool) {
	s := &c.vmcb.Save
	if c.features&featureNRIP != 0 {
		return c.vmcb.Control.NRIP, true
	}
	if c.resumeLen != 0 {
		return advance(s, uint64(c.resumeLen)), true
	}
	p := c.place()
	e := c.code.At(s.RIP)
	if !e.Holds(&p) {
		return 0, false
	}
	return advance(s, e.Length()), true
}

// advance adds n to RIP, which is 64 bits wide in 64-bit mode only.
func advance(s *SaveArea, n uint64) uint64 {
	rip := s.RIP + n
	if s.EFER&x86.EFERLMA == 0 || s.CS.Attrib&attribL == 0 {
		rip = uint64(uint32(rip))
	}
	return rip
}

// stepOver completes the instruction that caused the exit: RIP moves behind
// it, an interrupt shadow and RF end, and a guest that single-steps gets its
// trap.
func (c *vcpuMem) stepOver(rip uint64) {
	s := &c.vmcb.Save
	s.RIP = rip
	c.vmcb.Control.InterruptShadow &^= ShadowActive
	if s.RFLAGS&(x86.FlagTF|x86.FlagRF) == 0 {
		return
	}
	s.RFLAGS &^= x86.FlagRF
	if s.RFLAGS&x86.FlagTF != 0 {
		s.DR6 |= x86.DR6BS
		c.raiseDebug()
	}
}

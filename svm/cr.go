package svm

// This file is part of the loop in the nucleus: what CR0 (cr0.go) and CR4 (cr4.go) share.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
)

// exitWriteCR finishes a MOV to CR0 or CR4. Kernels flush the TLB and patch their code in this
// way, and a BIOS changes modes.
func (c *vcpuMem) exitWriteCR(cr uint8) (nucleus.Verdict, bool) {
	source, next, ok := c.decodeWriteCR()
	if !ok {
		return nucleus.VerdictExit, true
	}
	s, v := &c.vmcb.Save, c.area.GPR[source&crRegMask]
	switch source { // the VMCB has these
	case x86.RAX:
		v = s.RAX
	case x86.RSP:
		v = s.RSP
	}
	if !c.writeCR(cr, v) {
		return nucleus.VerdictExit, true
	}
	c.area.CountFast(vcpu.KindCR)
	c.stepOver(next)
	return 0, false
}

// decodeWriteCR returns the source register of an intercepted MOV to a control register, and the
// next RIP. Without decode assists it uses the instruction that Go cached at an earlier exit.
func (c *vcpuMem) decodeWriteCR() (source uint8, next uint64, ok bool) {
	ctl := &c.vmcb.Control
	if c.features&(featureDecode|featureNRIP) == featureDecode|featureNRIP {
		return uint8(ctl.ExitInfo1 & crRegMask), ctl.NRIP, ctl.ExitInfo1&crMOV != 0
	}
	p := c.place()
	e := c.code.At(p.RIP)
	if !e.Holds(&p) {
		return 0, 0, false
	}
	source, ok = crSource(e.Bytes())
	return source, advance(&c.vmcb.Save, e.Length()), ok
}

// writeCR moves a general register to CR0 or CR4. It reports false, and has done nothing,
// if the owner has to look at the value.
func (c *vcpuMem) writeCR(cr uint8, v uint64) bool {
	if s := &c.vmcb.Save; s.EFER&x86.EFERLMA == 0 || s.CS.Attrib&attribL == 0 {
		v = uint64(uint32(v)) // of a 32-bit register
	}
	if cr == 0 {
		return c.writeCR0(v)
	}
	return c.writeCR4(v)
}

// interceptCR sets or clears a bit of InterceptCRRead or InterceptCRWrite.
func (ctl *ControlArea) interceptCR(field *uint16, bit uint16, on bool) {
	if (*field&bit != 0) != on {
		*field ^= bit
		ctl.dirty(CleanI)
	}
}

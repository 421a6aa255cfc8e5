package vmx

// This file is part of the loop in the nucleus. It serves the MSRs whose
// whole state is in the Area or the backend's memory; every other goes to Go.

import (
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// The x2APIC's range of MSRs, and its EOI register.
const (
	x2APICFirst = x86.MSRx2APICBase
	x2APICLast  = x86.MSRx2APICLast
	msrEOI      = x86.MSRx2APICBase + vcpu.APICEOI
)

// fastRDMSR reads an MSR into v.
func (c *vcpuMem) fastRDMSR(msr uint32) (v uint64, r loop.Result) {
	if v, r = loop.ReadMSR(&c.area, msr, c.now); r != loop.ToGo {
		return v, r
	}
	if msr == x86.MSREFER {
		return c.regs[regEFER], loop.Done
	}
	if p := c.syscallMSR(msr); p != nil {
		return *p, loop.Done
	}
	return 0, loop.ToGo
}

// fastWRMSR writes v to an MSR.
func (c *vcpuMem) fastWRMSR(msr uint32, v uint64) loop.Result {
	if loop.IsX2APIC(msr) {
		return c.x2APICWrite(msr, v)
	}
	act, r := loop.WriteMSR(&c.area, msr, v, c.now)
	if act != 0 {
		c.busy = 1
	}
	if r != loop.ToGo {
		return r
	}
	if p := c.syscallMSR(msr); p != nil {
		return c.writeSyscall(msr, p, v)
	}
	if apic.IsSynthetic(&c.area, msr) {
		c.statusDue, c.busy = statusAll, 1 // the processor may be delivering interrupts by itself
		return c.actAPIC(apic.WriteSynthetic(&c.area, msr, v, c.now))
	}
	return loop.ToGo
}

// syscallMSR is where the vCPU keeps a register of SYSCALL, or nil.
func (c *vcpuMem) syscallMSR(msr uint32) *uint64 {
	switch msr {
	case x86.MSRSTAR:
		return &c.syscall.star
	case x86.MSRLSTAR:
		return &c.syscall.lstar
	case x86.MSRCSTAR:
		return &c.syscall.cstar
	case x86.MSRSFMASK:
		return &c.syscall.sfmask
	}
	return nil
}

// writeSyscall writes one. Writes are intercepted because guests make them
// once, so that the registers need not be read at the end of each turn.
func (c *vcpuMem) writeSyscall(msr uint32, p *uint64, v uint64) loop.Result {
	switch msr {
	case x86.MSRLSTAR, x86.MSRCSTAR:
		if !c.canonical(v) {
			return loop.Fault
		}
	case x86.MSRSFMASK:
		v &= 0xFFFF_FFFF
	}
	*p = v
	if c.syscallLive() && msr != x86.MSRCSTAR {
		reg.WriteMSR(msr, v)
	}
	return loop.Done
}

// canonical reports whether the processor takes v as a linear address.
func (c *vcpuMem) canonical(v uint64) bool { return c.makeCanonical(v) == v }

// makeCanonical returns the address of which the processor has the bits of v. With
// 5-level paging it takes the wider ones whatever CR4 says (SDM volume 3A,
// section 4.5.2).
func (c *vcpuMem) makeCanonical(v uint64) uint64 {
	unused := 64 - c.linearBits
	return uint64(int64(v<<unused) >> unused)
}

// x2APICWrite writes a register of the local APIC and does what follows.
func (c *vcpuMem) x2APICWrite(msr uint32, v uint64) loop.Result {
	a := &c.area
	var act apic.Action
	if msr == msrEOI && v == 0 && apic.X2APIC(a) { // the most frequent one
		act = apic.EOI(a)
	} else {
		act = apic.WriteMSR(a, msr, v, c.now)
	}
	return c.actAPIC(act)
}

// actAPIC does what follows from a write of a register of the local APIC.
func (c *vcpuMem) actAPIC(act apic.Action) loop.Result {
	a := &c.area
	if act&(apic.ActionTimer|apic.ActionCheckPending) != 0 {
		c.busy = 1 // an interrupt to oneself is seen without it
	}
	c.reasonData = uint64(act.Vector())
	if act&apic.ActionIPI != 0 {
		apic.Send(a.VMArea(), a, apic.ICR(a), wakeArea)
	}
	return loop.Written(act)
}

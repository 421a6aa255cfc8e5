package svm

// This file is part of the loop in the nucleus. It serves the MSRs whose
// whole state is in the Area or the VMCB; every other goes to Go.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// fastRDMSR reads an MSR into v.
func (c *vcpuMem) fastRDMSR(msr uint32) (v uint64, r loop.Result) {
	switch msr {
	case x86.MSREFER:
		return c.efer(), loop.Done
	case x86.MSRDebugCtl: // KVM reads it before each entry
		return c.vmcb.Save.DBGCTL, loop.Done
	case x86.MSRTSC:
		return c.levelTSC(), loop.Done
	}
	return loop.ReadMSR(&c.area, msr, c.left)
}

// fastWRMSR writes v to an MSR.
func (c *vcpuMem) fastWRMSR(msr uint32, v uint64) loop.Result {
	if loop.IsX2APIC(msr) {
		if !apic.X2APIC(&c.area) {
			return loop.Fault
		}
		return c.actAPIC(apic.Write(&c.area, msr-x86.MSRx2APICBase, v, c.left))
	}
	if apic.IsSynthetic(&c.area, msr) {
		return c.actAPIC(apic.WriteSynthetic(&c.area, msr, v, c.left))
	}
	act, r := loop.WriteMSR(&c.area, msr, v, c.left)
	if act != 0 {
		c.busy = 1
	}
	if r == loop.ToGo && msr == x86.MSRVirtSpecCtrl && c.usesSSBD != 0 {
		return c.writeSSBD(cpuRecord(nucleus.VendorCPU()), v)
	}
	return r
}

// actAPIC does what follows from a write of a register of the local APIC.
func (c *vcpuMem) actAPIC(act apic.Action) loop.Result {
	a := &c.area
	c.busy = 1
	c.reasonData = uint64(act.Vector())
	if act&apic.ActionIPI != 0 {
		apic.Send(a.VMArea(), a, apic.ICR(a), wakeArea)
	}
	return loop.Written(act)
}

// wakeArea makes another vCPU look at its Area.
func wakeArea(a *vcpu.Area) {
	if a.Sched != 0 {
		areaGuest(a).Wake()
	}
}

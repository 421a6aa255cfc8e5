package svm

// This file is part of the loop in the nucleus: what happens after an exit.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// handle serves the exit in the VMCB. stop says that the verdict holds;
// without it the guest is entered again.
func (c *vcpuMem) handle() (v nucleus.Verdict, stop bool) {
	code := ExitCode(c.vmcb.Control.ExitCode)
	c.reason = reasonExit
	if c.step.on != 0 && !c.endStep(true) {
		return 0, false // #DB ended our own step
	}
	switch code {
	case ExitCPUID:
		return c.exitCPUID()
	case ExitMSR:
		return c.exitMSR()
	case ExitHLT:
		return c.exitHLT()
	case ExitRDTSC, ExitRDTSCP:
		return c.exitTSC(code == ExitRDTSCP)
	case ExitVINTR:
		c.area.CountFast(vcpu.KindIntrWindow)
		return 0, false
	case ExitIRET:
		c.area.CountFast(vcpu.KindNMIWindow)
		c.reachedIRET()
		return 0, false
	case ExitBusLock:
		return c.exitBusLock()
	case ExitPAUSE:
		return c.exitPAUSE()
	case ExitVMMCALL:
		return c.exitVMMCALL()
	case ExitWBINVD, ExitINVD:
		return c.exitCache()
	case ExitExcp + x86.VectorDB:
		c.area.CountFast(vcpu.KindException)
		c.raiseDebug()
		return 0, false
	case ExitExcp + x86.VectorAC:
		c.area.CountFast(vcpu.KindException)
		c.raise(x86.VectorAC, true, uint32(c.vmcb.Control.ExitInfo1))
		return 0, false
	}
	switch {
	case code == ExitNPF:
		return c.exitNPF()
	case c.nesting && (code >= ExitVMRUN && code <= ExitCLGI || code == ExitINVLPGA):
		return c.exitSVM(code)
	case code == ExitCRWrite+4:
		return c.exitWriteCR(4)
	case code == ExitCRWrite, code == ExitCR0SelWr:
		return c.exitWriteCR(0)
	case code == ExitExcp+x86.VectorGP && c.nesting:
		return c.exitGP()
	}
	if code >= ExitDRRead && code < ExitExcp {
		c.area.CountFast(vcpu.KindCR)
		c.loadDR()
		return 0, false
	}
	if code == ExitExcp+x86.VectorMC && !nucleus.MachineCheck() {
		c.area.CountFast(vcpu.KindException)
		return 0, false
	}
	return nucleus.VerdictExit, true
}

// needLength leaves an exit to Go until the instruction's length is known.
func (c *vcpuMem) needLength() (nucleus.Verdict, bool) {
	c.reason = reasonLength
	return nucleus.VerdictExit, true
}

func (c *vcpuMem) exitMSR() (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	a, s := &c.area, &c.vmcb.Save
	msr, kind := uint32(a.GPR[x86.RCX]), vcpu.KindRDMSR
	var v uint64
	var r loop.Result
	if c.vmcb.Control.ExitInfo1&1 != 0 {
		kind = vcpu.KindWRMSR
		r = c.fastWRMSR(msr, uint64(uint32(s.RAX))|a.GPR[x86.RDX]<<32)
	} else if v, r = c.fastRDMSR(msr); r == loop.Done {
		s.RAX, a.GPR[x86.RDX] = uint64(uint32(v)), v>>32
	}
	switch r {
	case loop.ToGo:
		return nucleus.VerdictExit, true
	case loop.Fault:
		c.area.CountFast(kind)
		c.raise(x86.VectorGP, true, 0)
		return 0, false
	}
	c.area.CountFast(kind)
	c.stepOver(next)
	if r == loop.DoneEOI {
		c.reason = reasonEOI
		return nucleus.VerdictExit, true
	}
	return 0, false
}

// exitVMMCALL answers a hypercall.
func (c *vcpuMem) exitVMMCALL() (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	s := &c.vmcb.Save
	rax, r := loop.Hypercall(&c.area, s.RAX, s.CPL, s.EFER&x86.EFERLMA != 0 && s.CS.Attrib&attribL != 0, wakeArea, areaRuns)
	if r == loop.ToGo {
		return nucleus.VerdictExit, true
	}
	s.RAX = rax
	c.area.CountFast(vcpu.KindHypercall)
	c.stepOver(next)
	return nucleus.VerdictYield, r == loop.DoneYield
}

// areaRuns reports whether the vCPU that owns an Area is in the run function.
func areaRuns(a *vcpu.Area) bool { return guestMem(areaGuest(a)).active.Load() != 0 }

// exitHLT halts the vCPU; prepare wakes it at once if something waits.
func (c *vcpuMem) exitHLT() (nucleus.Verdict, bool) {
	if c.area.ReportHalts {
		return nucleus.VerdictExit, true
	}
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	c.area.CountFast(vcpu.KindHLT)
	c.stepOver(next)
	c.area.Activity = uint32(x86.ActivityHalted)
	c.busy = 1
	return 0, false
}

// exitPAUSE gives the CPU to another vCPU, which may be the one that this one
// waits for.
func (c *vcpuMem) exitPAUSE() (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	c.area.CountFast(vcpu.KindPAUSE)
	c.stepOver(next)
	return nucleus.VerdictYield, true
}

// exitCache steps over WBINVD and INVD: guest memory is coherent write-back
// memory whatever the guest does.
func (c *vcpuMem) exitCache() (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	c.area.CountFast(vcpu.KindInsn)
	c.stepOver(next)
	return 0, false
}

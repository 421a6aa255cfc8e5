package vmx

// This file is part of the loop in the nucleus: on which CPU a VMCS is.
//
// At most one VMCS is active on a CPU, the current one. A vCPU that returns to
// Go stays loaded, because it most often comes back to the same CPU soon; one
// that leaves the CPU in any other way, or whose CPU another vCPU takes, is
// cleared first, which writes the processor's copy of its VMCS to memory. If
// the goroutine of a loaded vCPU has moved, Go has the old CPU clear the VMCS
// (VCPU.release), because only that CPU can.

import (
	"encoding/binary"

	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// attach makes the vCPU's VMCS, which this CPU does not have, current on it. It
// reports false if another CPU has it, or if the processor refuses it, and
// leaves the reason.
func (c *vcpuMem) attach(p *perCPU) bool {
	here := p.number + 1
	if c.loadedOn.Load() != 0 {
		c.reason = reasonMoved
		return false
	}
	p.evict()
	if c.built == 0 {
		vmclear(&c.vmcsPA) // initializes the region
	}
	if vmptrld(&c.vmcsPA) != 0 {
		c.reason, c.exit = reasonFailed, exitInfo{}
		return false
	}
	p.current = c.addr()
	c.hostXCR0, c.hostSyscall = p.hostXCR0, p.syscall
	c.loadedOn.Store(here)
	if c.built == 0 {
		c.built = 1
		c.buildVMCS()
	} else if c.features&featureClosed != 0 {
		c.fetch(partInterrupt) // before this CPU can have added a stray blocking
	}
	if c.hostOf != here {
		if c.hostOf != 0 {
			c.area.Moves++
		}
		c.hostOf = here
		c.writeHostState()
		c.hostRSP = 0
		if c.features&featurePosted != 0 {
			c.target = nucleus.PostedTarget()
		}
	}
	return true
}

// evict clears the VMCS that is loaded on this CPU.
func (p *perCPU) evict() {
	if p.current == 0 {
		return
	}
	c := p.currentOf()
	p.current = 0
	vmclear(&c.vmcsPA)
	if c.shadowPA != 0 {
		vmclear(&c.shadowPA) // VM entry has made it active
	}
	c.launched = 0
	c.loadedOn.Store(0) // last: another CPU may take it now
}

// leave clears it when its vCPU halts and may go on elsewhere.
func leave(words *nucleus.VendorWords) { cpuRecord(words).evict() }

// releasing is the vCPU that releaseThisCPU clears; releaseLock guards it.
var releasing uintptr

// releaseThisCPU runs in the nucleus on the CPU that held the VMCS of releasing
// when it was asked for. That CPU may have cleared it since.
func releaseThisCPU() {
	if p := cpuRecord(nucleus.VendorCPU()); p.current != 0 && p.current == releasing {
		p.evict()
	}
}

// buildVMCS writes the fields that do not change while the vCPU lives.
func (c *vcpuMem) buildVMCS() {
	ctl := &c.controls
	vmwrite(uint64(vmcs.FieldPinBasedControls), uint64(ctl.pin))
	vmwrite(uint64(vmcs.FieldPrimaryControls), uint64(ctl.primary))
	vmwrite(uint64(vmcs.FieldSecondaryControls), uint64(ctl.secondary))
	vmwrite(uint64(vmcs.FieldExitControls), uint64(ctl.exit))
	vmwrite(uint64(vmcs.FieldExceptionBitmap), uint64(c.exceptions))
	vmwrite(uint64(vmcs.FieldPageFaultMask), 0)
	vmwrite(uint64(vmcs.FieldPageFaultMatch), 0)
	vmwrite(uint64(vmcs.FieldCR3TargetCount), 0)
	vmwrite(uint64(vmcs.FieldExitMSRStoreCount), 0)
	vmwrite(uint64(vmcs.FieldExitMSRLoadCount), 0)
	vmwrite(uint64(vmcs.FieldEntryMSRLoadCount), 0)
	vmwrite(uint64(vmcs.FieldEntryInterruptionInfo), 0)
	vmwrite(uint64(vmcs.FieldTPRThreshold), 0)
	vmwrite(uint64(vmcs.FieldVMCSLinkPointer), ^uint64(0))
	vmwrite(uint64(vmcs.FieldGuestActivity), 0)
	vmwrite(uint64(vmcs.FieldMSRBitmaps), c.bitmapPA)
	c.specDue = c.specOn
	vmwrite(uint64(vmcs.FieldVirtualAPICAddr), c.apicPA)
	vmwrite(uint64(vmcs.FieldEPTP), c.eptp)
	vmwrite(uint64(vmcs.FieldTSCOffset), c.tscOffset)
	c.scaleTSC()
	vmwrite(uint64(vmcs.FieldCR0Mask), ^uint64(guestCR0))
	vmwrite(uint64(vmcs.FieldCR4Mask), ^(guestCR4 & c.area.VMArea().CR4))
	if ctl.secondary&vmcs.SecondaryVPID != 0 {
		vmwrite(uint64(vmcs.FieldVPID), uint64(c.vpid))
	}
	if ctl.secondary&vmcs.SecondaryPAUSELoopExiting != 0 {
		vmwrite(uint64(vmcs.FieldPLEGap), pleGap)
		vmwrite(uint64(vmcs.FieldPLEWindow), pleWindow)
	}
	if c.features&featureClosed != 0 {
		c.timerValue = c.entryLimit
		vmwrite(uint64(vmcs.FieldPreemptionTimer), c.entryLimit)
	}
	if c.shadowPA != 0 {
		c.buildShadowing()
	}
	c.clearVirtualAPIC()
	c.timed = neverTimed
	c.primary = ctl.primary
	c.threshold = 0
	c.busy = 1
	if c.features&featureClosed != 0 {
		c.timed = 0
	}
}

// PAUSE-loop exiting: a guest is stopped when it has spun for pleWindow ticks
// with PAUSEs not further apart than pleGap.
const (
	pleGap    = 512 // PAUSE alone takes up to 140 ticks from Skylake on
	pleWindow = 4096
)

// Selectors of the nucleus's GDT.
const (
	hostCode = 0x10
	hostData = 0x18
)

// writeHostState writes what a VM exit loads: the state of nucleus code on
// this CPU, which is the same each time (SDM volume 3C, section 25.5
// "Host-State Area").
func (c *vcpuMem) writeHostState() {
	var gdtr, idtr [10]byte
	tr := hostTables(&gdtr, &idtr)
	_, exit, _ := entryText()
	vmwrite(uint64(vmcs.FieldHostCR0), reg.ReadCR0())
	vmwrite(uint64(vmcs.FieldHostCR3), reg.ReadCR3())
	vmwrite(uint64(vmcs.FieldHostCR4), reg.ReadCR4())
	vmwrite(uint64(vmcs.FieldHostESSelector), hostData)
	vmwrite(uint64(vmcs.FieldHostCSSelector), hostCode)
	vmwrite(uint64(vmcs.FieldHostSSSelector), hostData)
	vmwrite(uint64(vmcs.FieldHostDSSelector), hostData)
	vmwrite(uint64(vmcs.FieldHostFSSelector), 0)
	vmwrite(uint64(vmcs.FieldHostGSSelector), 0)
	vmwrite(uint64(vmcs.FieldHostTRSelector), uint64(tr))
	vmwrite(uint64(vmcs.FieldHostFSBase), reg.ReadMSR(x86.MSRFSBase))
	vmwrite(uint64(vmcs.FieldHostGSBase), reg.ReadMSR(x86.MSRGSBase))
	gdt := binary.LittleEndian.Uint64(gdtr[2:])
	vmwrite(uint64(vmcs.FieldHostGDTRBase), gdt)
	vmwrite(uint64(vmcs.FieldHostIDTRBase), binary.LittleEndian.Uint64(idtr[2:]))
	vmwrite(uint64(vmcs.FieldHostTRBase), tssBase(gdt, tr))
	vmwrite(uint64(vmcs.FieldHostSysenterCS), 0)
	vmwrite(uint64(vmcs.FieldHostSysenterESP), 0)
	vmwrite(uint64(vmcs.FieldHostSysenterEIP), 0)
	vmwrite(uint64(vmcs.FieldHostPAT), reg.ReadMSR(x86.MSRPAT))
	vmwrite(uint64(vmcs.FieldHostEFER), reg.ReadMSR(x86.MSREFER))
	vmwrite(uint64(vmcs.FieldHostRIP), uint64(exit))
}

// loadRegisters puts the guest's registers into the CPU that neither a VM entry
// nor enter loads: two MSRs, which the host does not use, and what not every
// guest needs.
func (c *vcpuMem) loadRegisters(p *perCPU) {
	if c.kernelGS != p.kernelGS {
		reg.WriteMSR(msrKernelGSBase, c.kernelGS)
		p.kernelGS = c.kernelGS
	}
	if p.tscAux != c.tscAux {
		if c.features&featureRDTSCP != 0 {
			reg.WriteMSR(x86.MSRTSCAux, c.tscAux)
		}
		p.tscAux = c.tscAux
	}
	if c.regs[regDR7]&x86.DR7Enable != 0 { // as saveDR found it, or Load set it
		c.loadDR() // breakpoints are on
	}
}

// registersDue reports whether loadRegisters may have something to do.
func (c *vcpuMem) registersDue(p *perCPU) bool {
	return c.kernelGS^p.kernelGS|c.tscAux^p.tscAux|c.regs[regDR7]&x86.DR7Enable != 0
}

// unloadRegisters takes out the guest's registers at the end of a turn whose
// last exit has left them to it.
func (c *vcpuMem) unloadRegisters(p *perCPU) {
	leaveVectors(&c.xsave[0], c.saveMask, c.xcr0, p.hostXCR0, hostImage)
	if c.syscallLive() {
		exchangeSyscall(&c.syscall, &c.hostSyscall)
	}
	c.loaded = 0
	c.kernelGS = reg.ReadMSR(msrKernelGSBase)
	p.kernelGS = c.kernelGS
	c.saveCR2()
}

// unloadRare takes out what not every guest uses.
func (c *vcpuMem) unloadRare() {
	if c.live&liveDR != 0 {
		c.saveDR()
	}
	if c.live&livePosting != 0 {
		c.endPosted()
	}
	if c.logging != 0 {
		c.publishLog()
	}
}

// syscallLive reports whether the SYSCALL registers are the guest's. They come and go with its
// extended state: the nucleus uses the host's only when a thread calls. A guest that has
// not enabled SYSCALL has no use of them, and within a turn only loadMode changes that.
func (c *vcpuMem) syscallLive() bool { return c.loaded != 0 && c.regs[regEFER]&eferSCE != 0 }

// exchangeSyscall writes the SYSCALL MSRs in which next differs from old. The host's values are chosen so that most
// guests differ only in LSTAR. CSTAR is not switched: Intel's processors have no SYSCALL outside of 64-bit code.
func exchangeSyscall(old, next *syscallMSRs) {
	if next.star != old.star {
		reg.WriteMSR(x86.MSRSTAR, next.star)
	}
	if next.lstar != old.lstar {
		reg.WriteMSR(x86.MSRLSTAR, next.lstar)
	}
	if next.sfmask != old.sfmask {
		reg.WriteMSR(x86.MSRSFMASK, next.sfmask)
	}
}

// saveCR2 takes the guest's CR2 before host code that can fault runs.
func (c *vcpuMem) saveCR2() {
	if c.cr2Live != 0 {
		c.cr2Live = 0
		c.cr2 = reg.ReadCR2()
	}
}

// loadDR makes DR0 to DR3 and DR6 live; from here the guest accesses its debug
// registers without an exit until the vCPU leaves the CPU.
func (c *vcpuMem) loadDR() {
	writeDR(&c.dr)
	c.live |= liveDR
	c.wantPrimary &^= vmcs.PrimaryMOVDRExiting
}

// saveDR takes them back, and looks whether the guest has breakpoints on. The
// host uses none, and a VM exit has reset DR7, so the registers may keep their
// values.
func (c *vcpuMem) saveDR() {
	readDR(&c.dr)
	c.fetch(partDebug)
	c.live &^= liveDR
	c.wantPrimary |= vmcs.PrimaryMOVDRExiting
}

// noteDebug does to the debug registers what the delivery of a debug exception does,
// and neither the VM exit before it (SDM volume 3C, section 28.1 "Architectural State
// Before a VM Exit") nor VM entry.
func (c *vcpuMem) noteDebug(bits uint64) {
	c.noteDR6(bits)
	c.fetch(partDebug)
	c.regs[regDR7] &^= x86.DR7GD
	c.regs[regDebugCtl] &^= x86.DebugCtlLBR | x86.DebugCtlBTF
	c.changed(partDebug)
}

// noteDR6 enters the bits of a debug exception in DR6 (SDM volume 3C, table
// "Exit Qualification for Debug Exceptions").
func (c *vcpuMem) noteDR6(bits uint64) {
	if c.live&liveDR != 0 {
		readDR(&c.dr)
	}
	c.dr[4] = c.dr[4]&^dr6Trap | x86.DR6Reserved | bits&dr6Set
	if c.live&liveDR != 0 {
		writeDR(&c.dr)
	}
}

const (
	dr6Trap = x86.DR6B0 | x86.DR6B1 | x86.DR6B2 | x86.DR6B3
	dr6Set  = dr6Trap | x86.DR6BD | x86.DR6BS
)

// wakeArea makes another vCPU look at its Area.
func wakeArea(a *vcpu.Area) {
	if a.Sched == 0 || a.Descriptor.Used() && notify(a) {
		return
	}
	areaGuest(a).Wake()
}

package svm

// This file is part of the loop in the nucleus. It copies the fields of L1's VMCB that Ringo uses, and checks them (APM
// volume 2, section 15.5.1 "Basic Operation"). Another vCPU may change that VMCB at any moment, so each field is read
// once, and only the copy is checked and used.

import (
	"ringo/memory/npt"
	"ringo/vcpu"
	"ringo/x86"
)

// The bits that L1 may use. Others are ignored, as a processor without their features does.
const (
	offeredMisc2 = InterceptEFERWriteTr - 1                                      // Linux: none
	offeredMisc3 = InterceptINVPCID                                              // Linux: none
	offeredVIntr = VTPRMask | windowBits | VINTRMasking | VINTRVectorMask        // Linux: none
	offeredEvent = EventVectorMask | EventTypeMask | EventEV | EventV | highHalf // Linux: none
)

// nestedControls are L1's controls for L2.
type nestedControls struct {
	intercepts  intercepts
	iopm, msrpm uint64
	tscOffset   uint64
	vintr       uint64
	ncr3        uint64
	asid        uint32
	paging      bool // NP_ENABLE
}

func (k *nestedControls) copyFrom(ctl *ControlArea) {
	k.intercepts = *ctl.intercepts()
	k.iopm, k.msrpm, k.ncr3 = ctl.IOPMBasePA, ctl.MSRPMBasePA, ctl.NCR3
	k.tscOffset, k.vintr, k.asid = ctl.TSCOffset, ctl.VIntr, ctl.GuestASID
	k.paging = ctl.NestedControl&NPEnable != 0
}

// sanitize clears the bits that L1 is not offered, and reports whether VMRUN accepts the rest. L1's nested page tables
// have the format of L1's own paging mode, and Ringo supports only long mode's.
func (k *nestedControls) sanitize(o *nestedOffer, l1EFER uint64) bool {
	k.intercepts[2] &= offeredMisc2 | offeredMisc3<<32
	k.vintr &= offeredVIntr
	k.iopm &^= x86.PageOffset4K
	k.msrpm &^= x86.PageOffset4K
	k.ncr3 &^= x86.PageOffset4K
	k.paging = k.paging && o.npt
	end := uint64(1) << o.physBits
	switch {
	case k.asid == 0, k.asid >= vcpu.NestedASIDs, !k.intercepts.has(ExitVMRUN):
		return false
	case k.iopm > end-IOPMSize, k.msrpm >= end-MSRPMSize:
		// A map's last byte must lie below the highest address. Of its third page, the IOPM uses only the first byte.
		return false
	}
	return !k.paging || k.ncr3 < end && l1EFER&x86.EFERLMA != 0
}

// masksInterrupts reports whether L1 has set V_INTR_MASKING. L2's IF and CR8 then apply to virtual interrupts only.
func (k *nestedControls) masksInterrupts() bool { return k.vintr&VINTRMasking != 0 }

// key identifies L1's nested page table in the memory.Shadow. It includes EFER.NXE, which changes the table's format.
func (n *nestedState) key() uint64 {
	if n.l1.efer&x86.EFERNXE != 0 {
		return n.controls.ncr3 | npt.KeyNX
	}
	return n.controls.ncr3
}

// levelState holds the registers that VMRUN and #VMEXIT exchange.
type levelState struct {
	es, cs, ss, ds, gdtr, idtr SegmentRegister
	efer, cr0, cr2, cr3, cr4   uint64
	dr6, dr7, pat              uint64
	rflags, rip, rsp, rax      uint64
	cpl                        uint8
}

func (l *levelState) copyFrom(s *SaveArea) {
	l.es = s.ES
	l.cs = s.CS
	l.ss = s.SS
	l.ds = s.DS
	l.gdtr = s.GDTR
	l.idtr = s.IDTR
	l.efer = s.EFER
	l.cr0 = s.CR0
	l.cr2 = s.CR2
	l.cr3 = s.CR3
	l.cr4 = s.CR4
	l.dr6, l.dr7, l.pat = s.DR6, s.DR7, s.GPAT
	l.rflags = s.RFLAGS
	l.rip = s.RIP
	l.rsp = s.RSP
	l.rax = s.RAX
	l.cpl = s.CPL
}

// copyTo stores the registers in a save area. It omits PAT, since L2 has a PAT of its own only with nested paging.
func (l *levelState) copyTo(s *SaveArea) {
	s.ES = l.es
	s.CS = l.cs
	s.SS = l.ss
	s.DS = l.ds
	s.GDTR = l.gdtr
	s.IDTR = l.idtr
	s.EFER = l.efer
	s.CR0 = l.cr0
	s.CR2 = l.cr2
	s.CR3 = l.cr3
	s.CR4 = l.cr4
	s.DR6, s.DR7 = l.dr6, l.dr7
	s.RFLAGS = l.rflags
	s.RIP = l.rip
	s.RSP = l.rsp
	s.RAX = l.rax
	s.CPL = l.cpl & 3
}

// offered reports whether EFER and CR4 have only bits that L1's processor supports. cr4 is the mask of these bits in
// CR4.
func (l *levelState) offered(o *nestedOffer, cr4 uint64) bool {
	return l.efer&^o.efer == 0 && l.cr4&^cr4 == 0
}

// consistent makes the remaining consistency checks of VMRUN. check.go describes each of them.
func (l *levelState) consistent(o *nestedOffer) bool {
	if l.efer&x86.EFERSVME == 0 || l.cr0&cachingCR0 == x86.CR0NW || (l.cr0|l.dr6|l.dr7)&highHalf != 0 {
		return false
	}
	if l.cr0&x86.CR0PG == 0 {
		return true
	}
	if l.efer&(x86.EFERLME|x86.EFERLMA) != 0 && l.cr3>>o.physBits != 0 {
		return false
	}
	return l.efer&x86.EFERLME == 0 ||
		l.cr4&x86.CR4PAE != 0 && l.cr0&x86.CR0PE != 0 && l.cs.Attrib&(attribL|attribDB) != attribL|attribDB
}

// storeLevel copies the running level's registers into l, without the bits that the host forces or hides.
func (c *vcpuMem) storeLevel(l *levelState) {
	l.copyFrom(&c.vmcb.Save)
	l.cr0, l.cr4, l.efer = c.cr0(), c.cr4(), c.efer()
}

// loadLevel loads the registers of a level, which must have EFER.SVME set.
func (c *vcpuMem) loadLevel(l *levelState) {
	l.copyTo(&c.vmcb.Save)
	c.vmcb.Save.GPAT = l.pat
	c.setCR0(l.cr0)
	c.setCR4(l.cr4)
}

// copyUnswitched copies the registers of VMLOAD and VMSAVE (section 15.5.2).
func copyUnswitched(to, from *SaveArea) {
	to.FS = from.FS
	to.GS = from.GS
	to.TR = from.TR
	to.LDTR = from.LDTR
	to.KernelGSBase = from.KernelGSBase
	to.STAR = from.STAR
	to.LSTAR = from.LSTAR
	to.CSTAR = from.CSTAR
	to.SFMASK = from.SFMASK
	to.SysenterCS, to.SysenterESP, to.SysenterEIP = from.SysenterCS, from.SysenterESP, from.SysenterEIP
}

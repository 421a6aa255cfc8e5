package vmx

// This file is part of the loop in the nucleus: copies of the guest fields of
// the VMCS. A copy is read when it is needed and written when it has changed.

import (
	"math/bits"

	"ringo/x86"
	"ringo/x86/vmcs"
)

// Indices of vcpuHead.regs. RIP, RFLAGS and RSP come first because they move
// most; the others are grouped in parts.
const (
	regRIP = iota
	regRFLAGS
	regRSP
	regAR       // access rights of the segments, in the order of x86.State.Seg
	regSelector = regAR + x86.NumSeg
	regBase     = regSelector + x86.NumSeg
	regLimit    = regBase + x86.NumSeg
	regGDTRBase = regLimit + x86.NumSeg
)

const (
	regGDTRLimit = regGDTRBase + 1 + iota
	regIDTRBase
	regIDTRLimit
	regCR0
	regCR3
	regCR4
	regPDPTE0
	regPDPTE1
	regPDPTE2
	regPDPTE3
	regEFER
	regCR0Shadow
	regCR4Shadow
	regEntryControls
	regDR7
	regDebugCtl
	regSysenterCS
	regSysenterESP
	regSysenterEIP
	regPAT
	regInterruptibility
	regPendingDebug
	numRegs
)

// fieldOf are the VMCS fields of the copies.
var fieldOf = [numRegs]vmcs.Field{
	regRIP: vmcs.FieldGuestRIP, regRFLAGS: vmcs.FieldGuestRFLAGS, regRSP: vmcs.FieldGuestRSP,

	regAR + x86.ES: vmcs.FieldGuestESAccessRights, regAR + x86.CS: vmcs.FieldGuestCSAccessRights,
	regAR + x86.SS: vmcs.FieldGuestSSAccessRights, regAR + x86.DS: vmcs.FieldGuestDSAccessRights,
	regAR + x86.FS: vmcs.FieldGuestFSAccessRights, regAR + x86.GS: vmcs.FieldGuestGSAccessRights,
	regAR + x86.LDTR: vmcs.FieldGuestLDTRAccessRights, regAR + x86.TR: vmcs.FieldGuestTRAccessRights,

	regSelector + x86.ES: vmcs.FieldGuestESSelector, regSelector + x86.CS: vmcs.FieldGuestCSSelector,
	regSelector + x86.SS: vmcs.FieldGuestSSSelector, regSelector + x86.DS: vmcs.FieldGuestDSSelector,
	regSelector + x86.FS: vmcs.FieldGuestFSSelector, regSelector + x86.GS: vmcs.FieldGuestGSSelector,
	regSelector + x86.LDTR: vmcs.FieldGuestLDTRSelector, regSelector + x86.TR: vmcs.FieldGuestTRSelector,

	regBase + x86.ES: vmcs.FieldGuestESBase, regBase + x86.CS: vmcs.FieldGuestCSBase,
	regBase + x86.SS: vmcs.FieldGuestSSBase, regBase + x86.DS: vmcs.FieldGuestDSBase,
	regBase + x86.FS: vmcs.FieldGuestFSBase, regBase + x86.GS: vmcs.FieldGuestGSBase,
	regBase + x86.LDTR: vmcs.FieldGuestLDTRBase, regBase + x86.TR: vmcs.FieldGuestTRBase,

	regLimit + x86.ES: vmcs.FieldGuestESLimit, regLimit + x86.CS: vmcs.FieldGuestCSLimit,
	regLimit + x86.SS: vmcs.FieldGuestSSLimit, regLimit + x86.DS: vmcs.FieldGuestDSLimit,
	regLimit + x86.FS: vmcs.FieldGuestFSLimit, regLimit + x86.GS: vmcs.FieldGuestGSLimit,
	regLimit + x86.LDTR: vmcs.FieldGuestLDTRLimit, regLimit + x86.TR: vmcs.FieldGuestTRLimit,

	regGDTRBase: vmcs.FieldGuestGDTRBase, regGDTRLimit: vmcs.FieldGuestGDTRLimit,
	regIDTRBase: vmcs.FieldGuestIDTRBase, regIDTRLimit: vmcs.FieldGuestIDTRLimit,
	regCR0: vmcs.FieldGuestCR0, regCR3: vmcs.FieldGuestCR3, regCR4: vmcs.FieldGuestCR4,
	regPDPTE0: vmcs.FieldGuestPDPTE0, regPDPTE1: vmcs.FieldGuestPDPTE1,
	regPDPTE2: vmcs.FieldGuestPDPTE2, regPDPTE3: vmcs.FieldGuestPDPTE3,
	regEFER: vmcs.FieldGuestEFER, regCR0Shadow: vmcs.FieldCR0ReadShadow, regCR4Shadow: vmcs.FieldCR4ReadShadow,
	regEntryControls: vmcs.FieldEntryControls,
	regDR7:           vmcs.FieldGuestDR7, regDebugCtl: vmcs.FieldGuestDebugCtl,
	regSysenterCS: vmcs.FieldGuestSysenterCS, regSysenterESP: vmcs.FieldGuestSysenterESP, regSysenterEIP: vmcs.FieldGuestSysenterEIP,
	regPAT:              vmcs.FieldGuestPAT,
	regInterruptibility: vmcs.FieldGuestInterruptibility, regPendingDebug: vmcs.FieldGuestPendingDebug,
}

// Parts of the copies that are valid or changed together.
const (
	partIP = 1 << iota // entry_amd64.s knows this one
	partFlags
	partSP
	partARExtra // ES
	partCode    // CS and SS, which say how the guest's code is executed
	partARData  // DS to TR
	partSeg
	partTable
	partCR
	partPDPTE
	partMode // nobody changes it without an exit: always valid
	partDebug
	partSysenter
	partPAT
	partInterrupt

	numParts = iota
	partAll  = 1<<numParts - 1

	// partShadow, in wantParts, is what L1 has written to the shadow VMCS.
	partShadow = 1 << numParts
	// partExit is what exited has read.
	partExit = partIP | partFlags | partMode
	// partAR is all access rights.
	partAR = partARExtra | partCode | partARData
	// partPaging is what VCPU.Paging returns for 64-bit code.
	partPaging = partCR | partCode | partInterrupt
)

// partRange is where each part begins; it ends where the next one begins.
var partRange = [numParts + 1]uint8{
	regRIP, regRFLAGS, regRSP, regAR, regAR + x86.CS, regAR + x86.DS, regSelector, regGDTRBase, regCR0, regPDPTE0, regEFER, regDR7, regSysenterCS,
	regPAT, regInterruptibility, numRegs,
}

// partAt is where the first part of a set begins, and how many registers it has.
func partAt(parts uint32) (first, n int) {
	i := bits.TrailingZeros32(parts)
	first = int(partRange[i])
	return first, int(partRange[i+1]) - first
}

// fetch reads the parts that are not valid. The VMCS is current.
func (c *vcpuMem) fetch(parts uint32) {
	missing := parts &^ c.valid
	if missing == 0 {
		return
	}
	vmreadParts(missing, &partRange[0], &fieldOf[0], &c.regs[0])
	c.valid |= missing
	if missing&partInterrupt != 0 {
		if c.features&featureClosed != 0 {
			c.noteBlocking()
		}
		if c.stepped != 0 {
			c.endShadow()
		}
	}
}

// fetchWanted reads what Go has asked for.
func (c *vcpuMem) fetchWanted() {
	c.fetch(c.wantParts & partAll)
	if c.wantParts&partShadow != 0 {
		c.nested().drainShadow()
	}
}

// writeBack writes the parts that have changed, but RIP, which enter writes.
// The VMCS is current.
func (c *vcpuMem) writeBack() {
	if c.dirty&partInterrupt != 0 {
		c.settlePendingDebug()
	}
	for left := c.dirty &^ partIP; left != 0; left &= left - 1 {
		first, n := partAt(left)
		vmwriteAll(&fieldOf[first], &c.regs[first], n)
	}
	c.dirty &= partIP
}

// changed notes that the copies of these parts are newer than the VMCS.
func (c *vcpuMem) changed(parts uint32) {
	c.valid |= parts
	c.dirty |= parts
}

// settlePendingDebug makes the pending debug exceptions fit a shadow that was
// written: VM entry wants a pending single step there exactly if RFLAGS.TF is
// set (SDM volume 3C, section 27.3.1.5 "Checks on Guest Non-Register State").
func (c *vcpuMem) settlePendingDebug() {
	c.regs[regPendingDebug] = 0
	if c.regs[regInterruptibility]&shadowBits != 0 && c.regs[regRFLAGS]&x86.FlagTF != 0 &&
		c.regs[regDebugCtl]&x86.DebugCtlBTF == 0 {
		c.regs[regPendingDebug] = pendingBS
	}
}

// shadow reports whether the guest is in an interrupt shadow. The VMCS is
// current, or the part is valid.
func (c *vcpuMem) shadow() bool {
	c.fetch(partInterrupt)
	return c.regs[regInterruptibility]&shadowBits != 0
}

// endShadow ends an interrupt shadow and notes it, if the part is valid.
func (c *vcpuMem) endShadow() {
	c.stepped = 0
	if c.regs[regInterruptibility]&shadowBits != 0 {
		c.regs[regInterruptibility] &^= shadowBits
		c.changed(partInterrupt)
	}
}

package vmx

// This file is part of the loop in the nucleus. It writes the processor's controls for each level. L2 runs with the
// host's controls, plus a fixed list of L1's controls that can only add exits or restrict L2. The pin-based, VM-exit
// and VM-entry controls are always the host's.

import (
	"ringo/x86"
	"ringo/x86/vmcs"
)

const (
	windows = vmcs.PrimaryInterruptWindowExiting | vmcs.PrimaryNMIWindowExiting

	primaryOfL1 = windows | vmcs.PrimaryINVLPGExiting | vmcs.PrimaryRDTSCExiting |
		vmcs.PrimaryCR3LoadExiting | vmcs.PrimaryCR3StoreExiting | vmcs.PrimaryCR8LoadExiting | vmcs.PrimaryCR8StoreExiting |
		vmcs.PrimaryMOVDRExiting | vmcs.PrimaryMonitorTrapFlag | vmcs.PrimaryPAUSEExiting
	secondaryOfL1 = vmcs.SecondaryDescriptorTable | vmcs.SecondaryRDTSCP | vmcs.SecondaryUnrestrictedGuest |
		vmcs.SecondaryRDRANDExiting | vmcs.SecondaryINVPCID | vmcs.SecondaryRDSEEDExiting

	noLink = ^uint64(0)
)

// Indices of levelControls.
const (
	ctlSecondary = iota
	ctlExceptions
	ctlFaultMask
	ctlFaultMatch
	ctlCR0Mask
	ctlCR4Mask
	ctlMSRBitmap
	ctlVirtualAPIC
	ctlLink
	ctlEPTP
	ctlVPID // last, since not every processor has it
	numControls
)

// levelControls holds the VMCS fields that differ between the two levels, and that stay the same from one entry to the
// next.
type levelControls [numControls]uint64

var levelFields = [numControls]vmcs.Field{
	ctlSecondary: vmcs.FieldSecondaryControls, ctlExceptions: vmcs.FieldExceptionBitmap,
	ctlFaultMask: vmcs.FieldPageFaultMask, ctlFaultMatch: vmcs.FieldPageFaultMatch,
	ctlCR0Mask: vmcs.FieldCR0Mask, ctlCR4Mask: vmcs.FieldCR4Mask,
	ctlMSRBitmap: vmcs.FieldMSRBitmaps, ctlVirtualAPIC: vmcs.FieldVirtualAPICAddr,
	ctlLink: vmcs.FieldVMCSLinkPointer, ctlEPTP: vmcs.FieldEPTP, ctlVPID: vmcs.FieldVPID,
}

func (n *nestedMem) writeLevel(l *levelControls) {
	count := numControls
	if n.controls.secondary&vmcs.SecondaryVPID == 0 {
		count = ctlVPID
	}
	vmwriteAll(&levelFields[0], &l[0], count)
	n.controlsDue, n.eptpIn = false, l[ctlEPTP]
}

// writeL1Controls restores what buildVMCS wrote, and links the shadow VMCS.
func (n *nestedMem) writeL1Controls() {
	link := noLink
	n.controls.secondary &^= vmcs.SecondaryVMCSShadowing
	if n.shadowing() {
		n.controls.secondary |= vmcs.SecondaryVMCSShadowing
		link = n.shadowPA
	}
	n.writeLevel(&levelControls{
		ctlSecondary: uint64(n.controls.secondary | apicControls(n.modeIn)), ctlExceptions: uint64(n.exceptions),
		ctlCR0Mask: ^uint64(guestCR0), ctlCR4Mask: ^(guestCR4 & n.caps.CR4),
		ctlMSRBitmap: n.msrBitmap(), ctlVirtualAPIC: n.apicPA, ctlLink: link, ctlEPTP: n.eptp, ctlVPID: uint64(n.vpid),
	})
}

// l2Controls merges L1's controls with the host's.
func (n *nestedMem) l2Controls(l *levelControls, eptp uint64) {
	v := &n.v12
	secondary := n.controls.secondary&^(secondaryOfL1|vmcs.SecondaryVMCSShadowing) | v.Secondary()&secondaryOfL1
	if v.UsesEPT() {
		secondary &^= vmcs.SecondaryPML // it would log L2's addresses
	}
	l[ctlSecondary], l[ctlExceptions] = uint64(secondary), uint64(n.exceptions|v.ExceptionBitmap)
	l[ctlFaultMask], l[ctlFaultMatch] = uint64(v.PageFaultMask), uint64(v.PageFaultMatch)
	l[ctlCR0Mask], l[ctlCR4Mask] = v.CR0Mask|hiddenCR0, v.CR4Mask|alwaysCR4|^n.caps.CR4
	l[ctlMSRBitmap], l[ctlVirtualAPIC] = n.vmcsPA+toL2Bitmap, n.apicPA
	if v.UsesTPRShadow() {
		l[ctlVirtualAPIC] = n.vmcsPA + toL2APIC
	}
	l[ctlLink], l[ctlEPTP], l[ctlVPID] = noLink, eptp, n.l2VPID()
}

func (n *nestedMem) l2Primary() uint32 { return n.wantPrimary | n.v12.Primary&primaryOfL1 }

// l2EPTP returns the EPT pointer for L2. The caller has acknowledged the generation of stage 2. Accessed and dirty
// flags are on if L1 has them on, because they make the processor's page walks count as writes.
func (n *nestedMem) l2EPTP() uint64 {
	v := &n.v12
	if !v.UsesEPT() {
		return n.eptp
	}
	return uint64(n.cache.Root(n.area.VMArea(), v.EPTP)) | vmcs.EPTPWalk4 | vmcs.EPTPWriteBack | v.EPTP&vmcs.EPTPAccessed
}

// l2TSCOffset returns how far L2's TSC is ahead of L1's.
func (n *nestedMem) l2TSCOffset() uint64 {
	if n.v12.Primary&vmcs.PrimaryUseTSCOffsetting == 0 {
		return 0
	}
	return n.v12.TSCOffset
}

// writeL2Controls brings the hardware VMCS's controls up to date before an entry into L2. It reports false if the page
// of L1's MSR bitmap is missing.
func (n *nestedMem) writeL2Controls() (done bool) {
	if n.specDue != 0 {
		n.passSpecCtrl()
		n.controlsDue = true
	}
	if eptp := n.l2EPTP(); n.controlsDue || eptp != n.eptpIn {
		if !n.mergeBitmaps() {
			return false
		}
		var l levelControls
		n.l2Controls(&l, eptp)
		n.writeLevel(&l)
	}
	if primary := n.l2Primary(); primary != n.primary {
		n.primary = primary
		vmwrite(uint64(vmcs.FieldPrimaryControls), uint64(primary))
	}
	if n.v12.UsesTPRShadow() {
		n.wantThreshold = n.v12.TPRThreshold
	}
	if n.wantThreshold != n.threshold {
		n.threshold = n.wantThreshold
		vmwrite(uint64(vmcs.FieldTPRThreshold), uint64(n.threshold))
	}
	if offset := n.area.TSCOffset + n.l2TSCOffset(); offset != n.tscOffset {
		n.tscOffset = offset
		vmwrite(uint64(vmcs.FieldTSCOffset), offset)
	}
	return true
}

// passedBytes lists the offsets in an MSR bitmap at which the host passes some MSR, other than the APIC's.
var passedBytes = [...]uint16{
	x86.MSRSpecCtrl / 8, bitmapWrite + x86.MSRSpecCtrl/8, bitmapWrite + x86.MSRFlushCmd/8,
	x86.MSRSysenterCS / 8, bitmapWrite + x86.MSRSysenterCS/8,
	x86.MSRDebugCtl / 8, x86.MSRPAT / 8, bitmapWrite + x86.MSRPAT/8,
	bitmapBytes + (x86.MSRFSBase-bitmapHigh)/8, bitmapWrite + bitmapBytes + (x86.MSRFSBase-bitmapHigh)/8,
}

// mergeBitmaps lets L2 access an MSR without an exit only if both L1 and the host allow that. It reports false if the
// page of L1's bitmap is missing.
func (n *nestedMem) mergeBitmaps() (done bool) {
	if n.v12.Primary&vmcs.PrimaryUseMSRBitmaps == 0 {
		for _, at := range &passedBytes {
			n.l2Bitmap[at] = 0xFF
		}
		return true
	}
	l1, host := l1Memory[[bitmapSize]byte](n, n.v12.MSRBitmap, false), &n.passed[n.specOn]
	if l1 == nil {
		return false
	}
	for i, at := range &passedBytes {
		n.l2Bitmap[at] = host[i] | l1[at]
	}
	return true
}

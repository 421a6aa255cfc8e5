package vmcs12

import (
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Check returns the error with which a VM entry fails for its controls or its host state, or 0 (SDM
// volume 3C, section 27.2). L1 is in 64-bit mode.
func (c *Caps) Check(v *VMCS) vmcs.InstructionError {
	switch {
	case !c.validControls(v) || !c.validAddresses(v) || !c.ValidInjection(v):
		return vmcs.ErrorControls
	case !c.validHost(v):
		return vmcs.ErrorHostState
	}
	return 0
}

func (c *Caps) validControls(v *VMCS) bool {
	secondary := v.Secondary()
	switch {
	case v.Pin&^c.pin != fixedPin, v.Primary&^c.primary != fixedPrimary, secondary&^c.secondary != 0,
		v.ExitControls&^c.exit != fixedExit, v.EntryControls&^baseEntry != fixedEntry, v.CR3TargetCount != 0,
		v.Pin&(vmcs.PinNMIExiting|vmcs.PinVirtualNMIs) == vmcs.PinVirtualNMIs,
		v.Primary&vmcs.PrimaryNMIWindowExiting != 0 && v.Pin&vmcs.PinVirtualNMIs == 0,
		v.ExitControls&vmcs.ExitSavePreemptionTimer != 0 && v.Pin&vmcs.PinPreemptionTimer == 0,
		secondary&vmcs.SecondaryVPID != 0 && v.VPID == 0,
		secondary&(vmcs.SecondaryEPT|vmcs.SecondaryUnrestrictedGuest) == vmcs.SecondaryUnrestrictedGuest:
		return false
	}
	return true
}

func (c *Caps) validAddresses(v *VMCS) bool {
	switch {
	case v.Primary&vmcs.PrimaryUseIOBitmaps != 0 && !c.ValidPage(v.IOBitmap[0]|v.IOBitmap[1]),
		v.Primary&vmcs.PrimaryUseMSRBitmaps != 0 && !c.ValidPage(v.MSRBitmap),
		v.UsesTPRShadow() && !c.ValidPage(v.VirtualAPIC),
		v.UsesEPT() && !c.ValidEPTP(v.EPTP):
		return false
	}
	for i := range NumLists {
		at, n := v.ListAddress[i], uint64(v.ListCount[i])
		if n != 0 && (n > MaxListEntries || at%ListEntrySize != 0 || !c.physical(at|(at+n*ListEntrySize-1))) {
			return false
		}
	}
	return true
}

// ValidThreshold checks the TPR threshold against the task priority in the virtual-APIC page.
func (v *VMCS) ValidThreshold(tpr uint32) bool {
	return !v.UsesTPRShadow() || v.TPRThreshold <= tpr>>x86.CR8TPRShift&x86.CR8Valid
}

// ValidEvent checks the type and the vector of an event to inject, and the length of its instruction.
func (c *Caps) ValidEvent(event, length uint32) bool {
	if event&vmcs.EventValid == 0 {
		return true
	}
	vector := event & vmcs.EventVectorMask
	switch event &^ (vmcs.EventValid | vmcs.EventErrorCode | vmcs.EventVectorMask) {
	case vmcs.EventTypeExternal:
		return true
	case vmcs.EventTypeNMI:
		return vector == x86.VectorNMI
	case vmcs.EventTypeException:
		return vector < x86.NumExceptions
	case vmcs.EventTypeSoftInt, vmcs.EventTypePrivSoft, vmcs.EventTypeSoftExc:
		return length >= 1 && length <= 15
	case vmcs.EventTypeOther:
		return vector == 0 && c.primary&vmcs.PrimaryMonitorTrapFlag != 0
	}
	return false
}

// ValidInjection is the part of Check for the event to inject, which has an error code exactly if its
// delivery pushes one.
func (c *Caps) ValidInjection(v *VMCS) bool {
	e := v.EntryEvent
	switch {
	case e&vmcs.EventValid == 0:
		return true
	case !c.ValidEvent(e, v.EntryLength):
		return false
	case e&vmcs.EventTypeMask == vmcs.EventTypeException && v.CR0&x86.CR0PE != 0 && vmcs.WithErrorCode>>uint8(e)&1 != 0:
		return e&vmcs.EventErrorCode != 0 && v.EntryErrorCode>>16 == 0
	}
	return e&vmcs.EventErrorCode == 0
}

const longMode = x86.EFERLME | x86.EFERLMA

func (c *Caps) validHost(v *VMCS) bool {
	s := &v.HostSelector
	switch {
	case v.ExitControls&vmcs.ExitHostAddressSpace == 0,
		!ValidCR0(v.HostCR0), !c.ValidCR4(v.HostCR4), v.HostCR4&x86.CR4PAE == 0, !c.physical(v.HostCR3),
		v.ExitControls&vmcs.ExitLoadPAT != 0 && !x86.ValidPAT(v.HostPAT),
		v.ExitControls&vmcs.ExitLoadEFER != 0 && !c.ValidHostEFER(v.HostEFER),
		(s[x86.ES]|s[x86.CS]|s[x86.SS]|s[x86.DS]|s[x86.FS]|s[x86.GS]|v.HostTR)&(x86.SelectorRPL|x86.SelectorTI) != 0,
		s[x86.CS] == 0, v.HostTR == 0:
		return false
	}
	return Canonical(v.HostRIP, v.HostCR4) && Canonical(v.HostSysenterESP, c.CR4) && Canonical(v.HostSysenterEIP, c.CR4) &&
		Canonical(v.HostFSBase, c.CR4) && Canonical(v.HostGSBase, c.CR4) && Canonical(v.HostTRBase, c.CR4) &&
		Canonical(v.HostGDTRBase, c.CR4) && Canonical(v.HostIDTRBase, c.CR4)
}

// ValidHostEFER reports whether L1 can continue with that EFER after a VM exit.
func (c *Caps) ValidHostEFER(efer uint64) bool { return efer&^c.efer == 0 && efer&longMode == longMode }

// ValidGuest checks the guest state in which the host's processor allows more than L1's (section 27.3.1).
// The processor checks the rest.
func (c *Caps) ValidGuest(v *VMCS) bool {
	const (
		blocking = vmcs.BlockingSTI | vmcs.BlockingMovSS | vmcs.BlockingNMI
		debugCtl = x86.DebugCtlLBR | x86.DebugCtlBTF // a branch trace store would write to memory
		pending  = 0x500F                            // breakpoints and a single step
	)
	switch {
	case !v.ValidGuestCR0(v.CR0), !c.ValidCR4(v.CR4), !c.physical(v.CR3),
		v.EntryControls&vmcs.EntryLoadDebugControls != 0 && v.DebugCtl&^debugCtl|v.DR7>>32 != 0,
		v.EntryControls&vmcs.EntryLoadEFER != 0 &&
			(v.EFER&^c.efer != 0 || (v.EFER&x86.EFERLMA != 0) != (v.EntryControls&vmcs.EntryIA32eGuest != 0)),
		v.Interruptibility&^blocking != 0, v.PendingDebug&^pending != 0, v.Activity > vmcs.ActivityHLT:
		return false
	}
	return v.Activity == vmcs.ActivityActive ||
		v.AccessRights[x86.SS]&x86.AttrDPLMask == 0 && v.Interruptibility&^vmcs.BlockingNMI == 0
}

// AdmitsEvent reports whether the guest state allows the event that the entry injects (sections 27.3.1.4 and 27.3.1.5).
func (v *VMCS) AdmitsEvent() bool {
	switch v.EntryEvent & (vmcs.EventValid | vmcs.EventTypeMask) {
	case vmcs.EventValid | vmcs.EventTypeExternal:
		return v.RFLAGS&x86.FlagIF != 0 && v.Interruptibility&(vmcs.BlockingSTI|vmcs.BlockingMovSS) == 0
	case vmcs.EventValid | vmcs.EventTypeNMI:
		blocked := v.Pin&vmcs.PinVirtualNMIs != 0 && v.Interruptibility&vmcs.BlockingNMI != 0
		return !blocked && v.Interruptibility&vmcs.BlockingMovSS == 0
	}
	return true
}

// ValidCR0 reports whether L1 may have that CR0 in VMX operation.
func ValidCR0(cr0 uint64) bool { return cr0&fixedCR0 == fixedCR0 && cr0>>32 == 0 }

// ValidGuestCR0 is the same for L2.
func (v *VMCS) ValidGuestCR0(cr0 uint64) bool {
	if v.Secondary()&vmcs.SecondaryUnrestrictedGuest != 0 {
		cr0 |= x86.CR0PE | x86.CR0PG
	}
	return ValidCR0(cr0)
}

// ValidCR4 reports whether L1 and L2 may have that CR4 in VMX operation.
func (c *Caps) ValidCR4(cr4 uint64) bool { return cr4&x86.CR4VMXE != 0 && cr4&^c.CR4 == 0 }

// ValidEPTP checks an EPT pointer.
func (c *Caps) ValidEPTP(p uint64) bool {
	if c.eptVPID&vmcs.CapEPTAccessed != 0 {
		p &^= vmcs.EPTPAccessed
	}
	return c.ValidPage(p ^ (vmcs.EPTPWalk4 | vmcs.EPTPWriteBack))
}

// ValidPage reports whether a is the physical address of a page.
func (c *Caps) ValidPage(a uint64) bool { return a&x86.PageOffset4K == 0 && c.physical(a) }

func (c *Caps) physical(a uint64) bool { return a>>(c.PhysAddrBits&63) == 0 }

// Canonical reports whether a is a linear address of the paging mode of cr4.
func Canonical(a, cr4 uint64) bool {
	return x86.IsCanonical(a, x86.LinearBits4) || cr4&x86.CR4LA57 != 0 && x86.IsCanonical(a, x86.LinearBits5)
}

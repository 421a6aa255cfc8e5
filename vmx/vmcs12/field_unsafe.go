package vmcs12

import (
	"unsafe"

	"ringo/x86/vmcs"
)

// Size is the size of a VMCS in bytes.
const Size = int(unsafe.Sizeof(VMCS{}))

// Parts of a field's encoding (SDM volume 3C, section 25.11.2).
const (
	accessHigh = 1 << 0
	indexMask  = 31 << 1 // no field here has a higher index
	typeMask   = 3 << 10
	typeExit   = 1 << 10
	widthMask  = 3 << 13
	width16    = 0 << 13
	width64    = 1 << 13
	width32    = 2 << 13
)

// layout has runs of fields with consecutive encodings and places.
var layout = [...]struct {
	first  vmcs.Field
	count  uint16
	offset uintptr
}{
	{vmcs.FieldVPID, 1, unsafe.Offsetof(VMCS{}.VPID)},
	{vmcs.FieldGuestESSelector, 8, unsafe.Offsetof(VMCS{}.Selector)},
	{vmcs.FieldHostESSelector, 6, unsafe.Offsetof(VMCS{}.HostSelector)},
	{vmcs.FieldHostTRSelector, 1, unsafe.Offsetof(VMCS{}.HostTR)},
	{vmcs.FieldIOBitmapA, 2, unsafe.Offsetof(VMCS{}.IOBitmap)},
	{vmcs.FieldMSRBitmaps, 1, unsafe.Offsetof(VMCS{}.MSRBitmap)},
	{vmcs.FieldExitMSRStoreAddr, 3, unsafe.Offsetof(VMCS{}.ListAddress)},
	{vmcs.FieldTSCOffset, 1, unsafe.Offsetof(VMCS{}.TSCOffset)},
	{vmcs.FieldVirtualAPICAddr, 1, unsafe.Offsetof(VMCS{}.VirtualAPIC)},
	{vmcs.FieldEPTP, 1, unsafe.Offsetof(VMCS{}.EPTP)},
	{vmcs.FieldGuestPhysicalAddress, 1, unsafe.Offsetof(VMCS{}.PhysicalAddress)},
	{vmcs.FieldVMCSLinkPointer, 1, unsafe.Offsetof(VMCS{}.LinkPointer)},
	{vmcs.FieldGuestDebugCtl, 1, unsafe.Offsetof(VMCS{}.DebugCtl)},
	{vmcs.FieldGuestPAT, 1, unsafe.Offsetof(VMCS{}.PAT)},
	{vmcs.FieldGuestEFER, 1, unsafe.Offsetof(VMCS{}.EFER)},
	{vmcs.FieldGuestPDPTE0, 4, unsafe.Offsetof(VMCS{}.PDPTE)},
	{vmcs.FieldHostPAT, 1, unsafe.Offsetof(VMCS{}.HostPAT)},
	{vmcs.FieldHostEFER, 1, unsafe.Offsetof(VMCS{}.HostEFER)},
	{vmcs.FieldPinBasedControls, 1, unsafe.Offsetof(VMCS{}.Pin)},
	{vmcs.FieldPrimaryControls, 1, unsafe.Offsetof(VMCS{}.Primary)},
	{vmcs.FieldExceptionBitmap, 1, unsafe.Offsetof(VMCS{}.ExceptionBitmap)},
	{vmcs.FieldPageFaultMask, 1, unsafe.Offsetof(VMCS{}.PageFaultMask)},
	{vmcs.FieldPageFaultMatch, 1, unsafe.Offsetof(VMCS{}.PageFaultMatch)},
	{vmcs.FieldCR3TargetCount, 1, unsafe.Offsetof(VMCS{}.CR3TargetCount)},
	{vmcs.FieldExitControls, 1, unsafe.Offsetof(VMCS{}.ExitControls)},
	{vmcs.FieldExitMSRStoreCount, 2, unsafe.Offsetof(VMCS{}.ListCount)},
	{vmcs.FieldEntryControls, 1, unsafe.Offsetof(VMCS{}.EntryControls)},
	{vmcs.FieldEntryMSRLoadCount, 1, unsafe.Offsetof(VMCS{}.ListCount) + 4*EntryLoad},
	{vmcs.FieldEntryInterruptionInfo, 1, unsafe.Offsetof(VMCS{}.EntryEvent)},
	{vmcs.FieldEntryExceptionErrorCode, 1, unsafe.Offsetof(VMCS{}.EntryErrorCode)},
	{vmcs.FieldEntryInstructionLength, 1, unsafe.Offsetof(VMCS{}.EntryLength)},
	{vmcs.FieldTPRThreshold, 1, unsafe.Offsetof(VMCS{}.TPRThreshold)},
	{vmcs.FieldSecondaryControls, 1, unsafe.Offsetof(VMCS{}.SecondaryControls)},
	{vmcs.FieldInstructionError, 1, unsafe.Offsetof(VMCS{}.InstructionError)},
	{vmcs.FieldExitReason, 1, unsafe.Offsetof(VMCS{}.ExitReason)},
	{vmcs.FieldExitInterruptionInfo, 1, unsafe.Offsetof(VMCS{}.ExitEvent)},
	{vmcs.FieldExitInterruptionError, 1, unsafe.Offsetof(VMCS{}.ExitErrorCode)},
	{vmcs.FieldIDTVectoringInfo, 1, unsafe.Offsetof(VMCS{}.Vectoring)},
	{vmcs.FieldIDTVectoringErrorCode, 1, unsafe.Offsetof(VMCS{}.VectoringErrorCode)},
	{vmcs.FieldExitInstructionLength, 1, unsafe.Offsetof(VMCS{}.InstructionLength)},
	{vmcs.FieldExitInstructionInfo, 1, unsafe.Offsetof(VMCS{}.InstructionInfo)},
	{vmcs.FieldGuestESLimit, 8, unsafe.Offsetof(VMCS{}.Limit)},
	{vmcs.FieldGuestGDTRLimit, 1, unsafe.Offsetof(VMCS{}.GDTRLimit)},
	{vmcs.FieldGuestIDTRLimit, 1, unsafe.Offsetof(VMCS{}.IDTRLimit)},
	{vmcs.FieldGuestESAccessRights, 8, unsafe.Offsetof(VMCS{}.AccessRights)},
	{vmcs.FieldGuestInterruptibility, 1, unsafe.Offsetof(VMCS{}.Interruptibility)},
	{vmcs.FieldGuestActivity, 1, unsafe.Offsetof(VMCS{}.Activity)},
	{vmcs.FieldGuestSysenterCS, 1, unsafe.Offsetof(VMCS{}.SysenterCS)},
	{vmcs.FieldPreemptionTimer, 1, unsafe.Offsetof(VMCS{}.PreemptionTimer)},
	{vmcs.FieldHostSysenterCS, 1, unsafe.Offsetof(VMCS{}.HostSysenterCS)},
	{vmcs.FieldCR0Mask, 1, unsafe.Offsetof(VMCS{}.CR0Mask)},
	{vmcs.FieldCR4Mask, 1, unsafe.Offsetof(VMCS{}.CR4Mask)},
	{vmcs.FieldCR0ReadShadow, 1, unsafe.Offsetof(VMCS{}.CR0Shadow)},
	{vmcs.FieldCR4ReadShadow, 1, unsafe.Offsetof(VMCS{}.CR4Shadow)},
	{vmcs.FieldExitQualification, 1, unsafe.Offsetof(VMCS{}.Qualification)},
	{vmcs.FieldGuestLinearAddress, 1, unsafe.Offsetof(VMCS{}.LinearAddress)},
	{vmcs.FieldGuestCR0, 1, unsafe.Offsetof(VMCS{}.CR0)},
	{vmcs.FieldGuestCR3, 1, unsafe.Offsetof(VMCS{}.CR3)},
	{vmcs.FieldGuestCR4, 1, unsafe.Offsetof(VMCS{}.CR4)},
	{vmcs.FieldGuestESBase, 8, unsafe.Offsetof(VMCS{}.Base)},
	{vmcs.FieldGuestGDTRBase, 1, unsafe.Offsetof(VMCS{}.GDTRBase)},
	{vmcs.FieldGuestIDTRBase, 1, unsafe.Offsetof(VMCS{}.IDTRBase)},
	{vmcs.FieldGuestDR7, 1, unsafe.Offsetof(VMCS{}.DR7)},
	{vmcs.FieldGuestRSP, 1, unsafe.Offsetof(VMCS{}.RSP)},
	{vmcs.FieldGuestRIP, 1, unsafe.Offsetof(VMCS{}.RIP)},
	{vmcs.FieldGuestRFLAGS, 1, unsafe.Offsetof(VMCS{}.RFLAGS)},
	{vmcs.FieldGuestPendingDebug, 1, unsafe.Offsetof(VMCS{}.PendingDebug)},
	{vmcs.FieldGuestSysenterESP, 1, unsafe.Offsetof(VMCS{}.SysenterESP)},
	{vmcs.FieldGuestSysenterEIP, 1, unsafe.Offsetof(VMCS{}.SysenterEIP)},
	{vmcs.FieldHostCR0, 1, unsafe.Offsetof(VMCS{}.HostCR0)},
	{vmcs.FieldHostCR3, 1, unsafe.Offsetof(VMCS{}.HostCR3)},
	{vmcs.FieldHostCR4, 1, unsafe.Offsetof(VMCS{}.HostCR4)},
	{vmcs.FieldHostFSBase, 1, unsafe.Offsetof(VMCS{}.HostFSBase)},
	{vmcs.FieldHostGSBase, 1, unsafe.Offsetof(VMCS{}.HostGSBase)},
	{vmcs.FieldHostTRBase, 1, unsafe.Offsetof(VMCS{}.HostTRBase)},
	{vmcs.FieldHostGDTRBase, 1, unsafe.Offsetof(VMCS{}.HostGDTRBase)},
	{vmcs.FieldHostIDTRBase, 1, unsafe.Offsetof(VMCS{}.HostIDTRBase)},
	{vmcs.FieldHostSysenterESP, 1, unsafe.Offsetof(VMCS{}.HostSysenterESP)},
	{vmcs.FieldHostSysenterEIP, 1, unsafe.Offsetof(VMCS{}.HostSysenterEIP)},
	{vmcs.FieldHostRSP, 1, unsafe.Offsetof(VMCS{}.HostRSP)},
	{vmcs.FieldHostRIP, 1, unsafe.Offsetof(VMCS{}.HostRIP)},
}

// offsets has each field's offset from layout, indexed by slot. 0 means that there is no such field.
var offsets = func() (table [512]uint16) {
	for _, run := range layout {
		for i := range run.count {
			f := uint64(run.first) + 2*uint64(i)
			table[slot(f)] = uint16(run.offset) + i*sizeOf(f)
		}
	}
	return table
}()

func slot(f uint64) uint64 { return f&widthMask>>6 | f&typeMask>>5 | f&indexMask>>1 }

func sizeOf(f uint64) uint16 {
	switch f & widthMask {
	case width16:
		return 2
	case width32:
		return 4
	}
	return 8
}

// Place is where a VMCS has a field, in bytes.
type Place struct{ Offset, Size uint16 }

// Find decodes the operand of VMREAD or VMWRITE.
func Find(f uint64) (p Place, ok bool) {
	p = Place{offsets[slot(f)], sizeOf(f)}
	switch {
	case p.Offset == 0 || f&^(widthMask|typeMask|indexMask|accessHigh) != 0:
		return p, false
	case f&accessHigh != 0:
		return Place{p.Offset + 4, 4}, f&widthMask == width64
	}
	return p, true
}

// ReadOnly reports whether a field is VM-exit information.
func ReadOnly(f uint64) bool { return f&typeMask == typeExit }

// Read returns a field.
func (v *VMCS) Read(p Place) uint64 {
	at := unsafe.Add(unsafe.Pointer(v), p.Offset)
	switch p.Size {
	case 2:
		return uint64(*(*uint16)(at))
	case 4:
		return uint64(*(*uint32)(at))
	}
	return *(*uint64)(at)
}

// Write sets a field to the low bits of value.
func (v *VMCS) Write(p Place, value uint64) {
	at := unsafe.Add(unsafe.Pointer(v), p.Offset)
	switch p.Size {
	case 2:
		*(*uint16)(at) = uint16(value)
	case 4:
		*(*uint32)(at) = uint32(value)
	default:
		*(*uint64)(at) = value
	}
}

// Bytes returns the memory of v.
func (v *VMCS) Bytes() []byte { return (*[Size]byte)(unsafe.Pointer(v))[:] }

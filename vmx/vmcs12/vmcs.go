package vmcs12

import (
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Revision identifiers: of a VMXON region or a VMCS, and of an enlightened VMCS.
const (
	Revision            = 0x5249_4E01
	RevisionEnlightened = 1
)

// VMCS is the content of a VMCS region. It lies in guest memory and in snapshots, so the layout never changes.
type VMCS struct {
	Enlightened
	PreemptionTimer uint32
	Launched        uint32
}

// Enlightened is Hyper-V's enlightened VMCS up to its clean fields, which are only a hint.
type Enlightened struct {
	Revision, Abort uint32

	HostSelector                              [x86.GS + 1]uint16
	HostTR                                    uint16
	_                                         uint16
	HostPAT, HostEFER                         uint64
	HostCR0, HostCR3, HostCR4                 uint64
	HostSysenterESP, HostSysenterEIP, HostRIP uint64
	HostSysenterCS                            uint32

	Pin, ExitControls, SecondaryControls uint32
	IOBitmap                             [2]uint64
	MSRBitmap                            uint64

	Selector             [x86.NumSeg]uint16
	Limit                [x86.NumSeg]uint32
	GDTRLimit, IDTRLimit uint32
	AccessRights         [x86.NumSeg]uint32
	Base                 [x86.NumSeg]uint64
	GDTRBase, IDTRBase   uint64
	_                    [3]uint64

	ListAddress                                   [NumLists]uint64
	_                                             [4]uint64 // CR3-target values
	PageFaultMask, PageFaultMatch, CR3TargetCount uint32
	ListCount                                     [NumLists]uint32
	TSCOffset, VirtualAPIC, LinkPointer           uint64

	DebugCtl, PAT, EFER                    uint64
	PDPTE                                  [4]uint64
	PendingDebug, SysenterESP, SysenterEIP uint64
	Activity, SysenterCS                   uint32
	CR0Mask, CR4Mask, CR0Shadow, CR4Shadow uint64
	CR0, CR3, CR4, DR7                     uint64

	HostFSBase, HostGSBase, HostTRBase, HostGDTRBase, HostIDTRBase, HostRSP uint64

	EPTP uint64
	VPID uint16
	_    [3]uint16
	_    [5]uint64

	PhysicalAddress                    uint64
	InstructionError, ExitReason       uint32
	ExitEvent, ExitErrorCode           uint32
	Vectoring, VectoringErrorCode      uint32
	InstructionLength, InstructionInfo uint32
	Qualification                      uint64
	_                                  [4]uint64 // registers of an I/O SMI
	LinearAddress                      uint64

	RSP, RFLAGS                             uint64
	Interruptibility                        uint32
	Primary, ExceptionBitmap, EntryControls uint32
	EntryEvent, EntryErrorCode, EntryLength uint32
	TPRThreshold                            uint32
	RIP                                     uint64
}

// The MSR lists.
const (
	ExitStore = iota
	ExitLoad
	EntryLoad
	NumLists
)

// A list has at most MaxListEntries entries of ListEntrySize bytes.
const MaxListEntries, ListEntrySize = 512, 16

// AssistPage is the start of Hyper-V's VP assist page.
type AssistPage struct {
	_           [5]uint64
	Enlightened uint8 // VM entries use the enlightened VMCS at Current
	Current     uint64
}

// Secondary returns the secondary controls that are in effect.
func (v *VMCS) Secondary() uint32 {
	if v.Primary&vmcs.PrimarySecondaryControls == 0 {
		return 0
	}
	return v.SecondaryControls
}

// UsesEPT reports whether L2 has physical addresses of its own.
func (v *VMCS) UsesEPT() bool { return v.Secondary()&vmcs.SecondaryEPT != 0 }

// UsesTPRShadow reports whether L2 has a task priority of its own.
func (v *VMCS) UsesTPRShadow() bool { return v.Primary&vmcs.PrimaryUseTPRShadow != 0 }

// InterceptsException reports whether an exception in L2 is a VM exit.
func (v *VMCS) InterceptsException(vector uint8, code uint32) bool {
	inverted := vector == x86.VectorPF && code&v.PageFaultMask != v.PageFaultMatch
	return v.ExceptionBitmap>>vector&1 != 0 != inverted
}

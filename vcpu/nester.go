package vcpu

import (
	"ringo/memory"
	"ringo/snapshot"
)

// This file is nested virtualization. L1 is a hypervisor inside a VM, and L2 its guest.

// NestedConfig is the processor that L1 sees. VMArea.CR4 belongs to it too.
type NestedConfig struct {
	// Features is a subset of Caps.Nested. It alone decides which controls L1 may use.
	Features []string
	// Has reports whether L1's CPUID shows a feature of x86.Features.
	Has          func(name string) bool
	PhysAddrBits uint8
	EFER         uint64 // bits that L1 and L2 may set
	ShadowBytes  uint64 // the budget of the shadow tables
	// Enlightened offers Hyper-V's enlightened VMCS, through the page of Area.EOIAssist.
	Enlightened bool
}

// NestingVM is a VM that can run a hypervisor. It excludes Foreign.ActForeign.
type NestingVM interface {
	// EnableNesting is called before the first NewVCPU; the vCPUs are Nesters then. The Shadow lasts
	// until VM.Close. Its write protection causes ordinary KindStage2 exits.
	EnableNesting(NestedConfig) (*memory.Shadow, error)
}

// MSRResult is the outcome of an access to an MSR.
type MSRResult uint8

const (
	MSRUnknown MSRResult = iota // not one of virtualization
	MSRDone
	MSRFault
)

// NestedASIDs is the number of ASIDs that L1 has on AMD-V. They never reach the processor, so it is free.
const NestedASIDs = 32768

// Nester is a vCPU with two levels. Load, Store, Inject, Pending and the Area's registers refer to the running level,
// which only Run, ResetNesting and RestoreNesting change.
//
// Run returns an exit of L2 only if L1 does not intercept it, and the owner serves it as one of L1.
// An exception that the owner injects becomes L1's exit if L1 intercepts it.
type Nester interface {
	InL2() bool
	// Translate maps a physical address of the running level to one of the VM.
	Translate(gpa memory.GPA, access memory.Prot) memory.Translation
	// ReflectFault gives L1 the exit for an access that Translate has refused, at the next Run.
	ReflectFault(L2Fault)
	// ReflectDebug is called before a debug trap changes the debug registers; cause has its bits in DR6. It reports
	// true if L1 gets an exit at that point. Otherwise the owner changes the registers, and injects #DB.
	ReflectDebug(cause uint64) bool

	ReadMSR(number uint32) (uint64, MSRResult)
	WriteMSR(number uint32, v uint64) MSRResult

	// ResetNesting leaves L2 and turns virtualization off; the owner then loads all register groups.
	// INIT keeps the MSRs.
	ResetNesting(keepMSRs bool)
	// SaveNesting writes the virtualization state that Store does not return. In L2 that includes the event of Pending.
	SaveNesting(*snapshot.Encoder)
	// RestoreNesting is called after ResetNesting, and after the Load of the level that was running. It checks the
	// state as an entry would, and reads no guest memory.
	RestoreNesting(*snapshot.Decoder) error
}

// L2Fault is an access of L2 that L1's stage-2 table refuses.
type L2Fault struct {
	Linear uint64     // the address that L2 has used
	GPA    memory.GPA // L2's
	Access memory.Prot
	Walk   bool // the access was to one of L2's page tables
	Result memory.Translation
}

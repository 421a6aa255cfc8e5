package vmx

import (
	"unsafe"

	"ringo/memory"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// offsetGPR is the offset of Area's registers for the stubs, which see
// constants of this package only.
const offsetGPR = int(unsafe.Offsetof(vcpuMem{}.area) + unsafe.Offsetof(vcpuMem{}.area.GPR))

// MSRs, a bit of EFER, exit reasons and fields for them.
const (
	msrKernelGSBase            = x86.MSRKernelGSBase
	msrSTAR                    = x86.MSRSTAR
	msrLSTAR                   = x86.MSRLSTAR
	msrSFMASK                  = x86.MSRSFMASK
	eferSCE                    = x86.EFERSCE
	exitReasonEPTViolation     = vmcs.ExitReasonEPTViolation
	exitReasonIO               = vmcs.ExitReasonIO
	fieldExitInstructionLength = vmcs.FieldExitInstructionLength
	fieldExitQualification     = vmcs.FieldExitQualification
	fieldExitReason            = vmcs.FieldExitReason
	fieldGuestRFLAGS           = vmcs.FieldGuestRFLAGS
	fieldGuestRIP              = vmcs.FieldGuestRIP
	fieldGuestRSP              = vmcs.FieldGuestRSP
	fieldHostRSP               = vmcs.FieldHostRSP
)

// hostImage is stub.HostImage, from before the first vCPU runs.
var hostImage *byte

// setRevision begins a VMXON or VMCS region with the revision identifier.
func setRevision(pa memory.HPA, revision uint32) {
	*(*uint32)(frames().Pointer(pa)) = revision
}

// tssBase finds the base of the task register's segment in the GDT. The
// descriptor of a system segment has 16 bytes in 64-bit mode.
func tssBase(gdt uint64, tr uint16) uint64 {
	d := (*[2]uint64)(unsafe.Add(nil, gdt+uint64(tr&^7)))
	return d[0]>>16&0xFF_FFFF | d[0]>>32&0xFF00_0000 | d[1]<<32
}

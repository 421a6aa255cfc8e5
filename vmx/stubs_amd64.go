package vmx

import (
	"ringo/vmx/vmcs12"
	"ringo/x86/vmcs"
)

// The assembly of entry_amd64.s, vmcs_amd64.s and fpu_amd64.s. All of it needs
// CPL0, and what reads or writes a VMCS that one is current.

//go:noescape
func enter(c *vcpuMem) (status uint64)

func entryText() (start, exit, end uintptr)

// vmread reads a field of the current VMCS.
func vmread(field uint64) uint64

// vmwrite writes one.
func vmwrite(field, v uint64)

// vmreadParts reads parts of the current VMCS. ranges, fields and regs are
// partRange, fieldOf and vcpuHead.regs.
//
//go:noescape
func vmreadParts(parts uint32, ranges *uint8, fields *vmcs.Field, regs *uint64)

// vmwriteAll writes n values to n fields.
//
//go:noescape
func vmwriteAll(fields *vmcs.Field, values *uint64, n int)

// vmreadRegisters and vmwriteRegisters move all of vcpuHead.regs. They are unrolled, so the length is a number.
//
//go:noescape
func vmreadRegisters(fields *[58]vmcs.Field, regs *[58]uint64)

//go:noescape
func vmwriteRegisters(fields *[58]vmcs.Field, regs *[58]uint64)

// vmwriteFields copies n > 0 fields from v to the current VMCS, and vmreadFields back.
//
//go:noescape
func vmwriteFields(list *shadowField, n int, v *vmcs12.VMCS)

//go:noescape
func vmreadFields(list *shadowField, n int, v *vmcs12.VMCS)

//go:noescape
func vmxon(pa *uint64) (status uint64)

// vmclear and vmptrld take the address of the VMCS's host-physical address.
// Their status is 0 for success, 1 for VMfailInvalid and 2 for VMfailValid.
//
//go:noescape
func vmclear(pa *uint64) (status uint64)

//go:noescape
func vmptrld(pa *uint64) (status uint64)

//go:noescape
func invept(how uint64, descriptor *[2]uint64)

//go:noescape
func invvpid(how uint64, descriptor *[2]uint64)

//go:noescape
func hostTables(gdtr, idtr *[10]byte) (tr uint16)

func hostNMI()

//go:noescape
func leaveVectors(image *byte, mask, xcr0, hostXCR0 uint64, clean *byte)

func leaveText() (start uintptr)

//go:noescape
func readDR(dr *[5]uint64)

//go:noescape
func writeDR(dr *[5]uint64)

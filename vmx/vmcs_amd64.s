#include "textflag.h"
#include "go_asm.h"
#include "vmx.h"

// func vmread(field uint64) uint64
TEXT ·vmread(SB), NOSPLIT, $0-16
	MOVQ field+0(FP), AX
	XORL CX, CX
	VMREAD_AX_CX
	MOVQ CX, ret+8(FP)
	RET

// func vmwrite(field, v uint64)
TEXT ·vmwrite(SB), NOSPLIT, $0-16
	MOVQ field+0(FP), AX
	MOVQ v+8(FP), CX
	VMWRITE_AX_CX
	RET

// func vmreadParts(parts uint32, ranges *uint8, fields *Field, regs *uint64)
TEXT ·vmreadParts(SB), NOSPLIT, $0-32
	MOVL parts+0(FP), BX
	MOVQ ranges+8(FP), R8
	MOVQ fields+16(FP), SI
	MOVQ regs+24(FP), DI
part:
	BSFL BX, R9
	JEQ  done
	LEAL -1(BX), CX
	ANDL CX, BX
	MOVBLZX 0(R8)(R9*1), R10
	MOVBLZX 1(R8)(R9*1), R11
register:
	MOVL (SI)(R10*4), AX
	XORL CX, CX
	VMREAD_AX_CX
	MOVQ CX, (DI)(R10*8)
	INCL R10
	CMPL R10, R11
	JLT  register
	JMP  part
done:
	RET

// func vmwriteAll(fields *Field, values *uint64, n int)
TEXT ·vmwriteAll(SB), NOSPLIT, $0-24
	MOVQ fields+0(FP), SI
	MOVQ values+8(FP), DI
	MOVQ n+16(FP), DX
	TESTQ DX, DX
	JLE  done
again:
	MOVL (SI), AX
	MOVQ (DI), CX
	VMWRITE_AX_CX
	ADDQ $4, SI
	ADDQ $8, DI
	DECQ DX
	JNE  again
done:
	RET

// These apply VMREAD or VMWRITE to the fields at SI and their copies at DI, from number i on. The opcode
// is 0F op, with the operands AX and [DI+disp32].
#define FIELD(op, i) MOVL (4*(i))(SI), AX; BYTE $0x0F; BYTE $op; BYTE $0x87; LONG $(8*(i))
#define FIELDS2(op, i) FIELD(op, i); FIELD(op, i+1)
#define FIELDS8(op, i) FIELDS2(op, i); FIELDS2(op, i+2); FIELDS2(op, i+4); FIELDS2(op, i+6)
#define ALL_FIELDS(op) \
	FIELDS8(op, 0); FIELDS8(op, 8); FIELDS8(op, 16); FIELDS8(op, 24); \
	FIELDS8(op, 32); FIELDS8(op, 40); FIELDS8(op, 48); FIELDS2(op, 56)

// func vmreadRegisters(fields *[58]vmcs.Field, regs *[58]uint64)
TEXT ·vmreadRegisters(SB), NOSPLIT, $0-16
	MOVQ fields+0(FP), SI
	MOVQ regs+8(FP), DI
	ALL_FIELDS(0x78)
	RET

// func vmwriteRegisters(fields *[58]vmcs.Field, regs *[58]uint64)
TEXT ·vmwriteRegisters(SB), NOSPLIT, $0-16
	MOVQ fields+0(FP), SI
	MOVQ regs+8(FP), DI
	ALL_FIELDS(0x79)
	RET

// func vmwriteFields(list *shadowField, n int, v *vmcs12.VMCS)
//
// VMWRITE ignores the bits beyond a field's width.
TEXT ·vmwriteFields(SB), NOSPLIT, $0-24
	MOVQ list+0(FP), SI
	MOVQ n+8(FP), DX
	MOVQ v+16(FP), DI
again:
	MOVL (shadowField_field-shadowField__size)(SI)(DX*8), AX
	MOVWLZX (shadowField_offset-shadowField__size)(SI)(DX*8), BX
	MOVQ (DI)(BX*1), CX
	VMWRITE_AX_CX
	DECQ DX
	JNE  again
	RET

// func vmreadFields(list *shadowField, n int, v *vmcs12.VMCS)
TEXT ·vmreadFields(SB), NOSPLIT, $0-24
	MOVQ list+0(FP), SI
	MOVQ n+8(FP), DX
	MOVQ v+16(FP), DI
again:
	MOVL (shadowField_field-shadowField__size)(SI)(DX*8), AX
	MOVWLZX (shadowField_offset-shadowField__size)(SI)(DX*8), BX
	VMREAD_AX_CX
	MOVL CX, (DI)(BX*1)
	CMPW (shadowField_size-shadowField__size)(SI)(DX*8), $8
	JNE  next
	MOVQ CX, (DI)(BX*1)
next:
	DECQ DX
	JNE  again
	RET

// func vmxon(pa *uint64) (status uint64)
TEXT ·vmxon(SB), NOSPLIT, $0-16
	MOVQ pa+0(FP), DI
	VMXON_DI
	FAILED
	MOVQ AX, status+8(FP)
	RET

// func vmclear(pa *uint64) (status uint64)
TEXT ·vmclear(SB), NOSPLIT, $0-16
	MOVQ pa+0(FP), DI
	VMCLEAR_DI
	FAILED
	MOVQ AX, status+8(FP)
	RET

// func vmptrld(pa *uint64) (status uint64)
TEXT ·vmptrld(SB), NOSPLIT, $0-16
	MOVQ pa+0(FP), DI
	VMPTRLD_DI
	FAILED
	MOVQ AX, status+8(FP)
	RET

// func invept(how uint64, descriptor *[2]uint64)
TEXT ·invept(SB), NOSPLIT, $0-16
	MOVQ how+0(FP), AX
	MOVQ descriptor+8(FP), DI
	INVEPT_AX_DI
	RET

// func invvpid(how uint64, descriptor *[2]uint64)
TEXT ·invvpid(SB), NOSPLIT, $0-16
	MOVQ how+0(FP), AX
	MOVQ descriptor+8(FP), DI
	INVVPID_AX_DI
	RET

// func hostTables(gdtr, idtr *[10]byte) (tr uint16)
//
// SGDT, SIDT and STR of the calling CPU.
TEXT ·hostTables(SB), NOSPLIT, $0-18
	MOVQ gdtr+0(FP), DI
	BYTE $0x0F; BYTE $0x01; BYTE $0x07 // SGDT [RDI]
	MOVQ idtr+8(FP), DI
	BYTE $0x0F; BYTE $0x01; BYTE $0x0F // SIDT [RDI]
	XORL AX, AX
	BYTE $0x0F; BYTE $0x00; BYTE $0xC8 // STR EAX
	MOVW AX, tr+16(FP)
	RET

// func hostNMI()
//
// Runs the host's handler of the NMI that ended the guest. Its IRET ends the
// blocking of NMIs, which a VM exit leaves on.
TEXT ·hostNMI(SB), NOSPLIT, $0-0
	BYTE $0xCD; BYTE $0x02 // INT 2
	RET

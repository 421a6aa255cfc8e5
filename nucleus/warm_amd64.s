#include "textflag.h"

// func jumpThrough(stub, tables, entry, params uintptr)
TEXT ·jumpThrough(SB), NOSPLIT, $0-32
	MOVQ stub+0(FP), AX
	MOVQ tables+8(FP), BX
	MOVQ entry+16(FP), CX
	MOVQ params+24(FP), SI
	JMP  AX

// jumpStub is position-independent, and uses no stack.
TEXT ·jumpStub(SB), NOSPLIT|NOFRAME, $0
	MOVQ BX, CR3
	JMP  CX

// func jumpStubAddr() uintptr
TEXT ·jumpStubAddr(SB), NOSPLIT, $0-8
	LEAQ ·jumpStub(SB), AX
	MOVQ AX, ret+0(FP)
	RET

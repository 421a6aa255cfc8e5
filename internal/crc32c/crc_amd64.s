#include "textflag.h"

#define STEP8(at) CRC32Q at(SI), AX; CRC32Q at(DI), BX; CRC32Q at(R8), CX
#define STEP32(at) STEP8(at); STEP8((at+8)); STEP8((at+16)); STEP8((at+24))
#define STEP128(at) STEP32(at); STEP32((at+32)); STEP32((at+64)); STEP32((at+96))

// func three(crcs *[3]uint32, a, b, c *[Block]byte)
TEXT ·three(SB), NOSPLIT, $0-32
	MOVQ crcs+0(FP), DX
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DI
	MOVQ c+24(FP), R8
	LEAQ 4096(SI), R9
	MOVL 0(DX), AX
	MOVL 4(DX), BX
	MOVL 8(DX), CX
	NOTL AX
	NOTL BX
	NOTL CX

loop:
	STEP128(0)
	STEP128(128)
	ADDQ $256, SI
	ADDQ $256, DI
	ADDQ $256, R8
	CMPQ SI, R9
	JNE  loop

	NOTL AX
	NOTL BX
	NOTL CX
	MOVL AX, 0(DX)
	MOVL BX, 4(DX)
	MOVL CX, 8(DX)
	RET

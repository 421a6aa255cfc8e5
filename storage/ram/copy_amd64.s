#include "textflag.h"

// MOVE128 copies two cache lines, loads first.
#define MOVE128(off) \
	VMOVDQU (off+0)(SI), Y0  \
	VMOVDQU (off+32)(SI), Y1 \
	VMOVDQU (off+64)(SI), Y2 \
	VMOVDQU (off+96)(SI), Y3 \
	VMOVDQU Y0, (off+0)(DI)  \
	VMOVDQU Y1, (off+32)(DI) \
	VMOVDQU Y2, (off+64)(DI) \
	VMOVDQU Y3, (off+96)(DI)

// func copyAVX2(to, from *[page]byte)
TEXT ·copyAVX2(SB), NOSPLIT, $0-16
	MOVQ to+0(FP), DI
	MOVQ from+8(FP), SI
	LEAQ 4096(SI), CX

loop:
	MOVE128(0)
	MOVE128(128)
	MOVE128(256)
	MOVE128(384)
	ADDQ $512, SI
	ADDQ $512, DI
	CMPQ SI, CX
	JNE  loop
	VZEROUPPER
	RET

#include "textflag.h"

// LINE shifts a 1 into AX if the lines at offset CX+at differ, and else a 0.
#define LINE(at) \
	VMOVDQU   (at)(SI)(CX*1), Y0        \
	VMOVDQU   (at+32)(SI)(CX*1), Y1     \
	VPCMPEQB  (at)(DI)(CX*1), Y0, Y0    \
	VPCMPEQB  (at+32)(DI)(CX*1), Y1, Y1 \
	VPAND     Y0, Y1, Y0                \
	VPMOVMSKB Y0, DX                    \
	CMPL      DX, $-1                   \
	ADCQ      AX, AX

// func compareAVX2(a, b *page) uint64
TEXT ·compareAVX2(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), SI
	MOVQ b+8(FP), DI
	MOVQ $(4096-256), CX

loop:
	LINE(192)
	LINE(128)
	LINE(64)
	LINE(0)
	SUBQ $256, CX
	JGE  loop
	VZEROUPPER
	MOVQ AX, ret+16(FP)
	RET

#include "textflag.h"

// VPMADDWD adds pairs of signed words, so each word has its top bit flipped first, which subtracts 8000H.
#define BLOCK(offset, reg, total) \
	VPXOR    offset(SI), Y14, reg \
	VPMADDWD reg, Y15, reg        \
	VPADDD   reg, total, total

// func biasedSum(p *byte, blocks int) int32
TEXT ·biasedSum(SB), NOSPLIT, $0-20
	MOVQ     p+0(FP), SI
	MOVQ     blocks+8(FP), CX
	VPCMPEQW Y14, Y14, Y14
	VPSRLW   $15, Y14, Y15 // 1 in each word
	VPSLLW   $15, Y14, Y14 // 8000H
	VPXOR    Y0, Y0, Y0
	SUBQ     $8, CX
	JB       tail

eight:
	BLOCK(0, Y1, Y0)
	BLOCK(32, Y2, Y0)
	BLOCK(64, Y1, Y0)
	BLOCK(96, Y2, Y0)
	BLOCK(128, Y1, Y0)
	BLOCK(160, Y2, Y0)
	BLOCK(192, Y1, Y0)
	BLOCK(224, Y2, Y0)
	ADDQ $256, SI
	SUBQ $8, CX
	JAE  eight

tail:
	ADDQ $8, CX
	JZ   reduce

one:
	BLOCK(0, Y1, Y0)
	ADDQ $32, SI
	DECQ CX
	JNZ  one

reduce:
	VEXTRACTI128 $1, Y0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0x4E, X0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0xB1, X0, X1
	VPADDD       X1, X0, X0
	VMOVD        X0, AX
	MOVL         AX, ret+16(FP)
	VZEROUPPER
	RET

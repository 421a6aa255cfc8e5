#include "textflag.h"

// VPMADDWD adds pairs of signed words, so each word has its top bit flipped first, which subtracts 8000H.
#define BLOCK(offset, reg, total) \
	VPXOR    offset(SI), Y14, reg \
	VPMADDWD reg, Y15, reg        \
	VPADDD   reg, total, total

// 32 bytes from an offset n of it keep the last n of 32 bytes.
GLOBL last<>(SB), RODATA|NOPTR, $64
DATA last<>+32(SB)/8, $-1
DATA last<>+40(SB)/8, $-1
DATA last<>+48(SB)/8, $-1
DATA last<>+56(SB)/8, $-1

// func sumAVX2(p *byte, n int) uint64
TEXT ·sumAVX2(SB), NOSPLIT, $0-24
	MOVQ     p+0(FP), SI
	MOVQ     n+8(FP), CX
	VPCMPEQW Y14, Y14, Y14
	VPSRLW   $15, Y14, Y15 // 1 in each word
	VPSLLW   $15, Y14, Y14 // 8000H

	// What is left after the whole blocks, as one more.
	MOVQ     CX, DX
	ANDQ     $31, DX
	LEAQ     last<>(SB), AX
	VMOVDQU  (AX)(DX*1), Y0
	VPAND    -32(SI)(CX*1), Y0, Y0
	VPXOR    Y0, Y14, Y0
	VPMADDWD Y0, Y15, Y0
	SHRQ     $5, CX
	LEAQ     1(CX), DX
	SHLQ     $19, DX              // all that is subtracted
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
	ADDL         DX, AX
	MOVQ         AX, ret+16(FP)
	VZEROUPPER
	RET

#include "textflag.h"

// Registers 0 to 7 have blocks, and 8 to 15 their tweaks. The round keys are memory operands.
//
//	AX, BX  the schedules for the data and for the tweak
//	DI, SI  dst and src
//	R8      the end of src
//	R9      the size of a sector
//	R10     its number
//	R11     its end in src

// x^128 is x^7+x^2+x+1 in the field of the tweaks.
DATA poly<>+0(SB)/8, $0x87
DATA poly<>+16(SB)/8, $0x87
GLOBL poly<>(SB), RODATA|NOPTR, $32

// FIRST_TWEAK encrypts the sector's number into X8.
#define FIRST_TWEAK \
	VMOVQ       R10, X8 \
	VPXOR       (BX), X8, X8 \
	VAESENC     32(BX), X8, X8 \
	VAESENC     64(BX), X8, X8 \
	VAESENC     96(BX), X8, X8 \
	VAESENC     128(BX), X8, X8 \
	VAESENC     160(BX), X8, X8 \
	VAESENC     192(BX), X8, X8 \
	VAESENC     224(BX), X8, X8 \
	VAESENC     256(BX), X8, X8 \
	VAESENC     288(BX), X8, X8 \
	VAESENC     320(BX), X8, X8 \
	VAESENC     352(BX), X8, X8 \
	VAESENC     384(BX), X8, X8 \
	VAESENC     416(BX), X8, X8 \
	VAESENCLAST 448(BX), X8, X8

// SHIFT_BITS multiplies each tweak in a register by x^n, for n up to 56.
#define SHIFT_BITS(n, from, to, carry, wrap) \
	VPSRLQ     $(64-n), from, carry \
	VPCLMULQDQ $0x01, poly<>(SB), carry, wrap \
	VPSLLDQ    $8, carry, carry \
	VPSLLQ     $n, from, to \
	VPXOR      carry, to, to \
	VPXOR      wrap, to, to

// SHIFT_BYTES multiplies each tweak in a register by x^(8n), for n up to 7.
#define SHIFT_BYTES(n, tweak, wrap) \
	VPSRLDQ    $(16-n), tweak, wrap \
	VPCLMULQDQ $0x00, poly<>(SB), wrap, wrap \
	VPSLLDQ    $n, tweak, tweak \
	VPXOR      wrap, tweak, tweak

// LOAD and STORE apply the tweak.
#define LOAD(offset, block, tweak) \
	VPXOR offset(SI), tweak, block

#define STORE(offset, block, tweak) \
	VPXOR   tweak, block, block \
	VMOVDQU block, offset(DI)

// ROUND_X applies a round key to all blocks.
#define ROUND_X(OP, key) \
	OP key(AX), X0, X0 \
	OP key(AX), X1, X1 \
	OP key(AX), X2, X2 \
	OP key(AX), X3, X3 \
	OP key(AX), X4, X4 \
	OP key(AX), X5, X5 \
	OP key(AX), X6, X6 \
	OP key(AX), X7, X7

// ROUND_Y applies a round key to all blocks.
#define ROUND_Y(OP, key) \
	OP key(AX), Y0, Y0 \
	OP key(AX), Y1, Y1 \
	OP key(AX), Y2, Y2 \
	OP key(AX), Y3, Y3 \
	OP key(AX), Y4, Y4 \
	OP key(AX), Y5, Y5 \
	OP key(AX), Y6, Y6 \
	OP key(AX), Y7, Y7

// CIPHER is AES-256 in the direction of its instructions.
#define CIPHER(ROUND, OP, LAST) \
	ROUND(VPXOR, 0) \
	ROUND(OP, 32) \
	ROUND(OP, 64) \
	ROUND(OP, 96) \
	ROUND(OP, 128) \
	ROUND(OP, 160) \
	ROUND(OP, 192) \
	ROUND(OP, 224) \
	ROUND(OP, 256) \
	ROUND(OP, 288) \
	ROUND(OP, 320) \
	ROUND(OP, 352) \
	ROUND(OP, 384) \
	ROUND(OP, 416) \
	ROUND(LAST, 448)

// TWEAKS_X computes the tweaks of a sector's first 8 blocks.
#define TWEAKS_X \
	FIRST_TWEAK \
	SHIFT_BITS(1, X8, X9, X0, X1) \
	SHIFT_BITS(2, X8, X10, X0, X1) \
	SHIFT_BITS(3, X8, X11, X0, X1) \
	SHIFT_BITS(4, X8, X12, X0, X1) \
	SHIFT_BITS(5, X8, X13, X0, X1) \
	SHIFT_BITS(6, X8, X14, X0, X1) \
	SHIFT_BITS(7, X8, X15, X0, X1)

// ADVANCE_X goes on to the tweaks of the next 8.
#define ADVANCE_X \
	SHIFT_BYTES(1, X8, X0) \
	SHIFT_BYTES(1, X9, X0) \
	SHIFT_BYTES(1, X10, X0) \
	SHIFT_BYTES(1, X11, X0) \
	SHIFT_BYTES(1, X12, X0) \
	SHIFT_BYTES(1, X13, X0) \
	SHIFT_BYTES(1, X14, X0) \
	SHIFT_BYTES(1, X15, X0)

// BLOCKS_X processes 8 blocks.
#define BLOCKS_X(OP, LAST) \
	LOAD(0, X0, X8) \
	LOAD(16, X1, X9) \
	LOAD(32, X2, X10) \
	LOAD(48, X3, X11) \
	LOAD(64, X4, X12) \
	LOAD(80, X5, X13) \
	LOAD(96, X6, X14) \
	LOAD(112, X7, X15) \
	CIPHER(ROUND_X, OP, LAST) \
	STORE(0, X0, X8) \
	STORE(16, X1, X9) \
	STORE(32, X2, X10) \
	STORE(48, X3, X11) \
	STORE(64, X4, X12) \
	STORE(80, X5, X13) \
	STORE(96, X6, X14) \
	STORE(112, X7, X15) \
	ADDQ $128, SI \
	ADDQ $128, DI

// TWEAKS_Y computes the tweaks of a sector's first 16 blocks.
#define TWEAKS_Y \
	FIRST_TWEAK \
	SHIFT_BITS(1, X8, X9, X0, X1) \
	VINSERTI128 $1, X9, Y8, Y8 \
	SHIFT_BITS(2, Y8, Y9, Y0, Y1) \
	SHIFT_BITS(4, Y8, Y10, Y0, Y1) \
	SHIFT_BITS(6, Y8, Y11, Y0, Y1) \
	SHIFT_BITS(8, Y8, Y12, Y0, Y1) \
	SHIFT_BITS(10, Y8, Y13, Y0, Y1) \
	SHIFT_BITS(12, Y8, Y14, Y0, Y1) \
	SHIFT_BITS(14, Y8, Y15, Y0, Y1)

// ADVANCE_Y goes on to the tweaks of the next 16.
#define ADVANCE_Y \
	SHIFT_BYTES(2, Y8, Y0) \
	SHIFT_BYTES(2, Y9, Y0) \
	SHIFT_BYTES(2, Y10, Y0) \
	SHIFT_BYTES(2, Y11, Y0) \
	SHIFT_BYTES(2, Y12, Y0) \
	SHIFT_BYTES(2, Y13, Y0) \
	SHIFT_BYTES(2, Y14, Y0) \
	SHIFT_BYTES(2, Y15, Y0)

// BLOCKS_Y processes 16 blocks.
#define BLOCKS_Y(OP, LAST) \
	LOAD(0, Y0, Y8) \
	LOAD(32, Y1, Y9) \
	LOAD(64, Y2, Y10) \
	LOAD(96, Y3, Y11) \
	LOAD(128, Y4, Y12) \
	LOAD(160, Y5, Y13) \
	LOAD(192, Y6, Y14) \
	LOAD(224, Y7, Y15) \
	CIPHER(ROUND_Y, OP, LAST) \
	STORE(0, Y0, Y8) \
	STORE(32, Y1, Y9) \
	STORE(64, Y2, Y10) \
	STORE(96, Y3, Y11) \
	STORE(128, Y4, Y12) \
	STORE(160, Y5, Y13) \
	STORE(192, Y6, Y14) \
	STORE(224, Y7, Y15) \
	ADDQ $256, SI \
	ADDQ $256, DI

// SECTORS is the body of a kernel.
#define SECTORS(TWEAKS, ADVANCE, BLOCKS, OP, LAST) \
	MOVQ data+0(FP), AX \
	MOVQ tweak+8(FP), BX \
	MOVQ dst+16(FP), DI \
	MOVQ src+24(FP), SI \
	MOVQ n+32(FP), R8 \
	MOVQ sector+40(FP), R9 \
	MOVQ number+48(FP), R10 \
	ADDQ SI, R8 \
	nextSector: \
	LEAQ (SI)(R9*1), R11 \
	TWEAKS \
	JMP  blocks \
	advance: \
	ADVANCE \
	blocks: \
	BLOCKS(OP, LAST) \
	CMPQ SI, R11 \
	JB   advance \
	INCQ R10 \
	CMPQ SI, R8 \
	JB   nextSector \
	VZEROUPPER

// func encryptXMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)
TEXT ·encryptXMM(SB), NOSPLIT, $0-56
	SECTORS(TWEAKS_X, ADVANCE_X, BLOCKS_X, VAESENC, VAESENCLAST)
	RET

// func decryptXMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)
TEXT ·decryptXMM(SB), NOSPLIT, $0-56
	SECTORS(TWEAKS_X, ADVANCE_X, BLOCKS_X, VAESDEC, VAESDECLAST)
	RET

// func encryptYMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)
TEXT ·encryptYMM(SB), NOSPLIT, $0-56
	SECTORS(TWEAKS_Y, ADVANCE_Y, BLOCKS_Y, VAESENC, VAESENCLAST)
	RET

// func decryptYMM(data, tweak *schedule, dst, src *byte, n, sector int, number uint64)
TEXT ·decryptYMM(SB), NOSPLIT, $0-56
	SECTORS(TWEAKS_Y, ADVANCE_Y, BLOCKS_Y, VAESDEC, VAESDECLAST)
	RET

// func subWord(w uint32) uint32
TEXT ·subWord(SB), NOSPLIT, $0-12
	MOVL            w+0(FP), AX
	MOVQ            AX, X0
	PSHUFD          $0, X0, X0
	AESKEYGENASSIST $0, X0, X0
	MOVQ            X0, AX
	MOVL            AX, ret+8(FP)
	RET

// func invMixColumns(key *[16]byte)
TEXT ·invMixColumns(SB), NOSPLIT, $0-8
	MOVQ   key+0(FP), AX
	MOVOU  (AX), X0
	AESIMC X0, X0
	MOVOU  X0, (AX)
	RET

// func leaf7ECX() uint32
TEXT ·leaf7ECX(SB), NOSPLIT, $0-4
	MOVL $7, AX
	XORL CX, CX
	CPUID
	MOVL CX, ret+0(FP)
	RET

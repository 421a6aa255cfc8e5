package entry

import (
	. "ringo/x86/asm"
)

// lz4Margin is how much room a block of n bytes needs behind what it becomes, so that it can be
// unpacked towards itself (lz4.h, LZ4_DECOMPRESS_INPLACE_MARGIN), and for what is copied in excess.
func lz4Margin(n int) uint64 { return uint64(n)>>8 + 32 + 2*lz4MoveStep }

// lz4MoveStep is how many bytes of the block are moved at a time.
const lz4MoveStep = 128

// unpackLZ4 turns the LZ4 block behind the head into the image, with EBP = load address. The
// block first goes to the end of the image's memory, where there is bss.
//
// Most pieces are of a few bytes, for which REP takes long to begin. So all are copied 16 bytes
// at a time, and the excess is overwritten by the next piece, or cleared with the bss.
func unpackLZ4(a *Asm, p Payload, l layout) {
	a.Mov(EAX, Imm(bootCR0&^cr0PG)) // for SSE
	a.Mov(CR0, EAX)
	a.Mov(EAX, Imm(bootCR4))
	a.Mov(CR4, EAX)

	n := int64(alignUp(uint64(len(p.Packed)), lz4MoveStep))
	a.Lea(ESI, Ptr(EBP, int64(headSize+l.imageSize)-n))
	a.Lea(EDI, Ptr(EBP, headSize))
	a.Mov(ECX, Imm(n-lz4MoveStep))
	a.Label("move")
	for i := int64(0); i < lz4MoveStep; i += 16 {
		copy16(a, Ptr(ESI, i).Plus(ECX, 1), Ptr(EDI, i).Plus(ECX, 1))
	}
	a.Sub(ECX, Imm(lz4MoveStep))
	a.JccShort(NC, "move")

	// The last sequence has no match. Its end gets the offset 0, which no other has. This may write
	// to the page tables, which are cleared later.
	a.Mov(Ptr(ESI, int64(len(p.Packed))).Word(), Imm(0))
	a.Sub(ESI, Imm(2)) // a token follows the previous offset, which is at ESI
	a.JmpShort("sequence")

	a.Label("match.short") // of EBX+4 bytes, at most 16
	matchSource(a)
	copy16(a, Ptr(EDI, 0), Ptr(EDI, 0).Plus(EAX, 1))
	a.Lea(EDI, Ptr(EDI, 4).Plus(EBX, 1))

	a.Label("sequence")
	a.Movzx(EBX, Ptr(ESI, 2).Byte())
	a.Add(ESI, Imm(3))
	a.Cmp(EBX, Imm(13))
	a.JccShort(B, "match.short") // and no literals
	a.Mov(EAX, EBX)
	a.And(EBX, Imm(15))
	a.Shr(EAX, Imm(4))
	a.Cmp(EAX, Imm(15))
	a.JccShort(E, "literals.long")
	copy16(a, Ptr(EDI, 0), Ptr(ESI, 0))
	a.Label("literals.end")
	a.Add(ESI, EAX)
	a.Add(EDI, EAX)
	a.Cmp(EBX, Imm(13))
	a.JccShort(B, "match.short")

	matchSource(a)
	length(a, EBX, 2, "match.length")
	a.Lea(EBX, Ptr(EDI, 4).Plus(EBX, 1))
	a.Label("match.next")
	copy16(a, Ptr(EDI, 0), Ptr(EDI, 0).Plus(EAX, 1))
	a.Add(EDI, Imm(16))
	a.Cmp(EDI, EBX)
	a.JccShort(B, "match.next")
	a.Mov(EDI, EBX)
	a.Jmp("sequence")

	a.Label("literals.long")
	length(a, EAX, 0, "literals.length")
	a.Xor(ECX, ECX)
	a.Label("literals.next")
	copy16(a, Ptr(EDI, 0).Plus(ECX, 1), Ptr(ESI, 0).Plus(ECX, 1))
	a.Add(ECX, Imm(16))
	a.Cmp(ECX, EAX)
	a.JccShort(B, "literals.next")
	a.Jmp("literals.end")

	a.Label("match.close") // it may overlap its source, and then repeats it
	a.Neg(EAX)
	a.JccShort(Z, "unpacked")
	length(a, EBX, 2, "close.length")
	a.Mov(EDX, ESI)
	a.Lea(ESI, Ptr(EDI, 0).Plus(EAX, 1))
	a.Lea(ECX, Ptr(EBX, 4))
	a.Rep()
	a.Movs(8)
	a.Mov(ESI, EDX)
	a.Jmp("sequence")
	a.Label("unpacked")
}

func copy16(a *Asm, to, from Mem) {
	a.Movups(XMM0, from)
	a.Movups(to, XMM0)
}

// matchSource loads EAX with the negated offset at ESI, or jumps to match.close with one below 16.
func matchSource(a *Asm) {
	a.Movzx(EAX, Ptr(ESI, 0).Word())
	a.Cmp(EAX, Imm(16))
	a.Jcc(B, "match.close")
	a.Neg(EAX)
}

// length adds the bytes from ESI+at on to a length of 15, and advances ESI by their number.
func length(a *Asm, r Reg, at int64, name string) {
	a.Cmp(r, Imm(15))
	a.JccShort(NE, name)
	a.Label(name + ".more")
	a.Movzx(ECX, Ptr(ESI, at).Byte())
	a.Inc(ESI)
	a.Add(r, ECX)
	a.Cmp(ECX, Imm(255))
	a.JccShort(E, name+".more")
	a.Label(name)
}

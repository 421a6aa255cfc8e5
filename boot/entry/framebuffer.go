package entry

import (
	"image"

	"golang.org/x/image/font/inconsolata"

	. "ringo/x86/asm"
)

const glyphRows = 16

// textColumns renders a line of ASCII. Each word is a column of pixels, with the top one in bit 0.
func textColumns(text string) (columns []uint16) {
	font := inconsolata.Regular8x16
	ink := font.Mask.(*image.Alpha)
	for _, ch := range text {
		for x := range font.Advance {
			var column uint16
			for y := range glyphRows {
				if ink.AlphaAt(x, int(ch-' ')*(font.Ascent+font.Descent)+y).A >= 0x50 {
					column |= 1 << y
				}
			}
			columns = append(columns, column)
		}
	}
	return columns
}

// showText emits a 64-bit function that draws a text at the top of the loader's framebuffer, if that lies
// in the identity map. GRUB ends UEFI's console before the image runs. RBP is the load address.
func showText(a *Asm, name, text string) {
	columns := textColumns(text)
	a.Bits(Bits64)
	a.Label(name)
	a.Mov(EBX, field(RBP, HandoffBootParams))
	a.Cmp(Ptr(RBX, screenKind).Byte(), Imm(screenEFI))
	a.Jcc(NE, name+".end")
	a.Cmp(Ptr(RBX, screenDepth).Word(), Imm(32))
	a.Jcc(NE, name+".end")
	a.Cmp(Ptr(RBX, screenBaseHigh).Dword(), Imm(0))
	a.Jcc(NE, name+".end")
	a.Movzx(R8D, Ptr(RBX, screenLine).Word())
	a.Lea(RSI, At(name+".columns"))
	a.Xor(R9D, R9D) // x
	a.Label(name + ".column")
	a.Mov(EDI, Ptr(RBX, screenBase))
	a.Lods(16)
	a.Mov(ECX, Imm(glyphRows))
	a.Label(name + ".pixel")
	a.Shr(EAX, Imm(1))
	a.Sbb(EDX, EDX) // white or black
	a.Mov(Ptr(RDI, 0).Plus(R9, 4), EDX)
	a.Add(RDI, R8)
	a.Loop(name + ".pixel")
	a.Inc(R9D)
	a.Movzx(EAX, Ptr(RBX, screenWidth).Word())
	a.Cmp(R9D, EAX)
	a.JccShort(AE, name+".end")
	a.Cmp(R9D, Imm(len(columns)))
	a.JccShort(B, name+".column")
	a.Label(name + ".end")
	a.Ret()
	a.Label(name + ".columns")
	a.Data16(columns...)
}

package tiny

import . "ringo/x86/asm"

// The strides of Touch.
const (
	SmallPage = 4 << 10
	LargePage = 2 << 20
)

// The RAM that does not fit below holeStart goes on at holeEnd.
const holeStart, holeEnd = 3 << 30, 4 << 30

// Touch writes to a memory of so many MiB at a stride, prints "touched", and halts.
func Touch(mib int, stride int64) []byte {
	return Long(func(g *Guest) {
		size := int64(mib) << 20
		g.touch("low", 0, min(size, holeStart), stride)
		if size > holeStart {
			g.touch("high", holeEnd, holeEnd+size-holeStart, stride)
		}
		g.Print("touched\n")
		g.Label("rest")
		g.Hlt()
		g.Jmp("rest")
	})
}

// touch changes no byte. It maps each large page at holeStart, since the identity map ends at 4 GiB.
func (g *Guest) touch(name string, from, to, stride int64) {
	const (
		windowEntry  = pageTables + 0x2000 + 8*(holeStart/LargePage)
		presentLarge = 0x83
	)
	g.Mov(RDI, Imm(from))
	g.Mov(RDX, Imm(to))
	g.Label(name)
	g.Mov(RAX, RDI)
	g.Or(RAX, Imm(presentLarge))
	g.Mov(Abs(windowEntry), RAX)
	g.Mov(RSI, Imm(holeStart))
	g.Invlpg(Ptr(RSI, 0))
	g.Mov(ECX, Imm(LargePage/stride))
	g.Label(name + "-page")
	g.Or(Ptr(RSI, 0).Byte(), Imm(0))
	g.Add(RSI, Imm(stride))
	g.Loop(name + "-page")
	g.Add(RDI, Imm(LargePage))
	g.Cmp(RDI, RDX)
	g.Jcc(B, name)
}

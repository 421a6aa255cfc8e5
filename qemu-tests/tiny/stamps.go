package tiny

import . "ringo/x86/asm"

// Stamps returns a guest that endlessly verifies and rewrites the 8 MiB of
// memory from 4 MiB on, and prints "round N." after each pass. Meanwhile it
// causes CPUID exits, and takes timer interrupts. A round ends only after at
// least one timer interrupt.
func Stamps() []byte {
	const begin, end, page, pagesPerExit = 4 << 20, 12 << 20, 4096, 256
	return Long(func(g *Guest) {
		g.APIC()
		g.startPeriodic("tick", tickCount)
		g.Sti()
		g.rounds(func() {
			g.Interrupts(tickVector)
			g.Mov(R14, RAX)
			g.Mov(R13, Imm(begin))
			g.Label("stamp")
			g.Lea(RAX, Mem{Base: R13, Index: R12, Scale: 1})
			g.Test(R12, R12)
			g.Jcc(E, "verified")
			g.Cmp(RAX, Ptr(R13, 0))
			g.Jcc(NE, "lost")
			g.Label("verified")
			g.Inc(RAX)
			g.Mov(Ptr(R13, 0), RAX)
			g.progress()
			g.countDown("between", 500)
			g.Add(R13, Imm(page))
			g.Test(R13, Imm(pagesPerExit*page-1))
			g.Jcc(NE, "stamp")
			g.Xor(EAX, EAX)
			g.Cpuid()
			g.Cmp(R13, Imm(end))
			g.Jcc(B, "stamp")
			g.Label("await")
			g.Interrupts(tickVector)
			g.Cmp(RAX, R14)
			g.Jcc(E, "await")
		})
		g.tickCode()
		g.Label("lost")
		g.Fail("a page has lost its stamp")
	})
}

// SpinRounds prints the lines of Stamps, and spins for 30 million instructions between them, with
// interrupts disabled and without an exit.
func SpinRounds() []byte {
	return Long(func(g *Guest) { g.rounds(func() { g.countDown("between", 30_000_000) }) })
}

// rounds repeats body, which finds the number of finished rounds in R12.
func (g *Guest) rounds(body func()) {
	g.Xor(R12, R12)
	g.Label("round")
	body()
	g.Inc(R12)
	g.Print("round ")
	g.Mov(RAX, R12)
	g.PrintDecimal()
	g.Print(".\n")
	g.Jmp("round")
}

func (g *Guest) countDown(label string, n int64) {
	g.Mov(ECX, Imm(n))
	g.Label(label)
	g.Loop(label)
}

package tiny

import . "ringo/x86/asm"

// fillBegin is where a guest of Fill has its numbers.
const fillBegin = 32 << 20

// Fill writes numbers that hardly repeat to so many MiB of memory from 32 MiB on, prints
// "filled", and then halts, or rewrites the first so many
// MiB of them without end, a power of 2 and a third of all at most.
func Fill(mib, busy int) []byte {
	return PVH(func(a *Asm) {
		a.Mov(EAX, Imm(1))
		a.Mov(EDI, Imm(fillBegin))
		a.Mov(ECX, Imm(mib<<20/4))
		a.Label("fill") // Marsaglia's xorshift with 13, 17 and 5
		a.Mov(EDX, EAX)
		a.Shl(EDX, Imm(13))
		a.Xor(EAX, EDX)
		a.Mov(EDX, EAX)
		a.Shr(EDX, Imm(17))
		a.Xor(EAX, EDX)
		a.Mov(EDX, EAX)
		a.Shl(EDX, Imm(5))
		a.Xor(EAX, EDX)
		a.Stos(32)
		a.Loop("fill")
		a.Mov(EDX, Imm(0x3f8))
		for _, c := range []byte("filled\n") {
			a.Mov(AL, Imm(c))
			a.Out(DX, AL)
		}
		a.Label("rest")
		if busy > 0 {
			a.Add(EAX, Imm(4)) // from another place each time
			a.And(EAX, Imm(busy<<20-1))
			a.Lea(ESI, Mem{Base: EAX, Disp: fillBegin + int64(busy)<<20})
			a.Mov(EDI, Imm(fillBegin))
			a.Mov(ECX, Imm(busy<<20/4))
			a.Rep()
			a.Movs(32)
		} else {
			a.Hlt()
		}
		a.Jmp("rest")
	})
}

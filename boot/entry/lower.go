package entry

import (
	. "ringo/x86/asm"
)

// What the copy of boot_params and the command line take of the boot stack's far end.
const (
	keptParams  = stackOffset
	keptCommand = keptParams + bpSize
	keptEnd     = keptCommand + commandLineMax + 1
)

// lower copies the image below 4 GiB, because the way to the host leads through 32-bit mode. The 64-bit protocol lets a
// loader put image, boot_params and command line anywhere, and newer kexecs prefer the end of memory. RBP is the load
// address, and RSI points to boot_params. Afterwards, at the label "low", both refer to the copy. The initrd stays
// where it is.
//
// The loader's page tables may lie where the copy goes, so that tables of our own, in the
// place of the boot page tables, come first.
func lower(a *Asm, l layout) {
	a.Lea(RAX, Ptr(RBP, int64(l.end)))
	a.Or(RAX, RSI)
	a.Shr(RAX, Imm(32))
	a.Or(EAX, Ptr(RSI, bpCommandLineHigh))
	a.Jcc(Z, "low")
	keepParams(a)
	findLow(a, l)
	ownTables(a, l)
	a.Mov(RSI, RBP)
	a.Mov(RDI, R8)
	a.Mov(ECX, Imm(l.fileEnd/8))
	a.Rep()
	a.Movs(64)
	a.Mov(RBP, R8)
	a.Lea(RSI, Ptr(RBP, keptParams))
	a.Lea(RAX, Ptr(RBP, keptCommand))
	a.Mov(Ptr(RSI, bpCommandLine), EAX)
	a.Mov(Ptr(RSI, bpCommandLineHigh).Dword(), Imm(0))
	a.Lea(RAX, Mem{Base: RBP, Label: "low"})
	a.JmpTo(RAX)
}

// keepParams copies boot_params and the command line to the image, with which they move.
func keepParams(a *Asm) {
	a.Mov(R8D, Ptr(RSI, bpCommandLine))
	a.Mov(EAX, Ptr(RSI, bpCommandLineHigh))
	a.Shl(RAX, Imm(32))
	a.Or(R8, RAX)
	a.Lea(RDI, Ptr(RBP, keptParams))
	a.Mov(ECX, Imm(bpSize/8))
	a.Rep()
	a.Movs(64)
	a.Mov(RSI, R8)
	a.Mov(ECX, Imm(commandLineMax))
	a.Test(RSI, RSI)
	a.JccShort(Z, "lower.end")
	a.Label("lower.letter")
	a.Lods(8)
	a.Test(AL, AL)
	a.JccShort(Z, "lower.end")
	a.Stos(8)
	a.Loop("lower.letter")
	a.Label("lower.end")
	a.Mov(Ptr(RDI, 0).Byte(), Imm(0))
}

// findLow gives in R8 the highest place for the image in the first range of RAM below
// 4 GiB that has room beside the initrd and the image itself.
func findLow(a *Asm, l layout) {
	params := func(offset int64) Mem { return Ptr(RBP, keptParams+offset) }
	for _, f := range []struct {
		to        Reg
		low, high int64
	}{{R10, bpRamdisk, bpRamdiskHigh}, {R11, bpRamdiskSize, bpRamdiskSizeHigh}} {
		a.Mov(EAX, params(f.high))
		a.Shl(RAX, Imm(32))
		a.Mov(EDX, params(f.low))
		a.Or(RAX, RDX)
		a.Mov(f.to, RAX)
	}
	a.Add(R11, R10)
	a.Movzx(ECX, params(bpE820Entries).Byte())
	a.Lea(RSI, params(bpE820Table))
	a.Label("lower.range")
	a.Dec(ECX)
	a.Jcc(S, "lower.none")
	a.Mov(R9, Ptr(RSI, 0))
	a.Mov(R8, Ptr(RSI, 8))
	a.Add(R8, R9)
	a.Mov(EDX, Ptr(RSI, 16))
	a.Add(RSI, Imm(e820EntrySize))
	a.Cmp(EDX, Imm(e820RAM))
	a.JccShort(NE, "lower.range")
	a.Mov(EAX, Imm(1<<20))
	a.Cmp(R9, RAX)
	a.JccShort(AE, "lower.top")
	a.Mov(R9, RAX)
	a.Label("lower.top")
	a.Shl(RAX, Imm(12)) // 4 GiB
	a.Cmp(R8, RAX)
	a.JccShort(BE, "lower.fit")
	a.Mov(R8, RAX)

	a.Label("lower.fit") // before R8, but not before R9
	a.Sub(R8, Imm(l.end))
	a.JccShort(B, "lower.range")
	a.And(R8, Imm(-pageSize))
	a.Cmp(R8, R9)
	a.JccShort(B, "lower.range")
	a.Lea(RDX, Ptr(R8, int64(l.end)))
	a.Cmp(RDX, RBP)
	a.JccShort(BE, "lower.initrd")
	a.Lea(RAX, Ptr(RBP, int64(l.end)))
	a.Cmp(R8, RAX)
	a.JccShort(AE, "lower.initrd")
	a.Mov(R8, RBP)
	a.JmpShort("lower.fit")
	a.Label("lower.initrd")
	a.Cmp(RDX, R10)
	a.JccShort(BE, "lower.found")
	a.Cmp(R8, R11)
	a.JccShort(AE, "lower.found")
	a.Mov(R8, R10)
	a.JmpShort("lower.fit")

	a.Label("lower.none")
	a.Lea(RSI, At("lower.text"))
	a.Label("lower.say")
	a.Lods(8)
	a.Mov(AH, AL)
	a.Mov(ECX, Imm(sendTries)) // there may be no serial port
	a.Mov(EDX, Imm(com1+5))
	a.Label("lower.wait")
	a.In(AL, DX)
	a.Test(AL, Imm(thrEmpty))
	a.JccShort(NZ, "lower.send")
	a.Loop("lower.wait")
	a.Label("lower.send")
	a.Mov(EDX, Imm(com1))
	a.Mov(AL, AH)
	a.Out(DX, AL)
	a.Test(AL, AL)
	a.JccShort(NZ, "lower.say")
	a.Label("lower.halt")
	a.Hlt()
	a.JmpShort("lower.halt")
	a.Label("lower.found")
}

// ownTables maps the first 4 GiB and the 2 GiB from the image's on to themselves. They
// take 11 pages at most, and there are 12 at least.
func ownTables(a *Asm, l layout) {
	a.Lea(RDI, Ptr(RBP, int64(l.tables)))
	a.Mov(R9, RDI) // the upmost table
	a.Lea(R10, Ptr(RDI, pageSize))
	a.Mov(ECX, Imm((l.saved-l.tables)/8))
	a.Xor(EAX, EAX)
	a.Rep()
	a.Stos(64)
	a.Xor(EDX, EDX) // the number of a GiB
	a.Label("lower.low")
	a.Call("lower.map")
	a.Inc(EDX)
	a.Cmp(EDX, Imm(4))
	a.JccShort(B, "lower.low")
	a.Mov(RDX, RBP)
	a.Shr(RDX, Imm(30))
	a.Call("lower.map")
	a.Inc(RDX)
	a.Call("lower.map")
	a.Mov(RAX, CR4)
	a.Bt(EAX, Imm(12)) // LA57: one level more
	a.JccShort(NC, "lower.load")
	a.Lea(RAX, Ptr(R9, pteP|pteRW))
	a.Mov(Ptr(R10, 0), RAX)
	a.Mov(R9, R10)
	a.Label("lower.load")
	a.Mov(CR3, R9)
	a.JmpShort("lower.mapped")

	a.Label("lower.map")
	a.Mov(RAX, RDX)
	a.Shr(RAX, Imm(9))
	a.And(EAX, Imm(511))
	a.Lea(RDI, Ptr(R9, 0).Plus(RAX, 8))
	a.Call("lower.next")
	a.Mov(EAX, EDX)
	a.And(EAX, Imm(511))
	a.Lea(RDI, Ptr(RDI, 0).Plus(RAX, 8))
	a.Call("lower.next")
	a.Mov(RAX, RDX)
	a.Shl(RAX, Imm(30))
	a.Or(RAX, Imm(pteP|pteRW|ptePS))
	a.Mov(ECX, Imm(512))
	a.Label("lower.fill")
	a.Stos(64)
	a.Add(RAX, Imm(largePage))
	a.Loop("lower.fill")
	a.Ret()

	// RDI = the table that the entry at RDI names, a new one if it is empty.
	a.Label("lower.next")
	a.Cmp(Ptr(RDI, 0).Qword(), Imm(0))
	a.JccShort(NE, "lower.there")
	a.Lea(RAX, Ptr(R10, pteP|pteRW))
	a.Mov(Ptr(RDI, 0), RAX)
	a.Add(R10, Imm(pageSize))
	a.Label("lower.there")
	a.Mov(RDI, Ptr(RDI, 0))
	a.And(RDI, Imm(-pageSize))
	a.Ret()
	a.Label("lower.mapped")
}

package tiny

import . "ringo/x86/asm"

// Tasks switches tasks as 32-bit systems do: by a double fault, back by IRET, and by JMP.
func Tasks() []byte { return PVH(tasks) }

func tasks(a *Asm) {
	const (
		code, data, first, second = 0x08, 0x10, 0x18, 0x20
		firstTSS, secondTSS       = 0x30_0000, 0x30_0100
		eip, flags, ebx, esp, es  = 0x20, 0x24, 0x34, 0x38, 0x48
	)
	say := func(text string) {
		a.Mov(DX, Imm(0x3F8))
		for _, c := range []byte(text) {
			a.Mov(AL, Imm(c))
			a.Out(DX, AL)
		}
	}
	expect := func(x Operand, v int64) {
		a.Cmp(x, Imm(v))
		a.Jcc(NE, "wrong")
	}
	resumeAt := func(tss int64, label string) {
		a.Lea(EAX, At(label))
		a.Mov(Abs(tss+eip), EAX)
	}
	a.Lgdt(At("gdtr"))
	a.JmpFar(code, "loaded", 32)
	a.Label("loaded")
	a.Mov(EAX, Imm(data))
	for _, s := range []Operand{DS, ES, SS, FS, GS} {
		a.Mov(s, AX)
	}
	a.Lidt(At("idtr"))
	a.Mov(EAX, Imm(first))
	a.Ltr(AX)
	resumeAt(secondTSS, "double")
	for _, field := range [][2]int64{{flags, 2}, {ebx, 77}, {esp, 0x30_2000}, {es, data}, {es + 4, code}, {es + 8, data}, {es + 12, data}} {
		a.Mov(Abs(secondTSS+field[0]).Dword(), Imm(field[1]))
	}
	a.Mov(EBX, Imm(55))
	a.Ud2() // there is no gate for it, nor for the #GP that follows

	a.Label("double")
	expect(EBX, 77)
	expect(ESP, 0x30_2000-4)
	expect(Abs(secondTSS).Dword(), first)
	expect(Abs(firstTSS+ebx).Dword(), 55)
	say("double fault in a task\n")
	resumeAt(firstTSS, "back")
	a.Iret(32)
	expect(EBX, 77)
	say("jumped to a task\n")
	a.Jmp("halt")

	a.Label("back")
	expect(EBX, 55)
	say("returned from a task\n")
	a.JmpFar(second, "back", 32)

	a.Label("wrong")
	say("FAIL a task has a wrong register\n")
	a.Label("halt")
	a.Hlt()
	a.Jmp("halt")

	a.Align(8, 0)
	a.Label("gdt")
	const tss = 0x89<<40 | 0x67
	a.Data64(0, 0x00CF_9A00_0000_FFFF, 0x00CF_9200_0000_FFFF, tss|firstTSS<<16, tss|secondTSS<<16)
	a.Label("idt")
	a.Space(8 * 8)
	a.Data64(0x85<<40 | second<<16)
	a.Label("gdtr")
	a.Data16(5*8 - 1)
	a.DataAddr(32, "gdt", 0)
	a.Label("idtr")
	a.Data16(9*8 - 1)
	a.DataAddr(32, "idt", 0)
}

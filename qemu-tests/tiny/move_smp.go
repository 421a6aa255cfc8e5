package tiny

import (
	. "ringo/x86/asm"
)

// Where MoveSMP keeps its own, and what each of its processors has.
const (
	varRing      = programData + 0x2028 // processors that the token goes round
	varTotal     = programData + 0x2030 // times that the token was taken
	varSent      = programData + 0x2038 // when it was sent, ns
	moveCounts   = programData + 0x3000 // tokens and NMIs that came, 16 bytes for each processor
	moveClocks   = programData + 0x3100 // its struct pvclock_vcpu_time_info, 64 bytes each
	moveTokens   = 200                  // that come to the first processor in a step
	moveSMPCount = 3                    // processors

	vectorNMI   = 2
	icrNMI      = 4 << 8
	msrGSBase   = 0xc0000101
	msrTSCAux   = 0xc0000103
	moveGSBase  = 0x123456789000
	moveTSCAux  = 0x77
	moveAPStart = 2 // the processor that starts late
)

// MoveSMP is a guest with three processors to be moved while they run. Two pass
// a token round by interrupts, each with an NMI before it; between them they
// halt. Each looks at the paravirtual clock, which may not go back from one
// processor to the next, at counters that all of them change, and at registers
// of its own. The third waits for its start-up IPI until half of the steps are
// done.
func MoveSMP(o MoveOptions) []byte { return Long(moveSMP(o)) }

func moveSMP(o MoveOptions) func(g *Guest) {
	return func(g *Guest) {
		g.moveVendor()
		g.X2APIC()
		g.APIC()
		g.Gate(tokenVector, "move.token", 0)
		g.Gate(vectorNMI, "move.nmi", 0)
		g.Xor(R12D, R12D)
		g.Call("my_id")
		g.Mov(Abs(apicIDs).Dword(), EAX)
		g.Mov(Abs(varRing).Dword(), Imm(2))
		g.Call("move.own")
		g.StartAP("move.other", 1)
		g.Label("move.arriving")
		g.Pause()
		g.Cmp(Abs(varReady).Dword(), Imm(1))
		g.JccShort(B, "move.arriving")
		g.Call("move.pass")
		g.moveSteps(o)

		g.Label("move.other")
		g.Call("move.own")
		g.Lock()
		g.Inc(Abs(varReady).Dword())
		g.Label("move.idle")
		g.Sti()
		g.Hlt()
		g.JmpShort("move.idle")

		g.moveOwn()
		g.moveToken()
		g.moveNow()
	}
}

// moveSteps is what the first processor does beside passing the token.
func (g *Guest) moveSteps(o MoveOptions) {
	g.Label("move.step")
	g.moveHypercall()
	g.Sti()
	g.Inc(Abs(varMoveSeq).Qword())
	g.Print("seq ")
	g.Mov(RAX, Abs(varMoveSeq))
	g.PrintDecimal()
	g.Print("\n")
	g.Cmp(Abs(varMoveSeq).Dword(), Imm(int64(o.Rounds)))
	g.Jcc(AE, "move.done")
	g.Cmp(Abs(varMoveSeq).Dword(), Imm(int64(o.Rounds/2)))
	g.Jcc(NE, "move.wait")
	g.StartAP("move.other", moveAPStart)
	g.Label("move.late")
	g.Pause()
	g.Cmp(Abs(varReady).Dword(), Imm(2))
	g.JccShort(B, "move.late")
	g.Mov(Abs(varRing).Dword(), Imm(moveSMPCount))

	g.Label("move.wait")
	g.Mov(EAX, Imm(moveTokens))
	g.Mul(Abs(varMoveSeq).Dword())
	g.Mov(EBX, EAX)
	g.Label("move.sleep")
	g.Cli()
	g.Cmp(Abs(moveCounts).Dword(), EBX)
	g.Jcc(AE, "move.step")
	g.Sti()
	g.Hlt()
	g.JmpShort("move.sleep")

	g.Label("move.done")
	g.Cmp(Abs(moveCounts+16*moveAPStart).Dword(), Imm(moveTokens))
	g.moveFail(B, "the last processor did not get its share")
	g.Print("moved well\n")
	g.Exit(ExitOK)
}

// moveOwn are "move.own", which gives processor R12 its clock and its registers,
// and "move.look", which looks at them.
func (g *Guest) moveOwn() {
	const kvmSystemTime = 0x4b564d01
	g.Label("move.own")
	g.Mov(EAX, R12D)
	g.Shl(EAX, Imm(6))
	g.Add(EAX, Imm(moveClocks|1))
	g.Xor(EDX, EDX)
	g.Mov(ECX, Imm(kvmSystemTime))
	g.Wrmsr()
	g.Mov(RDX, Imm(moveGSBase))
	g.Mov(EAX, R12D)
	g.Or(EAX, EDX)
	g.Shr(RDX, Imm(32))
	g.Mov(ECX, Imm(msrGSBase))
	g.Wrmsr()
	g.Lea(EAX, Ptr(R12, moveTSCAux))
	g.Xor(EDX, EDX)
	g.Mov(ECX, Imm(msrTSCAux))
	g.Wrmsr()
	g.Mov(DR0, R12)
	g.Ret()

	g.Label("move.look")
	g.Mov(ECX, Imm(msrGSBase))
	g.Rdmsr()
	g.Shl(RDX, Imm(32))
	g.Or(RAX, RDX)
	g.Mov(RDX, Imm(moveGSBase))
	g.Or(RDX, R12)
	g.Cmp(RAX, RDX)
	g.moveFail(NE, "GS.base changed")
	g.Rdtscp()
	g.Sub(ECX, Imm(moveTSCAux))
	g.Cmp(ECX, R12D)
	g.moveFail(NE, "TSC_AUX changed")
	g.Mov(RAX, DR0)
	g.Cmp(RAX, R12)
	g.moveFail(NE, "DR0 changed")
	g.Mov(EDI, R12D)
	g.Shl(EDI, Imm(6))
	g.Add(EDI, Imm(moveClocks))
	g.Call("move.now")
	g.Ret()
}

// moveToken emits the code that takes the token: the token's interrupt handler,
// the handler of the NMI that precedes it, and "move.pass", which sends both
// interrupts to the next processor.
func (g *Guest) moveToken() {
	tokens := Mem{Base: R13, Disp: moveCounts, Size: 64}
	nmis := Mem{Base: R13, Disp: moveCounts + 8, Size: 64}
	saved := []Reg{RAX, RCX, RDX, RSI, RDI, R13}
	restore := func() {
		for i := range saved {
			g.Pop(saved[len(saved)-1-i])
		}
		g.Iret(64)
	}
	g.Label("move.nmi")
	for _, r := range saved {
		g.Push(r)
	}
	g.Mov(R13D, R12D)
	g.Shl(R13D, Imm(4))
	g.Inc(nmis)
	restore()

	g.Label("move.token")
	for _, r := range saved {
		g.Push(r)
	}
	g.Mov(R13D, R12D)
	g.Shl(R13D, Imm(4))
	g.Call("eoi")
	g.Call("move.look")
	g.Cmp(RAX, Abs(varSent))
	g.moveFail(B, "the paravirtual clock went back")
	g.Inc(Abs(varTotal).Qword())
	g.Inc(tokens)
	g.Xor(EAX, EAX)
	for i := range int64(moveSMPCount) {
		g.Add(RAX, Abs(moveCounts+16*i))
	}
	g.Cmp(RAX, Abs(varTotal))
	g.moveFail(NE, "a processor's counter and that of all")
	g.Label("move.await") // the NMI may come after the token
	g.Pause()
	g.Mov(RAX, tokens)
	g.Cmp(RAX, nmis)
	g.JccShort(A, "move.await")
	g.moveFail(B, "an NMI too many")
	g.Call("move.pass")
	restore()

	g.Label("move.pass")
	g.Mov(EDI, R12D)
	g.Shl(EDI, Imm(6))
	g.Add(EDI, Imm(moveClocks))
	g.Call("move.now")
	g.Mov(Abs(varSent), RAX)
	g.Lea(EAX, Ptr(R12, 1))
	g.Xor(ECX, ECX)
	g.Cmp(EAX, Abs(varRing)) // once for both: the ring may grow meanwhile
	g.JccShort(B, "move.next")
	g.Mov(EAX, ECX)
	g.Label("move.next")
	g.Mov(ESI, Mem{Index: RAX, Scale: 4, Disp: apicIDs})
	g.Push(RSI)
	g.SendIPI(icrAssert | icrNMI)
	g.Pop(RSI)
	g.SendIPI(icrAssert | tokenVector)
	g.Ret()
}

// moveHypercall makes a hypercall that nobody serves, and wants that answer.
func (g *Guest) moveHypercall() {
	const number = 99
	g.Mov(EAX, Imm(number))
	g.endHypercall()
}

// endHypercall makes the call whose number is in RAX, by the instruction of the
// vendor that the guest was told.
func (g *Guest) endHypercall() {
	const noSys = -1000
	g.Test(Abs(varMoveIntel).Byte(), Imm(1))
	g.JccShort(Z, "move.vmmcall")
	g.Vmcall()
	g.JmpShort("move.called")
	g.Label("move.vmmcall")
	g.Vmmcall()
	g.Label("move.called")
	g.Cmp(RAX, Imm(noSys))
	g.moveFail(NE, "the hypercall's answer")
}

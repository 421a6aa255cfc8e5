package tiny

import (
	. "ringo/x86/asm"
)

// Hello prints a line and exits with 0.
func Hello() []byte { return Long(hello) }

func hello(g *Guest) { g.Print("hello from a tiny guest\n") }

// TripleFault raises an exception with an empty IDT.
func TripleFault() []byte { return PVH(tripleFault) }

func tripleFault(a *Asm) {
	a.Lidt(At("idtr"))
	a.Ud2()
	a.Label("idtr")
	a.Data16(0)
	a.Data32(0)
}

// Spin never exits by itself: a loop with interrupts off.
func Spin() []byte { return PVH(spin) }

func spin(a *Asm) {
	a.Cli()
	a.Label("spin")
	a.JmpShort("spin")
}

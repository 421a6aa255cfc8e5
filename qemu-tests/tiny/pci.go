package tiny

import (
	. "ringo/x86/asm"
)

// barsAt is where mapBAR puts BARs, 1 MiB apart.
const barsAt = 0xd000_0000

// pciMatch selects the functions in which the upper bits of a register have a value.
type pciMatch struct{ register, shift, value int64 }

func ofClass(class int64) pciMatch { return pciMatch{8, 8, class} }

func withID(vendor, device int64) pciMatch { return pciMatch{0, 0, device<<16 | vendor} }

// findFunction sets EBX to the configuration address of the first matching function on bus 0, and makes that bus master.
func (g *Guest) findFunction(m pciMatch) {
	next, found := g.Unique("function"), g.Unique("found")
	g.Mov(EBX, Imm(1<<31))
	g.Label(next)
	g.readConfig(Imm(m.register))
	g.Shr(EAX, Imm(m.shift))
	g.Cmp(EAX, Imm(m.value))
	g.Jcc(E, found)
	g.Add(EBX, Imm(1<<8))
	g.Test(EBX, Imm(1<<16))
	g.Jcc(Z, next)
	g.Fail("there is no such PCI function")
	g.Label(found)
	g.writeConfig(Imm(4), Imm(6))
}

// selectConfig leaves the data port in DX.
func (g *Guest) selectConfig(reg Operand) {
	g.Mov(EAX, reg)
	g.Or(EAX, EBX)
	g.Mov(EDX, Imm(0xcf8))
	g.Out(DX, EAX)
	g.Mov(EDX, Imm(0xcfc))
}

// readConfig reads a register of the function at EBX to EAX.
func (g *Guest) readConfig(reg Operand) {
	g.selectConfig(reg)
	g.In(EAX, DX)
}

func (g *Guest) writeConfig(reg, value Operand) {
	g.selectConfig(reg)
	g.Mov(EAX, value)
	g.Out(DX, EAX)
}

// mapBAR moves the memory BAR of the number in ECX below 4 GiB, and gives its address in EDI.
func (g *Guest) mapBAR() {
	const wide = 4
	narrow := g.Unique("narrow")
	g.Mov(EDI, ECX)
	g.Shl(EDI, Imm(20))
	g.Or(EDI, Imm(barsAt))
	g.Shl(ECX, Imm(2))
	g.Add(ECX, Imm(0x10))
	g.writeConfig(ECX, EDI)
	g.readConfig(ECX)
	g.Test(EAX, Imm(wide))
	g.Jcc(Z, narrow)
	g.Add(ECX, Imm(4))
	g.writeConfig(ECX, Imm(0))
	g.Label(narrow)
}

// findCapability sets ESI to the offset of a capability that the function has.
func (g *Guest) findCapability(id int64) {
	next := g.Unique("capability")
	g.readConfig(Imm(0x34))
	g.Shl(EAX, Imm(8))
	g.Label(next)
	g.Shr(EAX, Imm(8))
	g.Movzx(ESI, AL)
	g.readConfig(ESI)
	g.Cmp(AL, Imm(id))
	g.Jcc(NE, next)
}

// enableMSI has a function with 64-bit MSI interrupt the first processor.
func (g *Guest) enableMSI(vector int64) {
	g.findCapability(0x05)
	for _, x := range [][2]int64{{4, apicPage}, {8, 0}, {12, vector}, {0, 1 << 16}} {
		g.Lea(ECX, Ptr(RSI, x[0]))
		g.writeConfig(ECX, Imm(x[1]))
	}
}

// enableMSIX does that for one entry of an MSI-X table.
func (g *Guest) enableMSIX(entry, vector int64) {
	g.findCapability(0x11)
	g.writeConfig(ESI, Imm(1<<31))
	g.Add(ESI, Imm(4))
	g.readConfig(ESI)
	g.Mov(ESI, EAX)
	g.Mov(ECX, EAX)
	g.And(ECX, Imm(7))
	g.Sub(ESI, ECX)
	g.mapBAR()
	g.Add(EDI, ESI)
	g.stores(RDI, 16*entry, apicPage, 0, vector, 0)
}

// stores writes words of 32 bits, from an offset on.
func (g *Guest) stores(base Reg, offset int64, words ...int64) {
	for i, v := range words {
		g.Mov(Ptr(base, offset+4*int64(i)).Dword(), Imm(v))
	}
}

// awaitBits waits until the bits of a mask have a value.
func (g *Guest) awaitBits(m Mem, mask, value int64) {
	again := g.Unique("await")
	g.Label(again)
	g.Mov(EAX, m)
	g.And(EAX, Imm(mask))
	g.Cmp(EAX, Imm(value))
	g.Jcc(NE, again)
}

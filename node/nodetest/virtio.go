package nodetest

import (
	"ringo/boot/layout"
	"ringo/x86/asm"
)

const (
	localAPIC = 0xFEE0_0000
	msiVector = 0x2F

	availableRing, usedRing = 0x1000, 0x2000 // from the descriptors
)

// virtqueue is a guest's driver of a split ring, with one request at a time.
type virtqueue struct{ bar, rings, index int64 }

type buffer struct {
	address, length int64
	writable        bool // by the device
}

func dword(address int64) asm.Mem { return asm.Mem{Disp: address}.Dword() }

func poke(a *asm.Asm, address int64, words ...int64) {
	for i, w := range words {
		a.Mov(dword(address+4*int64(i)), asm.Imm(w))
	}
}

// setUpMSI lets msiVector end a HLT.
func setUpMSI(a *asm.Asm) {
	const endOfInterrupt, spurious = localAPIC + 0xB0, localAPIC + 0xF0
	a.Jmp("start")
	a.Label("msi")
	poke(a, endOfInterrupt, 0)
	a.Iret(32)
	interruptTable(a, map[int]string{msiVector: "msi"})
	a.Label("start")
	a.Mov(asm.ESP, asm.Imm(stack))
	a.Lidt(asm.At("idtr"))
	out8(a, layout.PIC1Port+1, 0xFF)
	poke(a, spurious, 0x1FF)
}

// enableFunction finds a PCI function, maps its first BAR, and enables MSI-X with the table in its second.
func enableFunction(a *asm.Asm, id, bar int64) {
	const command, bar0, bar1, capabilities, msixID = 4, 0x10, 0x14, 0x34, 0x11
	read := func(register asm.Operand) {
		a.Mov(asm.EAX, register)
		a.Or(asm.EAX, asm.EBX)
		a.Mov(asm.DX, asm.Imm(layout.PCIPort))
		a.Out(asm.DX, asm.EAX)
		a.Mov(asm.DX, asm.Imm(layout.PCIPort+4))
		a.In(asm.EAX, asm.DX)
	}
	write := func(register asm.Operand, value int64) {
		read(register)
		a.Mov(asm.EAX, asm.Imm(value))
		a.Out(asm.DX, asm.EAX)
	}
	function, capability, table := a.Unique("function"), a.Unique("capability"), bar+0x8_0000
	a.Mov(asm.EBX, asm.Imm(1<<31))
	a.Label(function)
	a.Add(asm.EBX, asm.Imm(1<<8))
	read(asm.Imm(0))
	a.Cmp(asm.EAX, asm.Imm(id))
	a.Jcc(asm.NE, function)
	write(asm.Imm(bar0), bar)
	write(asm.Imm(bar1), table)
	write(asm.Imm(command), 6)
	read(asm.Imm(capabilities))
	a.Mov(asm.AH, asm.AL)
	a.Label(capability)
	a.Movzx(asm.ESI, asm.AH)
	read(asm.ESI)
	a.Cmp(asm.AL, asm.Imm(msixID))
	a.Jcc(asm.NE, capability)
	write(asm.ESI, 1<<31)
	poke(a, table, localAPIC, 0, msiVector, 0)
}

// startVirtio initializes the first device of a type (virtio 1.2, sections 3.1.1 and 4.1.4.3).
func startVirtio(a *asm.Asm, id, features int64, queues ...virtqueue) {
	const featureSelect, status, queueSelect, queueSize, queueVector, queueEnable, queueRings = 8, 20, 22, 24, 26, 28, 32
	const found, featuresOK, driverOK = 3, 11, 15
	bar := queues[0].bar
	enableFunction(a, (0x1040+id)<<16|0x1AF4, bar)
	a.Mov(dword(bar+status).Byte(), asm.Imm(found))
	poke(a, bar+featureSelect, 0, features)
	poke(a, bar+featureSelect, 1, 1) // VERSION_1
	a.Mov(dword(bar+status).Byte(), asm.Imm(featuresOK))
	for _, q := range queues {
		a.Mov(dword(bar+queueSelect).Word(), asm.Imm(q.index))
		a.Mov(dword(bar+queueSize).Word(), asm.Imm(4))
		a.Mov(dword(bar+queueVector).Word(), asm.Imm(0))
		poke(a, bar+queueRings, q.rings, 0, q.rings+availableRing, 0, q.rings+usedRing, 0)
		a.Mov(dword(bar+queueEnable).Word(), asm.Imm(1))
	}
	a.Mov(dword(bar+status).Byte(), asm.Imm(driverOK))
}

// transfer offers a chain at descriptor 0, and halts until the device has used it.
func (q virtqueue) transfer(a *asm.Asm, chain ...buffer) {
	const hasNext, writable, notify = 1, 2, 0x3000
	for i, b := range chain {
		var flags int64
		if i < len(chain)-1 {
			flags = int64(i+1)<<16 | hasNext
		}
		if b.writable {
			flags |= writable
		}
		poke(a, q.rings+16*int64(i), b.address, 0, b.length, flags)
	}
	offered, used, wait := dword(q.rings+availableRing+2).Word(), dword(q.rings+usedRing+2).Word(), a.Unique("wait")
	a.Inc(offered)
	a.Mov(dword(q.bar+notify+4*q.index).Word(), asm.Imm(q.index))
	a.Label(wait)
	a.Sti()
	a.Hlt()
	a.Cli()
	a.Mov(asm.AX, used)
	a.Cmp(offered, asm.AX)
	a.Jcc(asm.NE, wait)
}

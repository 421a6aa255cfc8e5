package tiny

import (
	. "ringo/x86/asm"
)

// The memory of a disk's driver: a page of data, and four for the controller's structures.
const (
	diskData   = 0x400000
	diskPages  = diskData + 0x1000
	diskBlocks = 1024 // of 4 KiB, which are written and then read
	diskVector = 0x42
)

// DiskReady is printed when the blocks are written.
const DiskReady = "disk is written"

// benchDriver has one command under way. R8 is the address of the controller's registers, R9 counts
// the commands that have ended, and R12 is 1 for writes and 0 for reads.
type benchDriver struct {
	function pciMatch
	start    func(*Guest)
	submit   func(*Guest) // the sector is in ESI
	handle   func(*Guest) // an interrupt: it sets ZF if the command has succeeded
}

// NVMeBench prints "bench NAME TICKS" for a read of 4 KiB from the first NVMe namespace, which has
// 4 MiB or more in blocks of 512 bytes. It accesses the registers that Linux' driver does.
func NVMeBench(name string, reads int) []byte {
	return requestBench(name, reads, benchDriver{ofClass(0x01_08_02), (*Guest).startNVMe, (*Guest).submitNVMe, (*Guest).handleNVMe})
}

// AHCIBench returns the disk benchmark for the disk on port 0 of an AHCI
// controller, with NCQ.
func AHCIBench(name string, reads int) []byte {
	return requestBench(name, reads, benchDriver{ofClass(0x01_06_01), (*Guest).startAHCI, (*Guest).submitAHCI, (*Guest).handleAHCI})
}

func requestBench(name string, reads int, d benchDriver) []byte {
	return Long(func(g *Guest) {
		g.LikeLinux()
		g.Gate(diskVector, "disk.handler", 0)
		g.APIC()
		g.X2APIC()
		g.Mov(EDI, Imm(diskData))
		g.Mov(ECX, Imm(5*0x1000/4))
		g.Xor(EAX, EAX)
		g.Rep()
		g.Stos(32)
		g.findFunction(d.function)
		d.start(g)

		g.Xor(R9D, R9D)
		g.Mov(R12D, Imm(1))
		g.Label("disk.fill")
		g.Call("disk.command")
		g.Cmp(R9D, Imm(diskBlocks))
		g.Jcc(B, "disk.fill")
		g.Xor(R12D, R12D)
		g.Print(DiskReady + "\n")
		g.row(BenchOptions{Iterations: reads}, name, func() { g.Call("disk.command") })
		g.Exit(ExitOK)

		g.diskCommand(d)
		g.Label("disk.handler")
		d.handle(g)
		g.Jcc(NZ, "disk.failed")
		g.Inc(R9D)
		g.Call("eoi")
		g.Iret(64)
		g.Label("disk.failed")
		g.Fail("a command of the disk has not succeeded")
	})
}

// mapRegisters sets R8 to the address of a BAR.
func (g *Guest) mapRegisters(bar int64) {
	g.Mov(ECX, Imm(bar))
	g.mapBAR()
	g.Mov(R8D, EDI)
}

// diskCommand submits a command, and halts unless that has ended.
func (g *Guest) diskCommand(d benchDriver) {
	const stride = 389 // odd, so that it reaches every block
	g.Label("disk.command")
	g.Mov(R10D, R9D)
	g.Mov(EAX, Imm(stride))
	g.Mul(R9D)
	g.And(EAX, Imm(diskBlocks-1))
	g.Shl(EAX, Imm(3))
	g.Mov(ESI, EAX)
	d.submit(g)
	g.Label("disk.wait")
	g.Cli()
	g.Cmp(R9D, R10D)
	g.Jcc(NE, "disk.ended")
	g.Sti()
	g.Hlt()
	g.Jmp("disk.wait")
	g.Label("disk.ended")
	g.Ret()
}

// NVM Express 1.4, sections 3.1, 4 and 5.
const (
	nvmeCC, nvmeCSTS, nvmeAQA, nvmeDoorbells = 0x14, 0x1c, 0x24, 0x1000

	nvmeAdminSQ, nvmeAdminCQ, nvmeSQ, nvmeCQ = diskPages, diskPages + 0x1000, diskPages + 0x2000, diskPages + 0x3000
	nvmeEntries                              = 64
	nvmePhase                                = 1 << 16
)

func (g *Guest) startNVMe() {
	const createSQ, createCQ, queueOne = 0x01, 0x05, (nvmeEntries-1)<<16 | 1
	g.mapRegisters(0)
	g.stores(R8, nvmeCC, 0)
	g.awaitBits(Ptr(R8, nvmeCSTS), 1, 0)
	g.enableMSIX(1, diskVector)
	g.stores(R8, nvmeAQA, 7<<16|7, nvmeAdminSQ, 0, nvmeAdminCQ, 0)
	g.stores(R8, nvmeCC, 0x46_0001)
	g.awaitBits(Ptr(R8, nvmeCSTS), 1, 1)
	g.Mov(EDI, Imm(nvmeAdminSQ))
	g.stores(RDI, 0, createCQ, 0, 0, 0, 0, 0, nvmeCQ, 0, 0, 0, queueOne, 1<<16|3)
	g.stores(RDI, 64, 1<<16|createSQ, 0, 0, 0, 0, 0, nvmeSQ, 0, 0, 0, queueOne, 1<<16|1)
	g.stores(R8, nvmeDoorbells, 2)
	g.awaitBits(Abs(nvmeAdminCQ+16+12), nvmePhase, nvmePhase)
	g.stores(R8, nvmeDoorbells+4, 2)
}

// nvmeEntry sets EDI to the entry of command R9 in a queue, and ECX to the number of the next.
func (g *Guest) nvmeEntry(queue, shift int64) {
	g.Mov(EDI, R9D)
	g.And(EDI, Imm(nvmeEntries-1))
	g.Lea(ECX, Ptr(RDI, 1))
	g.And(ECX, Imm(nvmeEntries-1))
	g.Shl(EDI, Imm(shift))
	g.Add(EDI, Imm(queue))
}

func (g *Guest) submitNVMe() {
	const read = 2
	g.nvmeEntry(nvmeSQ, 6)
	g.stores(RDI, 0, read, 1)
	g.Sub(Ptr(RDI, 0), R12D)
	g.stores(RDI, 24, diskData)
	g.Mov(Ptr(RDI, 40), ESI)
	g.stores(RDI, 48, 8-1)
	g.Sti()
	g.Mov(Ptr(R8, nvmeDoorbells+8), ECX)
}

func (g *Guest) handleNVMe() {
	g.nvmeEntry(nvmeCQ, 4)
	g.Mov(EAX, R9D)
	g.Not(EAX)
	g.Shl(EAX, Imm(16-6)) // the phase
	g.And(EAX, Imm(nvmePhase))
	g.Cmp(EAX, Ptr(RDI, 12))
	g.Mov(Ptr(R8, nvmeDoorbells+12), ECX)
}

// AHCI 1.3.1, sections 3 and 4.2.
const (
	ahciGHC, ahciIS                                     = 0x04, 0x08
	portCLB, portIS, portCMD, portTFD, portSACT, portCI = 0x100, 0x110, 0x118, 0x120, 0x134, 0x138

	ahciCommandList, ahciReceived, ahciTable = diskPages, diskPages + 0x1000, diskPages + 0x2000
)

func (g *Guest) startAHCI() {
	const enable, interrupts, reset, receive, start, deviceBits, taskFileError, busy = 1 << 31, 2, 1, 0x16, 1, 1 << 3, 1 << 30, 0x88
	g.mapRegisters(5)
	g.stores(R8, ahciGHC, enable|reset)
	g.awaitBits(Ptr(R8, ahciGHC), reset, 0)
	g.enableMSI(diskVector)
	g.stores(R8, portCLB, ahciCommandList, 0, ahciReceived, 0)
	g.stores(R8, portCMD, receive)
	g.awaitBits(Ptr(R8, portTFD), busy, 0)
	g.stores(R8, portCMD, receive|start)
	g.stores(R8, portIS, 0xffff_ffff, deviceBits|taskFileError)
	g.stores(R8, ahciGHC, enable|interrupts)
	g.Mov(EDI, Imm(ahciTable))
	g.stores(RDI, 0x80, diskData, 0, 0, 0x1000-1)
}

func (g *Guest) submitAHCI() {
	const readQueued, lba, write = 0x60, 0x40 << 24, 6
	g.Mov(EDI, Imm(ahciCommandList))
	g.stores(RDI, 0, 1<<16|5, 0, ahciTable)
	g.Mov(EAX, R12D)
	g.Shl(EAX, Imm(write))
	g.Or(Ptr(RDI, 0), EAX)
	g.Mov(EDI, Imm(ahciTable))
	g.stores(RDI, 0, 8<<24|readQueued<<16|0x8027, lba)
	g.Or(Ptr(RDI, 2), R12D)
	g.Or(Ptr(RDI, 4), ESI)
	g.stores(R8, portSACT, 1)
	g.stores(R8, portCI, 1)
	g.Sti()
	g.Nop()
}

func (g *Guest) handleAHCI() {
	g.Mov(ECX, Ptr(R8, ahciIS))
	g.Mov(EAX, Ptr(R8, portIS))
	g.Mov(Ptr(R8, portIS), EAX)
	g.Mov(EAX, Ptr(R8, portSACT))
	g.Mov(Ptr(R8, ahciIS), ECX)
	g.Test(EAX, EAX)
}

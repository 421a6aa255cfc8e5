package tiny

import (
	. "ringo/x86/asm"
)

// BenchMAC is the source of the frames that Vmxnet3Bench sends.
const BenchMAC = "02:00:00:00:00:01"

// Vmxnet3Bench prints "bench NAME TICKS" for sending a frame of 1,514 bytes by the first vmxnet3, with the interrupt for its
// completion. It accesses the registers that Linux' driver does.
func Vmxnet3Bench(name string, frames int) []byte {
	return requestBench(name, frames, benchDriver{
		function: withID(0x15AD, 0x07B0), start: (*Guest).startVmxnet3, submit: (*Guest).submitVmxnet3, handle: (*Guest).handleVmxnet3,
	})
}

// Linux's vmxnet3_defs.h.
const (
	vmxnet3Mask, vmxnet3Producer = 0, 0x600

	vmxnet3Shared, vmxnet3Queues        = diskPages, diskPages + 0x800
	vmxnet3Transmit, vmxnet3Completions = diskPages + 0x1000, diskPages + 0x2000
	vmxnet3Receive                      = diskPages + 0x3000
	vmxnet3Entries                      = 256 // a page of them
)

func (g *Guest) startVmxnet3() {
	const (
		revision, uptRevision, shared, command = 0x00, 0x08, 0x10, 0x20
		magic, activate, linux64               = 0xBABEFEE1, 0xCAFE0000, 1<<2 | 2
		autoMask, oneInterrupt                 = 1, 1 << 8
	)
	g.enableMSIX(0, diskVector)
	g.Mov(EDI, Imm(diskData))
	g.stores(RDI, 0, 2, 2<<16|2<<8, 1<<24, 0xB588) // from BenchMAC to the address after it
	g.Mov(EDI, Imm(vmxnet3Shared))
	g.stores(RDI, 0, magic, 720, 0, linux64, 1, 1)
	g.stores(RDI, 40, vmxnet3Queues, 0, 0, 512, 1500, 1<<24|1<<16|1)
	g.stores(RDI, 80, autoMask|oneInterrupt)
	g.Mov(EDI, Imm(vmxnet3Queues))
	g.stores(RDI, 16, vmxnet3Transmit, 0, 0, 0, vmxnet3Completions)
	g.stores(RDI, 56, vmxnet3Entries, vmxnet3Entries, vmxnet3Entries)
	g.stores(RDI, 256+16, vmxnet3Receive, 0, vmxnet3Receive+0x200, 0, vmxnet3Receive+0x400)
	g.stores(RDI, 256+56, 32, 32, 64)

	g.mapRegisters(1)
	g.stores(R8, revision, 1)
	g.stores(R8, uptRevision, 1)
	g.stores(R8, shared, vmxnet3Shared)
	g.stores(R8, shared+8, 0)
	g.stores(R8, command, activate)
	g.awaitBits(Ptr(R8, command), 1, 0)
	g.mapRegisters(0)
	g.stores(R8, vmxnet3Mask, 0)
}

// vmxnet3Generation sets EAX to the generation of frame R9, at a bit.
func (g *Guest) vmxnet3Generation(bit int64) {
	g.Mov(EAX, R9D)
	g.Not(EAX)
	g.And(EAX, Imm(vmxnet3Entries))
	g.Shl(EAX, Imm(bit-8))
}

func (g *Guest) submitVmxnet3() {
	const length, endsAndCompletes = 1514, 3 << 12
	g.ringEntry(vmxnet3Transmit, 4)
	g.stores(RDI, 0, diskData)
	g.stores(RDI, 12, endsAndCompletes)
	g.vmxnet3Generation(14)
	g.Or(EAX, Imm(length))
	g.Mov(Ptr(RDI, 8), EAX)
	g.Lea(ECX, Ptr(R9, 1))
	g.And(ECX, Imm(vmxnet3Entries-1))
	g.Sti()
	g.Mov(Ptr(R8, vmxnet3Producer), ECX)
}

func (g *Guest) handleVmxnet3() {
	g.ringEntry(vmxnet3Completions, 4)
	g.vmxnet3Generation(31)
	g.Cmp(EAX, Ptr(RDI, 12))
	g.stores(R8, vmxnet3Mask, 0)
}

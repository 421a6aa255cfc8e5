package entry

import (
	"encoding/binary"
	"hash/crc32"

	. "ringo/x86/asm"
)

// SetLZMA makes a raw LZMA stream of Filtered the packed form of the payload. Its CRC-32 follows it.
func (p *Payload) SetLZMA(stream []byte) {
	p.Format = LZMA
	p.Packed = binary.LittleEndian.AppendUint32(stream, crc32.ChecksumIEEE(stream))
}

// lzmaMargin is how much room a stream of n bytes needs behind what it becomes. LZMA expands
// incompressible data by less than 2 %, and such data may be the last.
func lzmaMargin(n int) uint64 { return uint64(n)/32 + outputLead + 8 + workSize }

// LZMAUnpacker returns a position-independent 64-bit function that unpacks the payload in place.
// RDI is the image's memory, which starts with the packed form. The function returns EAX = 0
// on success and 1 for a damaged payload, keeps only RSP and RBP, and leaves the bss dirty.
func LZMAUnpacker(p Payload) ([]byte, error) { return lzmaUnpacker(p).Bytes() }

func lzmaUnpacker(p Payload) *Asm {
	stream := int64(len(p.Packed) - crc32.Size)
	quadwords := (stream + crc32.Size + 7) / 8
	work := int64(alignUp(p.Size, pageSize)) - workSize
	a := New(Bits64, 0)
	a.Push(RBP)
	a.Lea(RBX, Ptr(RDI, work))
	a.Mov(Ptr(RBX, workOutput), RDI)
	a.Lea(RAX, Ptr(RDI, int64(len(p.Data))))
	a.Mov(Ptr(RBX, workOutputEnd), RAX)
	checkCRC(a, stream, Ptr(RBX, workProbabilities))

	// The stream moves up to the work area, out of the way of the output.
	a.Std()
	a.Lea(RSI, Ptr(RDI, 8*quadwords-8))
	a.Lea(RDI, Ptr(RBX, -8))
	a.Mov(ECX, Imm(quadwords))
	a.Rep()
	a.Movs(64)
	a.Cld()
	a.Lea(RSI, Ptr(RDI, 8))
	a.Lea(RAX, Ptr(RSI, stream))
	a.Mov(Ptr(RBX, workInputEnd), RAX)

	decodeLZMA(a)
	a.Mov(RDI, Ptr(RBX, workOutput))
	unfilter(a, p)
	a.Xor(EAX, EAX)
	a.Pop(RBP)
	a.Ret()
	a.Label("damaged")
	a.Mov(EAX, Imm(1))
	a.Pop(RBP)
	a.Ret()
	return a
}

// checkCRC goes to "damaged" unless the n bytes at RDI are followed by their CRC-32. It builds its table
// in 1 KiB of scratch memory.
func checkCRC(a *Asm, n int64, scratch Mem) {
	table := scratch.Plus(RCX, 4)
	a.Mov(ECX, Imm(255))
	a.Label("crc.entry")
	a.Mov(EAX, ECX)
	a.Mov(ESI, Imm(8))
	a.Label("crc.bit")
	a.Shr(EAX, Imm(1))
	a.Sbb(EDX, EDX)
	a.And(EDX, Imm(crc32.IEEE))
	a.Xor(EAX, EDX)
	a.Dec(ESI)
	a.JccShort(NZ, "crc.bit")
	a.Mov(table, EAX)
	a.Dec(ECX)
	a.JccShort(NS, "crc.entry")

	a.Mov(EAX, Imm(-1))
	a.Mov(RSI, RDI)
	a.Lea(RDX, Ptr(RDI, n))
	a.Label("crc.byte")
	a.Movzx(ECX, Ptr(RSI, 0).Byte())
	a.Xor(CL, AL)
	a.Shr(EAX, Imm(8))
	a.Xor(EAX, table)
	a.Inc(RSI)
	a.Cmp(RSI, RDX)
	a.JccShort(B, "crc.byte")
	a.Not(EAX)
	a.Cmp(EAX, Ptr(RSI, 0))
	a.Jcc(NE, "damaged")
}

// unpackLZMA calls the unpacker in 64-bit mode, with RBP = load address and an identity map.
func unpackLZMA(a *Asm) {
	a.Lea(RSP, Ptr(RBP, stackTop))
	a.Lea(RDI, Ptr(RBP, headSize))
	a.Lea(RAX, Mem{Base: RBP, Label: "unpacker"})
	a.CallTo(RAX)
	a.Test(EAX, EAX)
	a.JccShort(Z, "unpacked")
	a.Call("damaged.show")
	stop64(a, "damaged.text")
	a.Label("unpacked")
}

package entry

import (
	"bytes"
	"encoding/binary"
	"slices"

	. "ringo/x86/asm"
)

// The address filter makes the targets of calls and of RIP-relative operands absolute, so that all
// references to one address have the same bytes. It decodes no instructions: every byte E8H is a call, and
// every one of operandOpcodes before a RIP-relative ModR/M byte has an operand. It changes a displacement
// that fits in 27 bits, modulo 2^27: the same test then holds for the result.
const (
	callOpcode  = 0xe8
	modRMMask   = 0xc7
	ripRelative = 0x05
	filterSpan  = 6 // bytes from an opcode to the end of its displacement, at most
	spareBits   = 32 - 27
)

// operandOpcodes are LEA, MOV to a register, and the CMP of Go's write barriers.
var operandOpcodes = []byte{0x8d, 0x8b, 0x83}

// codeSize is how much of the data the filter covers: up to the end of the last executable segment.
func (p Payload) codeSize() (n int) {
	for _, s := range p.Segments {
		if s.Flags&SegmentX != 0 {
			n = min(int(s.Virt+s.Size-p.Virt), len(p.Data))
		}
	}
	return n
}

// Filtered returns the data after the address filter, which is what an LZMA stream holds.
func (p Payload) Filtered() []byte {
	data := bytes.Clone(p.Data)
	filter(data[:p.codeSize()], 1)
	return data
}

// Unfilter undoes the address filter.
func Unfilter(code []byte) { filter(code, -1) }

// filter adds the position of each displacement to it, times sign.
func filter(data []byte, sign int32) {
	for i, last := 0, len(data)-filterSpan; i <= last; i++ {
		if data[i+1]&modRMMask == ripRelative && slices.Contains(operandOpcodes, data[i]) {
			i++
		} else if data[i] != callOpcode {
			continue
		}
		if to := int32(binary.LittleEndian.Uint32(data[i+1:])); to<<spareBits>>spareBits == to {
			binary.LittleEndian.PutUint32(data[i+1:], uint32((to+sign*int32(i))<<spareBits>>spareBits))
		}
		i += 4
	}
}

// unfilter undoes the address filter on the code at RDI.
func unfilter(a *Asm, p Payload) {
	signExtend := func(r Reg) {
		a.Shl(r, Imm(spareBits))
		a.Sar(r, Imm(spareBits))
	}
	displacement := Ptr(RDI, 1).Plus(RSI, 1)
	a.Mov(RSI, Imm(-1))
	a.Label("unfilter")
	a.Inc(RSI)
	a.Cmp(RSI, Imm(p.codeSize()-filterSpan))
	a.JccShort(G, "unfiltered")
	a.Mov(EAX, Ptr(RDI, 0).Plus(RSI, 1))
	a.Cmp(AL, Imm(callOpcode))
	a.JccShort(E, "unfilter.convert")
	a.And(EAX, Imm(modRMMask<<8|0xff))
	for _, opcode := range operandOpcodes {
		a.Cmp(EAX, Imm(ripRelative<<8|int64(opcode)))
		a.JccShort(E, "unfilter.operand")
	}
	a.JmpShort("unfilter")
	a.Label("unfilter.operand")
	a.Inc(RSI)
	a.Label("unfilter.convert")
	a.Mov(EAX, displacement)
	signExtend(EAX)
	a.Cmp(EAX, displacement)
	a.JccShort(NE, "unfilter.skip")
	a.Sub(EAX, ESI)
	signExtend(EAX)
	a.Mov(displacement, EAX)
	a.Label("unfilter.skip")
	a.Add(RSI, Imm(4))
	a.JmpShort("unfilter")
	a.Label("unfiltered")
}

package entry

import (
	"bytes"
	"encoding/binary"

	. "ringo/x86/asm"
)

// A running Ringo can enter an image at its 64-bit entry, without the firmware: its own once more, or another that it
// has unpacked. So the entry code skips what is done already, and keeps a copy of the data that the host will change.

// DescriptionOffset is where the head has its Description.
const DescriptionOffset = 0x2d00

// DescriptionMagic begins a Description. Releases up to 0.4 have none.
const DescriptionMagic = "RINGOWRM"

// HandoverVersion is the newest version of the handover that this release reads. It covers the nucleus's root and the
// node's records.
const HandoverVersion = 1

// Description tells a running Ringo how to unpack an image. It is little-endian.
type Description struct {
	Magic    [8]byte
	Handover uint32 // its HandoverVersion
	Stage    Stage
	Format   uint64 // of the payload, if Packed is not 0
	Packed   uint64 // bytes of the payload behind the head; 0 if it is not compressed
	Data     uint64 // bytes that they become
	Code     uint64 // of those, the ones that the address filter covers
	Head     uint64 // bytes of the head
	Size     uint64 // bytes of memory that the image needs, from its head on
}

// Stage says how far an image in memory has got.
type Stage uint32

// The stages, in their order.
const (
	AsLoaded Stage = iota
	Unpacked
	HasRun
)

// StageOffset is where the head has Description.Stage.
const StageOffset = DescriptionOffset + 12

// stage is that field, from the load address in base.
func stage(base Reg) Mem { return Ptr(base, StageOffset).Dword() }

func describe(a *Asm, p Payload, l layout) {
	d := Description{
		Magic: [8]byte([]byte(DescriptionMagic)), Handover: HandoverVersion, Format: uint64(p.Format),
		Packed: uint64(len(p.Packed)), Data: uint64(len(p.Data)), Code: uint64(p.codeSize()), Head: headSize, Size: l.end,
	}
	var b bytes.Buffer
	_ = binary.Write(&b, binary.LittleEndian, d) // its fields have fixed sizes
	a.Pad(DescriptionOffset, 0)
	a.Raw(b.Bytes()...)
}

// writable returns the part of Data from its first writable segment on, as an offset and a size.
func (p Payload) writable() (at, size uint64) {
	for _, s := range p.Segments {
		if at = s.Virt - p.Virt; s.Flags&SegmentW != 0 && at < uint64(len(p.Data)) {
			return at, uint64(len(p.Data)) - at
		}
	}
	return 0, 0
}

// refreshData saves the image's writable data at its first entry, and restores it at each later one. It runs in 64-bit
// mode, before clearBSS.
func refreshData(a *Asm, p Payload, l layout) {
	at, size := p.writable()
	a.Lea(RSI, Ptr(RBP, int64(headSize+at)))
	a.Lea(RDI, Ptr(RBP, int64(l.saved)))
	a.Cmp(stage(RBP), Imm(HasRun))
	a.JccShort(NE, "refresh")
	a.Xchg(RSI, RDI)
	a.Label("refresh")
	a.Mov(ECX, Imm(alignUp(size, 8)/8))
	a.Rep()
	a.Movs(64)
	a.Mov(stage(RBP), Imm(HasRun))
}

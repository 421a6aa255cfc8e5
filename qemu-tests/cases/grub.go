package cases

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"io"

	"ringo/boot/boottest"
	"ringo/x86/asm"
)

// Where GRUB for coreboot looks for that firmware's tables, and where the code
// starts that puts them there.
const (
	corebootTables = 0x500
	corebootCode   = 0x40_0000
)

// Tables of coreboot: the header and the memory's entry, whose only range is as much
// as GRUB needs.
type corebootHeader struct {
	Signature   [4]byte
	HeaderSize  uint32
	HeaderSum   uint32
	TableSize   uint32
	TableSum    uint32
	Entries     uint32
	Tag, Size   uint32
	Start       uint64
	Length      uint64
	MemoryClass uint32
}

// grubMemory is the tables' contents.
var grubMemory = corebootHeader{
	Signature: [4]byte([]byte("LBIO")), HeaderSize: 24, TableSize: 28, Entries: 1,
	Tag: 1, Size: 28, Start: 1 << 20, Length: 14 << 20, MemoryClass: 1,
}

// corebootGRUB makes a Multiboot kernel of GRUB's image for coreboot. That is a
// Multiboot kernel itself, linked at 9000H, but asks coreboot for the memory: a few
// instructions before it answer.
func corebootGRUB(image []byte) ([]byte, error) {
	f, err := elf.NewFile(bytes.NewReader(image))
	if err != nil {
		return nil, err
	}
	var segments []boottest.Segment
	for _, p := range f.Progs {
		if p.Type != elf.PT_LOAD {
			continue
		}
		data, err := io.ReadAll(p.Open())
		if err != nil {
			return nil, fmt.Errorf("segment at %#x: %w", p.Paddr, err)
		}
		segments = append(segments, boottest.Segment{
			Type: elf.PT_LOAD, Vaddr: p.Vaddr, Paddr: p.Paddr, Data: data, Memsz: p.Memsz,
		})
	}
	tables, err := binary.Append(nil, binary.LittleEndian, grubMemory)
	if err != nil {
		return nil, err
	}
	a := asm.New(asm.Bits32, corebootCode)
	a.Cld()
	a.Mov(asm.ESI, asm.Addr{Label: "tables"})
	a.Mov(asm.EDI, asm.Imm(corebootTables))
	a.Mov(asm.ECX, asm.Imm(len(tables)))
	a.Rep()
	a.Movs(8)
	a.Mov(asm.EAX, asm.Imm(f.Entry))
	a.JmpTo(asm.EAX)
	a.Label("tables")
	a.Data8(tables...)
	code, err := a.Bytes()
	if err != nil {
		return nil, err
	}
	segments = append(segments, boottest.Segment{Type: elf.PT_LOAD, Vaddr: corebootCode, Paddr: corebootCode, Data: code})
	return boottest.ELF32(corebootCode, segments...), nil
}

package smbios

import (
	"encoding/binary"

	"ringo/boot/layout"
	"ringo/memory"
)

// Where the second entry point and the structures are, from the first.
const (
	oldOffset   = 0x20
	tableOffset = 0x40
)

const (
	versionMajor  = 3
	versionMinor  = 2
	entryRevision = 1
	entrySum      = 5 // offset of Checksum
	oldSum        = 4
	oldMiddle     = 0x10 // offset of IntermediateAnchor, which has a sum of its own
	oldMiddleSum  = 0x15
)

// entryPoint is the SMBIOS 3.0 (64-bit) Entry Point.
type entryPoint struct {
	Anchor              [5]byte
	Checksum            uint8
	Length              uint8
	Major, Minor        uint8
	DocRev              uint8
	EntryPointRevision  uint8
	_                   uint8
	StructureTableSize  uint32
	StructureTableStart uint64
}

// oldEntryPoint is the SMBIOS 2.1 (32-bit) Entry Point, which is all that older
// systems and boot loaders look for.
type oldEntryPoint struct {
	Anchor             [4]byte
	Checksum           uint8
	Length             uint8
	Major, Minor       uint8
	LargestStructure   uint16
	EntryPointRevision uint8
	_                  [5]uint8
	IntermediateAnchor [5]byte
	IntermediateSum    uint8
	TableSize          uint16
	TableStart         uint32
	Structures         uint16
	BCDRevision        uint8
}

// newEntryPoint makes the 64-bit entry point to t at address at.
func newEntryPoint(t *table, at memory.GPA) ([]byte, error) {
	e := entryPoint{
		Anchor: [5]byte([]byte("_SM3_")), Major: versionMajor, Minor: versionMinor,
		EntryPointRevision: entryRevision, StructureTableSize: uint32(len(t.b)), StructureTableStart: uint64(at),
	}
	e.Length = uint8(binary.Size(e))
	b, err := binary.Append(nil, binary.LittleEndian, e)
	if err != nil {
		return nil, err
	}
	b[entrySum] = balance(b)
	return b, nil
}

// newOldEntryPoint makes the 32-bit one.
func newOldEntryPoint(t *table, at memory.GPA) ([]byte, error) {
	old := oldEntryPoint{
		Anchor: [4]byte([]byte("_SM_")), Major: versionMajor, Minor: versionMinor,
		LargestStructure: uint16(t.largest), IntermediateAnchor: [5]byte([]byte("_DMI_")),
		TableSize: uint16(len(t.b)), TableStart: uint32(at), Structures: uint16(t.count),
		BCDRevision: versionMajor<<4 | versionMinor,
	}
	old.Length = uint8(binary.Size(old))
	b, err := binary.Append(nil, binary.LittleEndian, old)
	if err != nil {
		return nil, err
	}
	b[oldMiddleSum] = balance(b[oldMiddle:])
	b[oldSum] = balance(b)
	return b, nil
}

// writeEntries writes the entry points to t at address at.
func writeEntries(mem memory.Guest, t *table, at memory.GPA) error {
	first, err := newEntryPoint(t, at)
	if err != nil {
		return err
	}
	second, err := newOldEntryPoint(t, at)
	if err != nil {
		return err
	}
	if err := mem.WriteAt(first, layout.SMBIOSBase); err != nil {
		return err
	}
	return mem.WriteAt(second, layout.SMBIOSBase+oldOffset)
}

// balance is the byte that makes the sum of b zero, where b has a zero in its place.
func balance(b []byte) (v byte) {
	for _, c := range b {
		v -= c
	}
	return v
}

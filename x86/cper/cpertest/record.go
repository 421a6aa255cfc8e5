package cpertest

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"ringo/x86/cper"
)

// Types of sections, as the specification writes them.
const (
	MemoryType       = "A5BC1114-6F64-4EDE-B863-3E83ED7C83B1"
	Memory2Type      = "61EC04FC-48E6-D813-25C9-8DAA44750B12"
	ProcessorType    = "9876CCAD-47B4-4BDB-B65E-16F193C4F3DB"
	ProcessorX86Type = "DC3EA0B0-A144-4797-B95B-53FA242B6E1D"
	PCIeType         = "D995E954-BBC1-430F-AD91-B44DCB3C6F35"
	FirmwareType     = "81212A96-09ED-4996-9471-8D729C8E69ED"
)

// Block makes a generic error status block of entries.
func Block(severity cper.Severity, entries ...[]byte) []byte {
	data := slices.Concat(entries...)
	b := words(uint32(1|len(entries)<<4), uint32(0), uint32(0), uint32(len(data)), uint32(severity))
	return append(b, data...)
}

// Entry makes an entry of a section.
func Entry(kind string, severity cper.Severity, fru string, section []byte) []byte {
	const revision, hasFRU = 0x300, 2
	b := append(GUID(kind), words(uint32(severity), uint16(revision), uint8(hasFRU), uint8(0), uint32(len(section)))...)
	b = append(b, make([]byte, 16+20+8)...) // FRU ID, FRU text, time
	copy(b[44:64], fru)
	return append(b, section...)
}

// Memory makes an entry about the memory at an address, with several bits wrong.
func Memory(severity cper.Severity, fru string, address uint64) []byte {
	const known = 1<<1 | 1<<3 | 1<<4 | 1<<5 | 1<<14
	s := words(uint64(known), uint64(0), address, uint64(0), uint16(0), uint16(1), uint16(2), make([]byte, 34), uint8(3))
	return Entry(MemoryType, severity, fru, append(s, make([]byte, 7)...))
}

// GUID returns the bytes of one: its first three numbers are little-endian.
func GUID(text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil {
		panic(err)
	}
	slices.Reverse(b[0:4])
	slices.Reverse(b[4:6])
	slices.Reverse(b[6:8])
	return b
}

// words puts numbers and bytes one after the other.
func words(values ...any) (b []byte) {
	for _, v := range values {
		b, _ = binary.Append(b, binary.LittleEndian, v)
	}
	return b
}

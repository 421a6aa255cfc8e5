package state

import (
	"encoding/binary"
	"hash/crc32"

	"ringo/storage/block"
)

// The header of a slot; docs/internals/settings.md describes it.
const (
	magic      = "RINGOSET"
	version    = 1
	headerSize = 512 // what a disk writes whole or not at all
	unit       = 4096

	historyOffset = 64
)

// castagnoli is the polynomial of all checksums.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// slot is the parsed header of a slot.
type slot struct {
	version    uint32
	generation uint64 // the newest counts; 0 is no slot
	length     uint64 // of the text
	sum        uint32 // of the text
	history    history
}

func (s *slot) encode() []byte {
	h := make([]byte, unit)
	copy(h, magic)
	binary.LittleEndian.PutUint32(h[12:], s.version)
	binary.LittleEndian.PutUint64(h[16:], s.generation)
	binary.LittleEndian.PutUint64(h[24:], s.length)
	binary.LittleEndian.PutUint32(h[32:], s.sum)
	for i, branch := range s.history {
		binary.LittleEndian.PutUint64(h[historyOffset+8*i:], branch)
	}
	binary.LittleEndian.PutUint32(h[8:], crc32.Checksum(h[12:headerSize], castagnoli))
	return h
}

// decode returns the zero slot if there is no header.
func decode(h []byte) slot {
	if string(h[:8]) != magic || binary.LittleEndian.Uint32(h[8:]) != crc32.Checksum(h[12:headerSize], castagnoli) {
		return slot{}
	}
	s := slot{
		version:    binary.LittleEndian.Uint32(h[12:]),
		generation: binary.LittleEndian.Uint64(h[16:]),
		length:     binary.LittleEndian.Uint64(h[24:]),
		sum:        binary.LittleEndian.Uint32(h[32:]),
	}
	for i := range s.history {
		s.history[i] = binary.LittleEndian.Uint64(h[historyOffset+8*i:])
	}
	return s
}

// slotSize is how many bytes a slot has, its header included.
func slotSize(d block.Disk) uint64 { return d.Info().Size / 2 / unit * unit }

// aligned rounds up to whole units, which are a multiple of every sector.
func aligned(n uint64) uint64 { return (n + unit - 1) / unit * unit }

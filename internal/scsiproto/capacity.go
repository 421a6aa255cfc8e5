package scsiproto

import "encoding/binary"

// The lengths of the answers to READ CAPACITY.
const (
	Capacity10Length = 8
	Capacity16Length = 32
)

// Capacity is a unit's answer to READ CAPACITY. Its values are not checked.
type Capacity struct {
	LastSector uint64
	Sector     uint32 // bytes

	// Only READ CAPACITY (16) reports the fields below.
	PhysicalShift uint8 // a physical sector has Sector<<PhysicalShift bytes
	Thin          bool  // LBPME: the unit is thin provisioned
	UnmappedZero  bool  // LBPRZ: unmapped sectors read as zeroes
}

// ReadCapacity10 returns the command descriptor block of READ CAPACITY (10).
func ReadCapacity10() [16]byte { return [16]byte{OpReadCapacity10} }

// ReadCapacity16 returns the command descriptor block of READ CAPACITY (16).
func ReadCapacity16() [16]byte {
	return [16]byte{OpServiceActionIn16, actionReadCapacity16, 13: Capacity16Length}
}

// ParseCapacity10 reads the answer to ReadCapacity10. tooLarge says that the unit has more sectors than this command
// can report.
func ParseCapacity10(b [Capacity10Length]byte) (c Capacity, tooLarge bool) {
	c = Capacity{LastSector: uint64(binary.BigEndian.Uint32(b[:])), Sector: binary.BigEndian.Uint32(b[4:])}
	return c, c.LastSector == 1<<32-1
}

// ParseCapacity16 reads the answer to ReadCapacity16.
func ParseCapacity16(b [Capacity16Length]byte) Capacity {
	return Capacity{
		LastSector:    binary.BigEndian.Uint64(b[:]),
		Sector:        binary.BigEndian.Uint32(b[8:]),
		PhysicalShift: b[13] & 0xf,
		Thin:          b[14]&0x80 != 0,
		UnmappedZero:  b[14]&0x40 != 0,
	}
}

package scsi

import (
	"encoding/binary"
	"math"

	"ringo/drivers/diskio"
	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

const (
	flagFUA   = 1 << 3
	flagUnmap = 1 << 3
	// UnmapLength is the size of UNMAP's parameter list with one block descriptor.
	UnmapLength = 24
)

// CDB is a command descriptor block, padded with zeros.
type CDB [16]byte

// Len returns the length of the command, which follows from the group of its operation code.
func (c *CDB) Len() int { return [8]int{6, 10, 10, 16, 16, 12, 16, 16}[c[0]>>5] }

// ReadsOrWrites reports whether the command is a READ or a WRITE.
func (c *CDB) ReadsOrWrites() bool {
	return c[0] == scsiproto.OpRead10 || c[0] == scsiproto.OpWrite10 || c[0] == scsiproto.OpRead16 || c[0] == scsiproto.OpWrite16
}

// HasFixedLength reports whether every unit answers the command with all the data that ProbeBasic
// asks for.
func (c *CDB) HasFixedLength() bool {
	return c[0] == scsiproto.OpInquiry && c[1] == 0 || c[0] == scsiproto.OpReadCapacity10
}

// ReadsIdentity reports whether the command asks for a unit's serial number or its designators.
func (c *CDB) ReadsIdentity() bool {
	return c[0] == scsiproto.OpInquiry && c[1] == 1 && (c[2] == pageSerial || c[2] == pageIdentity)
}

// RequestSense returns the command that fetches up to n bytes of sense data.
func RequestSense(n uint8) CDB { return CDB{scsiproto.OpRequestSense, 4: n} }

// StartUnit returns the command that spins a unit up, and does not wait for that.
func StartUnit() CDB {
	const immediate, start = 1, 1
	return CDB{scsiproto.OpStartStopUnit, 1: immediate, 4: start}
}

// Encode returns the CDB of a block command. READ and WRITE have 10 bytes where that is enough,
// because many USB devices implement no others.
func Encode(c *diskio.Command) (cdb CDB) {
	lba, count := c.Offset>>c.Shift, c.Length>>c.Shift
	switch c.Op {
	case block.Flush:
		return CDB{scsiproto.OpSynchronizeCache10} // without a range: the whole medium
	case block.Discard:
		return CDB{scsiproto.OpUnmap, 8: UnmapLength}
	case block.WriteZeroes:
		cdb[0] = scsiproto.OpWriteSame16
		if c.Unmap {
			cdb[1] = flagUnmap
		}
	case block.Read, block.Write:
		short, long := byte(scsiproto.OpRead10), byte(scsiproto.OpRead16)
		if c.Op == block.Write {
			short, long = scsiproto.OpWrite10, scsiproto.OpWrite16
			if c.FUA {
				cdb[1] = flagFUA
			}
		}
		if lba+count <= 1<<32 && count <= math.MaxUint16 {
			cdb[0] = short
			binary.BigEndian.PutUint32(cdb[2:], uint32(lba))
			binary.BigEndian.PutUint16(cdb[7:], uint16(count))
			return cdb
		}
		cdb[0] = long
	}
	binary.BigEndian.PutUint64(cdb[2:], lba)
	binary.BigEndian.PutUint32(cdb[10:], uint32(count))
	return cdb
}

// PutUnmapList writes the parameter list of a Discard.
func PutUnmapList(p []byte, c *diskio.Command) {
	clear(p[:UnmapLength])
	binary.BigEndian.PutUint16(p, UnmapLength-2)
	binary.BigEndian.PutUint16(p[2:], UnmapLength-8)
	binary.BigEndian.PutUint64(p[8:], c.Offset>>c.Shift)
	binary.BigEndian.PutUint32(p[16:], uint32(c.Length>>c.Shift))
}

package scsi

import (
	"encoding/binary"
	"fmt"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// CDB is a command descriptor block.
type CDB [16]byte

// blocks makes a CDB with an LBA and a count of sectors.
func blocks(op byte, at uint64, n uint32) (c CDB) {
	c[0] = op
	binary.BigEndian.PutUint64(c[2:], at)
	binary.BigEndian.PutUint32(c[10:], n)
	return c
}

// sense is the sense data of a failed command, with the meaning that it has on a SAN.
type sense struct{ scsiproto.Sense }

// Additional sense codes, each with its qualifier.
const (
	codeCapacity     = 0x2a09 // capacity data has changed
	codeLinkFailure  = 0x0800 // logical unit communication failure
	codeStandby      = 0x040b
	codeNoPath       = 0x040c // target port in unavailable state
	codeTransition   = 0x040a
	codeALUA         = 0x2a06 // asymmetric access state changed
	codePreempted    = 0x2a03 // reservations preempted
	codeUnregistered = 0x2a05 // registrations preempted
)

// parseSense reads sense data. The result is zero if there is none, or if it is invalid.
func parseSense(data []byte) sense {
	s, _ := scsiproto.ParseSense(data)
	return sense{s}
}

// err wraps the matching error of package block.
func (s sense) err() error {
	return fmt.Errorf("%w: SCSI sense key %d, code %#04x", s.blockError(), s.Key, s.Code)
}

func (s sense) blockError() error {
	switch {
	case s.ASC() == 0x20 || s.ASC() == 0x24 || s.ASC() == 0x26: // opcode, field in CDB, field in list
		return block.ErrUnsupported
	case s.ASC() == 0x21: // LBA out of range
		return block.ErrRange
	case s.ASC() == 0x25: // logical unit not supported
		return block.ErrGone
	case s.Code == 0x2707: // space allocation failed
		return block.ErrNoSpace
	case s.Key == scsiproto.KeyDataProtect:
		return block.ErrReadOnly
	}
	return block.ErrMedium
}

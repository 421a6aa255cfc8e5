package scsi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/internal/scsiproto"
)

// ErrNoLUN says that the target has no disk with the LUN.
var ErrNoLUN = errcode.NotFound.New("there is no such disk", "")

// maxLUN is the highest LUN that fits in 14 bits.
const maxLUN = 1<<14 - 1

// flat marks an address of the flat space method.
const flat = 0x4000

// samAddress is how SAM writes a LUN: by the flat space method from 256 on.
func samAddress(lun uint16) uint16 {
	if lun > 0xff {
		return lun | flat
	}
	return lun
}

// findLUN chooses the address by which the target lists the LUN: LIO knows LUN 256 only as 0100H,
// others as 4100H. Without a list the SAM address stays.
func (s *Session) findLUN() error {
	listed, err := s.addresses()
	if err != nil && !errors.As(err, new(*senseError)) {
		return fmt.Errorf("REPORT LUNS: %w", err)
	}
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	if !slices.Contains(listed, s.lun) && slices.Contains(listed, s.lun^flat) {
		s.lun ^= flat
	}
	return nil
}

// addresses lists the first two bytes of the LUNs that the target shows us.
func (s *Session) addresses() (all []uint16, err error) {
	list, err := s.reportLUNs(256)
	if len(list) == 8*256 {
		list, err = s.reportLUNs(maxLUN + 1)
	}
	for ; len(list) >= 8; list = list[8:] {
		all = append(all, binary.BigEndian.Uint16(list))
	}
	return all, err
}

// reportLUNs reads up to most entries by REPORT LUNS.
func (s *Session) reportLUNs(most int) ([]byte, error) {
	b := make([]byte, 8+8*most)
	c := CDB{0: scsiproto.OpReportLUNs}
	binary.BigEndian.PutUint32(c[6:], uint32(len(b)))
	n, err := s.Exec(c, b)
	if err != nil || n < 8 {
		return nil, err
	}
	return b[8:min(uint64(n), 8+uint64(binary.BigEndian.Uint32(b)))], nil
}

// noDisk returns the error for a LUN that is not a disk, with the LUNs that the target lists.
func (s *Session) noDisk() error {
	all, err := s.addresses()
	if err != nil || len(all) == 0 {
		return fmt.Errorf("%w: LUN %d is no disk, and the target lists none for us", ErrNoLUN, s.d.config.LUN)
	}
	all = all[:min(len(all), 256)]
	for i := range all {
		all[i] &= maxLUN
	}
	return fmt.Errorf("%w: LUN %d is no disk; the target lists %v", ErrNoLUN, s.d.config.LUN, all)
}

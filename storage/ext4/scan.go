package ext4

import (
	"encoding/binary"
	"fmt"
)

// scan records the blocks of complete transactions, from a log block and a transaction number on.
// The log ends at the first block that does not continue it. No block is read twice.
func (s *scanner) scan(at uint64, number uint32) error {
	be := binary.BigEndian
	for left := s.last - s.first; left > 0; {
		b, err := s.block(at)
		if err != nil {
			return err
		}
		if be.Uint32(b) != journalMagic || be.Uint32(b[8:]) != number {
			break
		}
		used := uint64(1)
		switch be.Uint32(b[4:]) {
		case kindDescriptor:
			if !s.checksumOK(b) {
				return s.finish()
			}
			n, err := s.readDescriptor(b, at, number)
			if err != nil {
				return err
			}
			used += n
		case kindRevoke:
			if !s.checksumOK(b) {
				return s.finish()
			}
			if err := s.revoke(b); err != nil {
				return err
			}
		case kindCommit:
			if !s.committed(b) {
				return s.finish()
			}
			s.commit(number)
			number++
		default:
			return s.finish()
		}
		if used > left {
			break
		}
		left -= used
		at = s.wrap(at + used)
	}
	return s.finish()
}

// wrap goes on at the log's beginning behind its end.
func (s *scanner) wrap(n uint64) uint64 {
	if n >= s.last {
		return s.first + (n-s.last)%(s.last-s.first)
	}
	return n
}

// checksumOK checks the checksum at the end of a block.
func (s *scanner) checksumOK(b []byte) bool {
	if s.features&(journalSum2|journalSum3) == 0 {
		return true
	}
	end := len(b) - 4
	return sum(sum(s.seed, b[:end]), make([]byte, 4)) == binary.BigEndian.Uint32(b[end:])
}

// committed checks the checksum of the block that ends a transaction.
func (s *scanner) committed(b []byte) bool {
	if s.features&(journalSum2|journalSum3) == 0 {
		return true
	}
	const at = 16
	return sum(sum(sum(s.seed, b[:at]), make([]byte, 4)), b[at+4:]) == binary.BigEndian.Uint32(b[at:])
}

// tail returns the bytes at the end of a block that its checksum takes.
func (s *scanner) tail() int {
	if s.features&(journalSum2|journalSum3) == 0 {
		return 0
	}
	return 4
}

// tagSize is how many bytes name one block.
func (s *scanner) tagSize() int {
	if s.features&journalSum3 != 0 {
		return 16
	}
	size := 8
	if s.features&journal64Bit != 0 {
		size += 4
	}
	if s.features&journalSum2 != 0 {
		size += 2
	}
	return size
}

// readDescriptor reads which blocks follow a descriptor, and says how many.
func (s *scanner) readDescriptor(b []byte, at uint64, number uint32) (count uint64, err error) {
	be, size := binary.BigEndian, s.tagSize()
	for b = b[12 : len(b)-s.tail()]; len(b) >= size; {
		block, flags := uint64(be.Uint32(b)), uint32(be.Uint16(b[6:]))
		if s.features&journalSum3 != 0 {
			flags = be.Uint32(b[4:])
		}
		if s.features&journal64Bit != 0 {
			block |= uint64(be.Uint32(b[8:])) << 32
		}
		count++
		if err := s.budget.keep(1); err != nil {
			return 0, err
		}
		s.pending = append(s.pending, pending{block, logged{uint32(s.wrap(at + count)), number, flags&tagEscaped != 0}})
		b = b[size:]
		if flags&tagSameUUID == 0 {
			b = b[min(len(b), 16):]
		}
		if flags&tagLast != 0 {
			break
		}
	}
	return count, nil
}

// revoke reads which blocks have older content in the log that must not count any more.
func (s *scanner) revoke(b []byte) error {
	be, size := binary.BigEndian, 4
	if s.features&journal64Bit != 0 {
		size = 8
	}
	end := int(be.Uint32(b[12:]))
	if end < 16 || end > len(b)-s.tail() {
		return fmt.Errorf("%w: a revocation of %d bytes", ErrDamaged, end)
	}
	for b = b[16:end]; len(b) >= size; b = b[size:] {
		if err := s.budget.keep(1); err != nil {
			return err
		}
		if size == 8 {
			s.pendingRevokes = append(s.pendingRevokes, be.Uint64(b))
		} else {
			s.pendingRevokes = append(s.pendingRevokes, uint64(be.Uint32(b)))
		}
	}
	return nil
}

// commit applies a complete transaction.
func (s *scanner) commit(number uint32) {
	for _, p := range s.pending {
		s.blocks[p.block] = p.logged
	}
	for _, n := range s.pendingRevokes {
		s.revoked[n] = number
	}
	s.pending, s.pendingRevokes = s.pending[:0], s.pendingRevokes[:0]
}

// finish drops the blocks that were revoked in the same or in a later transaction.
func (s *scanner) finish() error {
	for n, number := range s.revoked {
		if l, ok := s.blocks[n]; ok && int32(l.commit-number) <= 0 {
			delete(s.blocks, n)
		}
	}
	return nil
}

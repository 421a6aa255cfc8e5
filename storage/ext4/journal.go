package ext4

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

const (
	maxJournal = 1 << 30 // bytes; mke2fs makes none that is larger
	minJournal = 1024    // blocks that fast commits leave to others
	ahead      = 256 << 10
)

// journal says which blocks have newer content in the log than at their place.
type journal struct {
	log    *File
	size   uint64 // of blocks
	blocks map[uint64]logged
}

// logged is where the newest content of a block is.
type logged struct {
	at      uint32 // block of the log
	commit  uint32 // number of the transaction
	escaped bool   // it began with jbd2's own magic number, which was taken out
}

func (j *journal) has(n uint64) bool {
	if j == nil {
		return false
	}
	_, ok := j.blocks[n]
	return ok
}

// read fills p with the part of block n from a byte on.
func (j *journal) read(p []byte, n, from uint64) error {
	l := j.blocks[n]
	if _, err := j.log.ReadAt(p, int64(uint64(l.at)*j.size+from)); err != nil {
		return err
	}
	if l.escaped && from < 4 {
		copy(p, binary.BigEndian.AppendUint32(nil, journalMagic)[from:])
	}
	return nil
}

const journalMagic = 0xC03B3998

// Kinds of blocks in the log.
const (
	kindDescriptor = 1
	kindCommit     = 2
	kindSuper1     = 3
	kindSuper2     = 4
	kindRevoke     = 5
)

// Bits of the log's s_feature_incompat.
const (
	journal64Bit      = 0x2
	journalSum2       = 0x8
	journalSum3       = 0x10
	journalFastCommit = 0x20
	journalKnown      = 0x1 | journal64Bit | 0x4 | journalSum2 | journalSum3 | journalFastCommit
)

// Flags of a tag.
const (
	tagEscaped  = 1
	tagSameUUID = 2
	tagLast     = 8
)

// scanner goes through the log.
type scanner struct {
	*journal
	budget      *Budget
	features    uint32
	first, last uint64 // blocks of the log itself; last is behind it
	seed        uint32 // of checksums
	window      []byte
	windowAt    uint64

	pending        []pending         // of the transaction that is read
	revoked        map[uint64]uint32 // blocks, with the last transaction that revoked them
	pendingRevokes []uint64          // the same of the transaction that is read
}

type pending struct {
	block uint64
	logged
}

// sum is a checksum as jbd2 has them: CRC-32C without the inversions.
func sum(seed uint32, p []byte) uint32 {
	return ^crc32.Update(^seed, crc32.MakeTable(crc32.Castagnoli), p)
}

// replay reads the log, without writing to the disk.
func (f *FS) replay() (*journal, error) {
	if f.super.journal == 0 {
		return nil, fmt.Errorf("%w: it is on another disk, and has what was written last", ErrUnsupported)
	}
	i, err := f.inode(f.super.journal)
	if err != nil {
		return nil, err
	}
	if i.kind() != modeFile || i.flags&flagInline != 0 || i.size > maxJournal {
		return nil, fmt.Errorf("%w: it is no file of at most %d MiB", ErrDamaged, maxJournal>>20)
	}
	// The log itself is never in the log: its block map is read from the disk as it is.
	raw := &FS{super: f.super, disk: f.disk, budget: f.budget}
	s := &scanner{
		budget:  f.budget,
		journal: &journal{log: &File{fs: raw, inode: i}, size: f.blockSize, blocks: map[uint64]logged{}},
		revoked: map[uint64]uint32{}, last: i.size / f.blockSize,
	}
	b, err := s.block(0)
	if err != nil {
		return nil, err
	}
	be := binary.BigEndian
	kind, start, number := be.Uint32(b[4:]), uint64(be.Uint32(b[0x1C:])), be.Uint32(b[0x18:])
	if be.Uint32(b) != journalMagic || kind != kindSuper1 && kind != kindSuper2 || uint64(be.Uint32(b[0xC:])) != f.blockSize {
		return nil, fmt.Errorf("%w: it does not begin as one", ErrDamaged)
	}
	if start == 0 {
		return s.journal, nil // the log is empty
	}
	if err := s.limits(b, kind); err != nil {
		return nil, err
	}
	if start < s.first || start >= s.last {
		return nil, fmt.Errorf("%w: its log begins at block %d, which is not from %d to %d", ErrDamaged, start, s.first, s.last-1)
	}
	return s.journal, s.scan(start, number)
}

// limits reads the rest of the log's superblock.
func (s *scanner) limits(b []byte, kind uint32) error {
	be := binary.BigEndian
	s.first = uint64(be.Uint32(b[0x14:]))
	s.last = min(s.last, uint64(be.Uint32(b[0x10:])))
	if kind == kindSuper1 {
		return nil
	}
	s.features = be.Uint32(b[0x28:])
	if other := s.features &^ journalKnown; other != 0 {
		return fmt.Errorf("%w: unknown features %#x", ErrUnsupported, other)
	}
	s.seed = sum(^uint32(0), b[0x30:0x40])
	if s.features&journalFastCommit != 0 {
		fast := uint64(be.Uint32(b[0x54:]))
		if fast == 0 {
			fast = 256
		}
		if s.last >= fast+minJournal { // else the kernel keeps no place for them
			s.last -= fast
		}
	}
	return nil
}

// block reads one block of the log, with some that follow, since most are read in order.
func (s *scanner) block(n uint64) ([]byte, error) {
	if n < s.windowAt || n >= s.windowAt+uint64(len(s.window))/s.size {
		size := min(max(ahead, s.size), uint64(s.log.Size())-min(uint64(s.log.Size()), n*s.size)) / s.size * s.size
		if size == 0 {
			return nil, fmt.Errorf("%w: block %d is behind its end", ErrDamaged, n)
		}
		if s.window == nil {
			s.window = make([]byte, size)
		}
		s.window, s.windowAt = s.window[:min(size, uint64(cap(s.window)))], n
		if err := s.budget.readLog(uint64(len(s.window))); err != nil {
			return nil, err
		}
		if _, err := s.log.ReadAt(s.window, int64(n*s.size)); err != nil {
			s.window = s.window[:0]
			return nil, err
		}
	}
	return s.window[(n-s.windowAt)*s.size:][:s.size], nil
}

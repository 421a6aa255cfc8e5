package ext4

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"ringo/storage/block"
)

// Errors of a file system or of a lookup.
var (
	ErrNone        = errors.New("there is no ext4 file system")
	ErrDamaged     = errors.New("the ext4 file system is damaged")
	ErrUnsupported = errors.New("the ext4 file system has what cannot be read here")
	ErrAbsent      = errors.New("there is no such file")
	ErrLimit       = errors.New("the ext4 file system takes more reads than are done for it")
)

// Bits of s_feature_incompat.
const (
	incompatCompression = 0x1
	incompatRecover     = 0x4
	incompatJournalDev  = 0x8
	incompatMetaBG      = 0x10
	incompat64Bit       = 0x80
	incompatDirData     = 0x1000
	// incompatKnown lists the features that this reader handles or can ignore: file types, recovery, meta_bg, extents,
	// 64bit, mmp, flex_bg, ea_inode, metadata_csum_seed, large_dir, inline_data, encrypt, casefold. The last two matter
	// for the files that have them.
	incompatKnown = 0x2 | incompatRecover | incompatMetaBG | 0x40 | incompat64Bit | 0x100 | 0x200 | 0x400 | 0x2000 | 0x4000 | 0x8000 | 0x10000 | 0x20000
)

// Bits of the other feature words.
const (
	compatSparseSuper2  = 0x200
	roCompatSparseSuper = 0x1
)

const (
	superAt   = 1024
	superSize = 1024
	magic     = 0xEF53
)

// super holds the fields of the superblock that are used.
type super struct {
	blockSize     uint64
	blocks        uint64
	firstData     uint64 // the first block of group 0
	blocksInGroup uint64
	inodes        uint32
	inodesInGroup uint32
	inodeSize     uint64
	descSize      uint64
	firstMetaBG   uint64
	journal       uint32 // inode
	compat        uint32
	incompat      uint32
	roCompat      uint32
	backups       [2]uint32 // groups with a superblock, with sparse_super2
	uuid          [16]byte
	label         string
}

// parseSuper reads a superblock of a disk with so many bytes.
func parseSuper(b []byte, disk uint64) (*super, error) {
	le := binary.LittleEndian
	if le.Uint16(b[0x38:]) != magic {
		return nil, ErrNone
	}
	s := &super{
		blocks: uint64(le.Uint32(b[4:])), firstData: uint64(le.Uint32(b[0x14:])), blocksInGroup: uint64(le.Uint32(b[0x20:])),
		inodes: le.Uint32(b), inodesInGroup: le.Uint32(b[0x28:]), inodeSize: 128, descSize: 32,
		firstMetaBG: uint64(le.Uint32(b[0x104:])), journal: le.Uint32(b[0xE0:]),
		backups: [2]uint32{le.Uint32(b[0x24C:]), le.Uint32(b[0x250:])}, uuid: [16]byte(b[0x68:]),
	}
	if le.Uint32(b[0x4C:]) > 0 { // s_rev_level: the first revision has no features
		s.compat, s.incompat, s.roCompat = le.Uint32(b[0x5C:]), le.Uint32(b[0x60:]), le.Uint32(b[0x64:])
		s.inodeSize = uint64(le.Uint16(b[0x58:]))
	}
	s.label, _, _ = strings.Cut(string(b[0x78:][:16]), "\x00")
	if s.incompat&incompat64Bit != 0 {
		s.blocks |= uint64(le.Uint32(b[0x150:])) << 32
		s.descSize = uint64(le.Uint16(b[0xFE:]))
	}
	log := le.Uint32(b[0x18:])
	if log > 6 {
		return nil, fmt.Errorf("%w: blocks of 2^%d KiB", ErrDamaged, log)
	}
	s.blockSize = 1024 << log
	return s, s.check(disk)
}

func (s *super) check(disk uint64) error {
	power := func(n uint64) bool { return n&(n-1) == 0 }
	switch {
	case s.incompat&incompatJournalDev != 0:
		return fmt.Errorf("%w: it is only the journal of another one", ErrUnsupported)
	case s.incompat&incompatCompression != 0:
		return fmt.Errorf("%w: compression", ErrUnsupported)
	case s.incompat&incompatDirData != 0:
		return fmt.Errorf("%w: data in folders (dirdata)", ErrUnsupported)
	case s.incompat&^incompatKnown != 0:
		return fmt.Errorf("%w: unknown features %#x", ErrUnsupported, s.incompat&^incompatKnown)
	case s.blocksInGroup == 0 || s.inodesInGroup == 0 || s.firstData > 1:
		return fmt.Errorf("%w: groups of %d blocks and %d inodes, from block %d on", ErrDamaged, s.blocksInGroup, s.inodesInGroup, s.firstData)
	case s.inodeSize < 128 || s.inodeSize > s.blockSize || !power(s.inodeSize):
		return fmt.Errorf("%w: inodes of %d bytes", ErrDamaged, s.inodeSize)
	case s.descSize < 32 || s.descSize > s.blockSize || !power(s.descSize) || s.incompat&incompat64Bit != 0 && s.descSize < 64:
		return fmt.Errorf("%w: group descriptors of %d bytes", ErrDamaged, s.descSize)
	case s.blocks > disk/s.blockSize:
		return fmt.Errorf("%w: it has %d blocks of %d bytes, the disk %d bytes; was the image cut off?", ErrDamaged, s.blocks, s.blockSize, disk)
	}
	return nil
}

// FS is a file system. It is for one goroutine at a time.
type FS struct {
	*super
	disk    block.Disk
	budget  *Budget
	cache   cache
	journal *journal // nil: no journal to replay
}

// Open looks for a file system on a disk or a partition. Where there is none, the error is
// ErrNone.
func Open(d block.Disk, b *Budget) (*FS, error) {
	f := &FS{disk: d, budget: b}
	size := d.Info().Size
	if size < superAt+superSize {
		return nil, ErrNone
	}
	if err := f.readSuper(size); err != nil {
		return nil, err
	}
	if f.incompat&incompatRecover == 0 {
		return f, nil
	}
	j, err := f.replay()
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	f.journal, f.cache = j, cache{}
	return f, f.readSuper(size) // it may be in the journal too
}

func (f *FS) readSuper(size uint64) error {
	b := make([]byte, superSize)
	var err error
	if f.journal == nil {
		err = f.readDisk(b, superAt)
	} else {
		err = f.read(b, superAt/f.blockSize, superAt%f.blockSize)
	}
	if err != nil {
		return err
	}
	s, err := parseSuper(b, size)
	if err == nil && f.super != nil && s.blockSize != f.blockSize {
		err = fmt.Errorf("%w: its journal changes the size of blocks", ErrDamaged)
	}
	if err == nil {
		f.super = s
	}
	return err
}

// UUID is the file system's identity, as blkid prints it.
func (f *FS) UUID() string {
	u := f.uuid
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// Label is the name that the file system was given.
func (f *FS) Label() string { return f.label }

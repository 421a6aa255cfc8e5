package ext4

import (
	"encoding/binary"
	"fmt"
)

const rootInode = 2

// Bits of i_flags.
const (
	flagEncrypted = 0x800
	flagExtents   = 0x80000
	flagEAInode   = 0x200000
	flagInline    = 0x10000000
	flagCasefold  = 0x40000000
)

// Kinds of files, in i_mode.
const (
	modeKind    = 0xF000
	modeDir     = 0x4000
	modeFile    = 0x8000
	modeSymlink = 0xA000
)

// inode is a file, a directory or a symbolic link.
type inode struct {
	number uint32
	mode   uint16
	flags  uint32
	size   uint64
	mtime  int64    // nanoseconds
	iBlock [60]byte // i_block
	body   []byte   // the bytes after the fields: extended attributes, with inline data
}

func (i *inode) kind() uint16 { return i.mode & modeKind }

// inode reads one by its number.
func (f *FS) inode(number uint32) (*inode, error) {
	if number == 0 || number > f.inodes {
		return nil, fmt.Errorf("%w: it names inode %d of %d", ErrDamaged, number, f.inodes)
	}
	group, index := uint64((number-1)/f.inodesInGroup), uint64((number-1)%f.inodesInGroup)
	table, err := f.inodeTable(group)
	if err != nil {
		return nil, err
	}
	at := index * f.inodeSize
	b, err := f.metadata(table + at/f.blockSize)
	if err != nil {
		return nil, err
	}
	b = b[at%f.blockSize:][:f.inodeSize]
	le := binary.LittleEndian
	i := &inode{
		number: number, mode: le.Uint16(b), flags: le.Uint32(b[0x20:]),
		size: uint64(le.Uint32(b[4:])) | uint64(le.Uint32(b[0x6C:]))<<32, mtime: int64(int32(le.Uint32(b[0x10:]))) * 1e9,
		iBlock: [60]byte(b[0x28:]),
	}
	if f.inodeSize > 128 {
		fields := 128 + uint64(le.Uint16(b[0x80:])) // and i_extra_isize
		if fields > f.inodeSize {
			return nil, fmt.Errorf("%w: inode %d has fields of %d bytes", ErrDamaged, number, fields)
		}
		if fields >= 0x8C { // i_mtime_extra: nanoseconds, and two more bits of the seconds
			extra := le.Uint32(b[0x88:])
			i.mtime += int64(extra>>2) + int64(extra&3)<<32*1e9
		}
		i.body = b[fields:]
	}
	switch {
	case i.mode == 0:
		return nil, fmt.Errorf("%w: inode %d is named and not in use", ErrDamaged, number)
	case i.size > 1<<47:
		return nil, fmt.Errorf("%w: inode %d has %d bytes", ErrDamaged, number, i.size)
	}
	return i, nil
}

// inodeTable is the first block of a group's inodes.
func (f *FS) inodeTable(group uint64) (uint64, error) {
	inBlock := f.blockSize / f.descSize
	b, err := f.metadata(f.descriptors(group / inBlock))
	if err != nil {
		return 0, err
	}
	b = b[group%inBlock*f.descSize:][:f.descSize]
	table := uint64(binary.LittleEndian.Uint32(b[8:]))
	if f.descSize >= 64 {
		table |= uint64(binary.LittleEndian.Uint32(b[0x28:])) << 32
	}
	return table, nil
}

// descriptors is where the nth block of group descriptors lies: behind the superblock,
// or with meta_bg in the first of the groups that it describes.
func (f *FS) descriptors(n uint64) uint64 {
	if f.incompat&incompatMetaBG == 0 || n < f.firstMetaBG {
		return superAt/f.blockSize + n + 1
	}
	group := n * (f.blockSize / f.descSize)
	at := f.firstData + group*f.blocksInGroup
	if f.hasSuper(group) {
		at++
	}
	if n == 0 && f.blockSize == 1024 && f.firstData == 0 {
		at++
	}
	return at
}

// hasSuper reports whether a group begins with a copy of the superblock.
func (f *FS) hasSuper(group uint64) bool {
	switch {
	case group == 0:
		return true
	case f.compat&compatSparseSuper2 != 0:
		return group == uint64(f.backups[0]) || group == uint64(f.backups[1])
	case group == 1 || f.roCompat&roCompatSparseSuper == 0:
		return true
	}
	for _, base := range []uint64{3, 5, 7} {
		n := base
		for n < group {
			n *= base
		}
		if n == group {
			return true
		}
	}
	return false
}

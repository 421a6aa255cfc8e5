package ext4

import (
	"encoding/binary"
	"fmt"

	"ringo/internal/limits"
)

// Limits of a directory that is read.
const (
	maxDirBytes = limits.Ext4Directory // bytes
	maxNames    = limits.Ext4Names     // that are listed
)

// entry is a directory entry.
type entry struct {
	name   string
	number uint32 // its inode
}

// each visits the entries of a directory until enough returns true. The index blocks of a hash tree
// look like empty ones, so they need no special handling.
func (f *FS) each(i *inode, enough func(entry) bool) error {
	switch {
	case i.kind() != modeDir:
		return fmt.Errorf("%w: it is no folder", ErrAbsent)
	case i.flags&flagCasefold != 0:
		return fmt.Errorf("%w: a folder that ignores case (casefold)", ErrUnsupported)
	case i.size > maxDirBytes:
		return fmt.Errorf("%w: a folder of %d bytes, and the limit is %d", ErrLimit, i.size, maxDirBytes)
	}
	file, err := f.open(i)
	if err != nil {
		return err
	}
	if file.inline != nil { // after the parent's inode number
		// Inline data needs no read, but is charged to the budget all the same, so that repeated
		// lookups end.
		if err := f.budget.readMetadata(f.blockSize); err != nil {
			return err
		}
		end := min(uint64(len(file.inline)), i.size)
		first := min(uint64(len(i.iBlock)), end)
		if end < 4 {
			return fmt.Errorf("%w: a folder of %d bytes", ErrDamaged, i.size)
		}
		if done, err := entries(file.inline[4:first], enough); done || err != nil {
			return err
		}
		_, err := entries(file.inline[first:end], enough)
		return err
	}
	b := make([]byte, f.blockSize)
	for at := uint64(0); at+f.blockSize <= i.size; at += f.blockSize {
		if err := f.budget.readMetadata(f.blockSize); err != nil {
			return err
		}
		if _, err := file.ReadAt(b, int64(at)); err != nil {
			return err
		}
		if done, err := entries(b, enough); done || err != nil {
			return err
		}
	}
	return nil
}

// entries visits one block of a directory.
func entries(b []byte, enough func(entry) bool) (done bool, err error) {
	const head = 8
	for len(b) >= head {
		number, size, name := binary.LittleEndian.Uint32(b), int(binary.LittleEndian.Uint16(b[4:])), int(b[6])
		if size == 0 || size == 0xFFFF { // the encodings of 64 KiB
			size = 1 << 16
		}
		if size = size&^3 | size&3<<16; size < head+name || size > len(b) {
			return false, fmt.Errorf("%w: a folder has an entry of %d bytes with %d after it", ErrDamaged, size, len(b))
		}
		if number != 0 && name != 0 && enough(entry{string(b[head:][:name]), number}) {
			return true, nil
		}
		b = b[size:]
	}
	return false, nil
}

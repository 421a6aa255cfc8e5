package ext4

import (
	"encoding/binary"
	"fmt"
	"io"
)

// File is the content of a file. It is for one goroutine at a time, as its FS is.
type File struct {
	fs     *FS
	inode  *inode
	inline []byte // of a file without blocks
	last   run    // where the file was read last
	from   uint64 // the block of the file with which last begins
}

// Size is the file's length in bytes.
func (f *File) Size() int64 { return int64(f.inode.size) }

// Stamp changes when the file is written.
func (f *File) Stamp() string { return fmt.Sprintf("%d:%d", f.inode.number, f.inode.mtime) }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, off int64) (int, error) {
	size := f.inode.size
	if off < 0 || uint64(off) >= size {
		return 0, io.EOF
	}
	at, n := uint64(off), 0
	var end error
	if uint64(len(p)) > size-at {
		p, end = p[:size-at], io.EOF
	}
	for n < len(p) {
		m, err := f.part(p[n:], at+uint64(n))
		if err != nil {
			return n, err
		}
		n += m
	}
	return n, end
}

// part reads one contiguous range, at least a byte.
func (f *File) part(p []byte, at uint64) (int, error) {
	if f.inline != nil {
		n := copy(p, f.inline[min(at, uint64(len(f.inline))):])
		clear(p[n:])
		return len(p), nil
	}
	unit := f.fs.blockSize
	n := at / unit
	if n < f.from || n-f.from >= f.last.count {
		r, err := f.fs.mapBlock(f.inode, n)
		if err != nil {
			return 0, err
		}
		f.last, f.from = r, n
	}
	skip := n - f.from
	m := int(min(uint64(len(p)), (f.last.count-skip)*unit-at%unit))
	if f.last.at == 0 {
		clear(p[:m])
		return m, nil
	}
	return m, f.fs.read(p[:m], f.last.at+skip, at%unit)
}

// open gives the content of an inode of any kind.
func (f *FS) open(i *inode) (*File, error) {
	file := &File{fs: f, inode: i}
	switch {
	case i.flags&flagEncrypted != 0:
		return nil, fmt.Errorf("%w: it is encrypted", ErrUnsupported)
	case i.flags&flagInline != 0:
		file.inline = append(i.iBlock[:len(i.iBlock):len(i.iBlock)], i.inlineRest()...)
	case i.kind() == modeSymlink && i.size < uint64(len(i.iBlock)) && i.flags&flagExtents == 0:
		file.inline = i.iBlock[:]
	}
	return file, nil
}

// Extended attributes in an inode.
const (
	attributeMagic = 0xEA020000
	attributeSize  = 16 // of an entry, without its name
	systemIndex    = 7  // of names that begin with "system."
)

// inlineRest returns the inline data that does not fit in i_block: the attribute system.data.
func (i *inode) inlineRest() []byte {
	le := binary.LittleEndian
	if len(i.body) < 4 || le.Uint32(i.body) != attributeMagic {
		return nil
	}
	values := i.body[4:]
	for e := values; len(e) >= attributeSize && le.Uint32(e) != 0; {
		name := int(e[0])
		if attributeSize+name > len(e) {
			return nil
		}
		at, size := uint64(le.Uint16(e[2:])), uint64(le.Uint32(e[8:]))
		if e[1] == systemIndex && string(e[attributeSize:][:name]) == "data" {
			if le.Uint32(e[4:]) != 0 || at+size > uint64(len(values)) {
				return nil
			}
			return values[at:][:size]
		}
		e = e[min(len(e), attributeSize+(name+3)&^3):]
	}
	return nil
}

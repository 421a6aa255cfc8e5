package wire

import (
	"context"
	"io"
	"math"
	"math/bits"

	"ringo/internal/panics"
	"ringo/storage/share"
)

const (
	cmdCreate, cmdClose, cmdFlush, cmdRead, cmdWrite, cmdQueryDirectory, cmdQueryInfo, cmdSetInfo = 5, 6, 7, 8, 9, 14, 16, 17

	infoFile, infoFileSystem                                         = 1, 2
	classFullDirectory, classFullSize, classRename, classDisposition = 2, 7, 10, 13

	attrDirectory, attrDevice, attrReparse = 0x10, 0x40, 0x400
	tagLink                                = 0x20000000 // a reparse point that stands for another name
	shareAll                               = 7
	maxName                                = 510 // bytes of UTF-16
)

// Access is what an open file allows.
type Access uint32

// The rights. On a folder, ReadData lists and WriteData adds a file.
const (
	ReadData       Access = 0x1
	WriteData      Access = 0x2
	ReadAttributes Access = 0x80
	Delete         Access = 0x10000
)

// Mode holds the disposition of a CREATE in its lower half, and the options in its upper half.
type Mode uint64

// A Mode is Existing or New, optionally combined with Folder or NoFolder.
const (
	Existing Mode = 1
	New      Mode = 2
	Folder   Mode = 0x1 << 32
	NoFolder Mode = 0x40 << 32
)

// File is open on a connection.
type File struct {
	Conn *Conn
	Info share.Info // without the name
	id   []byte
}

func infoOf(modified, size []byte, attributes, tag u32) share.Info {
	special := attributes&attrDevice != 0 || attributes&attrReparse != 0 && tag&tagLink != 0
	return share.Info{
		Modified: timeOf(le.Uint64(modified)), Size: int64(min(le.Uint64(size), math.MaxInt64)),
		Dir: !special && attributes&attrDirectory != 0, Regular: !special && attributes&attrDirectory == 0,
	}
}

// Open opens or makes a file or folder. Its path has backslashes, and is "" for the share's root.
func (c *Conn) Open(ctx context.Context, path string, access Access, mode Mode) (*File, error) {
	q, err := c.reserve(ctx, cmdCreate, 0)
	if err != nil {
		return nil, err
	}
	name := UTF16(path)
	c.send(q, Pack(u16(57), u16(0), u32(2), u64(0), u64(0), u32(access|ReadAttributes), u32(0), u32(shareAll), u64(mode),
		u16(headerSize+56), u16(len(name)), u64(0), name, u16(0)), nil)
	opened := func(ctx context.Context) (*File, error) {
		m, err := c.await(ctx, q, 88)
		if err != nil {
			return nil, err
		}
		b := m.body()
		return &File{c, infoOf(b[24:], b[48:], le.Uint32(b[56:]), 0), append([]byte(nil), b[64:80]...)}, nil
	}
	f, err := opened(ctx)
	if err != nil && err == ctx.Err() {
		panics.Go(func() { // the server opens it nevertheless
			if f, err := opened(c.life); err == nil {
				_ = f.Close(c.life)
			}
		})
	}
	return f, err
}

// Close closes the file. If ctx has ended, it still sends the request, but does not wait for the reply.
func (f *File) Close(ctx context.Context) error {
	done := make(chan error, 1)
	request := func() error {
		_, err := f.Conn.exchange(context.Background(), cmdClose, 0, u16(24), u16(0), u32(0), f.id)
		return err
	}
	panics.Go(func() { done <- panics.Catch(request) })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Flush makes a file's data, or a folder's names, durable.
func (f *File) Flush(ctx context.Context) error {
	_, err := f.Conn.exchange(ctx, cmdFlush, 0, u16(24), u16(0), u32(0), f.id)
	return err
}

// Read reads at least one byte, or returns io.EOF.
func (f *File) Read(ctx context.Context, p []byte, offset int64) (int, error) {
	c := f.Conn
	q, err := c.reserve(ctx, cmdRead, min(len(p), c.maxRead))
	if err != nil {
		return 0, err
	}
	n := min(len(p), c.maxRead, q.charge*creditSize)
	c.send(q, Pack(u16(49), u8(headerSize+16), u8(0), u32(n), offset, f.id, u64(0), u64(0), u8(0)), nil)
	m, err := c.await(ctx, q, 16)
	if err == endOfFile {
		return 0, io.EOF
	} else if err != nil && err != bufferOverflow { // a pipe has more of its message
		return 0, err
	}
	data, err := part(m, m.body()[2], le.Uint32(m.body()[4:]))
	switch {
	case err != nil || len(data) > n:
		return 0, ErrMalformed
	case len(data) == 0:
		return 0, io.EOF
	}
	return copy(p, data), nil
}

// Write writes all of p.
func (f *File) Write(ctx context.Context, p []byte, offset int64) error {
	for c := f.Conn; len(p) > 0; {
		q, err := c.reserve(ctx, cmdWrite, min(len(p), c.maxWrite))
		if err != nil {
			return err
		}
		n := u32(min(len(p), c.maxWrite, q.charge*creditSize))
		c.send(q, Pack(u16(49), u16(headerSize+48), n, offset, f.id, u64(0), u64(0)), p[:n])
		m, err := c.await(ctx, q, 16)
		if err != nil {
			return err
		}
		taken := le.Uint32(m.body()[4:])
		if taken == 0 || taken > n {
			return ErrMalformed
		}
		p, offset = p[taken:], offset+int64(taken)
	}
	return nil
}

// output returns the buffer of a reply to a query.
func output(m message, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return part(m, le.Uint16(m.body()[2:]), le.Uint32(m.body()[4:]))
}

// List returns the next entries of a folder, one at least, or io.EOF. Their names are unchecked.
func (f *File) List(ctx context.Context) (some []share.Info, err error) {
	b, err := output(f.Conn.exchange(ctx, cmdQueryDirectory, 8,
		u16(33), u8(classFullDirectory), u8(0), u32(0), f.id, u16(headerSize+32), u16(2), u32(f.Conn.maxTransact), UTF16("*")))
	if err == noMoreFiles || err == noSuchFile {
		return nil, io.EOF
	} else if err != nil {
		return nil, err
	}
	const fixed = 68
	for len(b) >= fixed {
		name, err := part(b, u8(fixed), le.Uint32(b[60:]))
		if err != nil || len(name) > maxName {
			break
		}
		i := infoOf(b[24:], b[40:], le.Uint32(b[56:]), le.Uint32(b[64:]))
		i.Name = Text(name)
		some = append(some, i)
		next := u64(le.Uint32(b))
		if next == 0 {
			return some, nil
		} else if next < u64(fixed+len(name)) || next > u64(len(b)) {
			break
		}
		b = b[next:]
	}
	return nil, ErrMalformed
}

// Space returns the size of the file system, and how many bytes the user can still use.
func (f *File) Space(ctx context.Context) (total, free uint64, err error) {
	b, err := output(f.Conn.exchange(ctx, cmdQueryInfo, 8, u16(41), u8(infoFileSystem), u8(classFullSize), u32(32), u64(0), u64(0), f.id, u8(0)))
	if err != nil {
		return 0, 0, err
	} else if len(b) < 32 {
		return 0, 0, ErrMalformed
	}
	unit := u64(le.Uint32(b[24:])) * u64(le.Uint32(b[28:]))
	overflow, total := bits.Mul64(le.Uint64(b), unit)
	if overflow != 0 {
		return 0, 0, ErrMalformed
	}
	return total, min(le.Uint64(b), le.Uint64(b[8:])) * unit, nil
}

func (f *File) set(ctx context.Context, class u8, value []byte) error {
	_, err := f.Conn.exchange(ctx, cmdSetInfo, 0, u16(33), u8(infoFile), class, u32(len(value)), u16(headerSize+32), u16(0), u32(0), f.id, value)
	return err
}

// Rename renames the file, which must be open with the right Delete.
func (f *File) Rename(ctx context.Context, path string, replace bool) error {
	name := UTF16(path)
	return f.set(ctx, classRename, Pack(replace, make([]byte, 15), u32(len(name)), name, u16(0)))
}

// Delete marks the file for deletion when it is closed. It must be open with the right Delete.
func (f *File) Delete(ctx context.Context) error { return f.set(ctx, classDisposition, []byte{1}) }

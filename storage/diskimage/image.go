package diskimage

import (
	"fmt"
	"io"

	"ringo/api/errcode"
)

// Errors of an image, which are wrapped with details.
var (
	ErrIncomplete  = errcode.Fallback(errcode.Invalid.New("the disk image is incomplete", "download or copy the image again"))
	ErrCorrupt     = errcode.Fallback(errcode.Invalid.New("the disk image is corrupt", "download or copy the image again, or check it with qemu-img check"))
	ErrUnsupported = errcode.Fallback(errcode.Invalid.New("cannot read this disk image", "do that, and upload the result"))
)

func incomplete(format string, args ...any) error  { return wrap(ErrIncomplete, format, args) }
func corrupt(format string, args ...any) error     { return wrap(ErrCorrupt, format, args) }
func unsupported(format string, args ...any) error { return wrap(ErrUnsupported, format, args) }

func wrap(kind error, format string, args []any) error {
	return fmt.Errorf("%w: %s", kind, fmt.Sprintf(format, args...))
}

// Format is a kind of image file.
type Format string

// The formats.
const (
	Qcow2 Format = "qcow2"
	VMDK  Format = "vmdk" // a sparse extent with its descriptor inside, or what Pack makes
	VHD   Format = "vhd"
	VHDX  Format = "vhdx"
	VDI   Format = "vdi"
	Raw   Format = "raw" // only OpenChain accepts it
)

var readers = map[Format]func(File) (*Image, error){Qcow2: openQcow2, VMDK: openVMDK, VHD: openVHD, VHDX: openVHDX, VDI: openVDI}

const (
	// HeapBytes is the most memory that Open and a Reader keep: a cluster of 2 MiB, pieces of
	// tables, and either zstd's window or the batches of readAhead.
	HeapBytes = 10 << 20

	sector = 512
	// maxSize is far beyond any volume, and keeps sums of offsets from overflowing.
	maxSize = 1 << 56
)

// Image is a disk in an image file.
type Image struct {
	Size uint64 // of the disk, in bytes
	// Sector is the logical sector size that the image records; 0 if the format has none.
	Sector uint32
	// Data is how many bytes of the disk the image has.
	Data uint64

	stored uint64 // bytes of its files
	id     string // a child image names its parent by this ID; "" if the format has none
	parent *parent
	flat   bool // the image has no allocation tables
	// walk reports the data of the disk in ascending order.
	walk func(*walker) error
}

// Open reads the headers of an image, and checks that its tables name only what the file has.
// Compressed data is checked when it is read.
func Open(f File, format Format) (*Image, error) {
	open := readers[format]
	if open == nil {
		return nil, unsupported("unknown format %q", format)
	}
	m, err := open(f)
	if err != nil {
		return nil, err
	}
	if m.parent != nil {
		return nil, m.parent.refusal
	}
	if err := m.check(f.size); err != nil {
		return nil, err
	}
	return m, nil
}

// check validates the size and the tables of an image, and counts its data. stored is the total size of its files.
func (m *Image) check(stored uint64) error {
	if m.Size == 0 || m.Size > maxSize {
		return corrupt("a disk of %d bytes", m.Size)
	}
	m.stored = stored
	return m.extents(func(e extent) error {
		m.Data += e.length
		return nil
	})
}

// extent is a range of the disk that has data.
type extent struct {
	at, length uint64
	// open gives at least length bytes. They are valid until the next extent is opened.
	open     func() (io.Reader, error)
	deflated *deflated // nil for other data
	stored   File      // where the data lies, if it is not compressed
	part     uint64    // identifies the file that the extent lies in
}

func (m *Image) extents(emit func(extent) error) error {
	return m.walk(&walker{emit: emit, size: m.Size, room: m.stored})
}

// walker is one pass over the tables of an image.
type walker struct {
	emit func(extent) error
	// zero, if not nil, is called for each range that reads as zeroes even if the parent has data there.
	zero func(at, length uint64) error
	// The part of the disk that the tables describe: all of it, or an extent of a VMDK.
	base, size uint64
	room       uint64       // bytes of the file that nothing has claimed yet
	grains     grainDecoder // shared by the extents of a VMDK
}

// claim returns a section of a file that must belong to one table or block alone.
func (w *walker) claim(f File, what string, at, n uint64) (File, error) {
	s, err := f.section(what, at, n)
	if err != nil {
		return s, err
	}
	return s, w.take(n)
}

// take claims bytes whose place was checked.
func (w *walker) take(n uint64) error {
	if n > w.room {
		return corrupt("its tables and blocks overlap, and take more bytes than the file has")
	}
	w.room -= n
	return nil
}

// table calls visit for each of the count entries of a table.
func (w *walker) table(f File, what string, at, count, entrySize uint64, visit func(i uint64, entry []byte) error) error {
	s, err := w.claim(f, what, at, count*entrySize)
	if err != nil {
		return err
	}
	r, buf := s.Reader(), make([]byte, min(s.size, 64<<10))
	for i := uint64(0); i < count; {
		piece := buf[:min(uint64(len(buf)), (count-i)*entrySize)]
		if _, err := io.ReadFull(r, piece); err != nil {
			return err
		}
		for ; len(piece) > 0; piece, i = piece[entrySize:], i+1 {
			if err := visit(i, piece[:entrySize]); err != nil {
				return err
			}
		}
	}
	return nil
}

// clamp cuts a range at the end of the disk.
func (w *walker) clamp(at, length uint64) uint64 { return min(length, w.size-min(at, w.size)) }

// block reports a range of the disk that the file has at offset.
func (w *walker) block(f File, what string, offset, at, length uint64) error {
	s, err := w.claim(f, what, offset, w.clamp(at, length))
	if err != nil {
		return err
	}
	return w.plain(at, s)
}

// plain reports that the disk has the content of s at an offset.
func (w *walker) plain(at uint64, s File) error {
	if s.size = w.clamp(at, s.size); s.size == 0 {
		return nil
	}
	return w.emit(storedExtent(w.base+at, s, w.base))
}

func storedExtent(at uint64, s File, part uint64) extent {
	return extent{at: at, length: s.size, open: func() (io.Reader, error) { return s.Reader(), nil }, stored: s, part: part}
}

// zeroes reports a range that hides the data of a parent.
func (w *walker) zeroes(at, length uint64) error {
	if length = w.clamp(at, length); length == 0 || w.zero == nil {
		return nil
	}
	return w.zero(w.base+at, length)
}

func (w *walker) data(at, length uint64, d *deflated, open func() (io.Reader, error)) error {
	if length = w.clamp(at, length); length == 0 {
		return nil
	}
	return w.emit(extent{at: w.base + at, length: length, open: open, deflated: d})
}

// runs calls visit for each run of the numbers below n that are set.
func runs(n uint64, set func(i uint64) bool, visit func(first, count uint64) error) error {
	for i := uint64(0); i < n; i++ {
		first := i
		for i < n && set(i) {
			i++
		}
		if i > first {
			if err := visit(first, i-first); err != nil {
				return err
			}
		}
	}
	return nil
}

// units is how many units n bytes take.
func units(n, unit uint64) uint64 { return n/unit + min(n%unit, 1) }

// validBlock reports whether n is a power of two between two bounds.
func validBlock(n, least, most uint64) bool { return n >= least && n <= most && n&(n-1) == 0 }

// errorTrap records a file's read error, so that it can be told from errors of the decompressor that reads the file.
type errorTrap struct {
	r   io.Reader
	err error
}

func (t *errorTrap) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	if err != nil && err != io.EOF {
		t.err = err
	}
	return n, err
}

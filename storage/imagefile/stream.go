package imagefile

import (
	"cmp"
	"fmt"
	"io"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/memory/budget"
	"ringo/storage/diskimage"
	"ringo/storage/sparse"
)

// Stream is the file of an upload, which can be read only once. It yields the file's content,
// decompressed, and skips zeroes if its source does.
type Stream struct {
	// Format is set if the content is an image that has to be converted. Otherwise the content is the raw disk.
	Format diskimage.Format
	// Size is the length of the content; 0 if that is known only at its end.
	Size uint64

	r          io.Reader
	head, tail []byte
	length     uint64 // of what was yielded
	sector     uint32
	bootFile   bool

	heap    *budget.Account
	charged uint64
}

// NewStream judges the beginning of a file for a volume with this sector size. A compressed kernel
// or initial RAM disk stays as it is. The memory of a decompressor is charged until Close. length is 0 if it is unknown.
func NewStream(r io.Reader, length uint64, sector uint32, heap *budget.Account) (*Stream, error) {
	s := &Stream{Size: length, r: r, sector: sector, heap: heap}
	if err := s.begin(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Stream) begin() (err error) {
	if s.head, s.r, err = peek(s.r, s.atMost(headSize)); err != nil {
		return err
	}
	if f := recognise(s.head); f != nil && f.codec != nil {
		if s.head, s.r, err = peek(s.r, s.atMost(compressedHead)); err != nil {
			return err
		}
		if s.bootFile = f.holdsBootFile(s.head); s.bootFile {
			return nil
		}
		if err := s.decompress(f.codec); err != nil {
			return err
		}
	}
	if s.Format, err = imageFormat(s.head); err != nil || s.Format != "" || s.Size == 0 {
		return err
	}
	return s.checkDisk(s.Size)
}

// atMost limits a number of bytes to the file's length, if that is known.
func (s *Stream) atMost(n uint64) uint64 { return min(cmp.Or(s.Size, n), n) }

// decompress goes on with the content of the file.
func (s *Stream) decompress(c *codec) error {
	window, err := c.windowFor(s.head)
	if err != nil {
		return err
	}
	if !s.heap.TakeBlock(window + codecBytes) {
		return fmt.Errorf("%w: %s needs %d MiB for this file; unpack it before the upload", budget.ErrExceeded, c.name, (window+codecBytes)>>20)
	}
	s.charged, s.Size = window+codecBytes, 0
	if s.head, s.r, err = peek(&decompressor{codec: c, window: window, file: source{r: s.r}}, headSize); err == nil && len(s.head) == 0 {
		return fmt.Errorf("%w: its %s stream is empty", diskimage.ErrIncomplete, c.name)
	}
	return err
}

// imageFormat gives the format of an uncompressed file that begins so; none for a raw disk.
func imageFormat(head []byte) (diskimage.Format, error) {
	switch f := recognise(head); {
	case f == nil && isQcow2(head):
		return diskimage.Qcow2, nil
	case f == nil:
		return "", nil
	case isDescriptor(head):
		err := fmt.Errorf("%w: it is the descriptor of a VMDK image without its extents", diskimage.ErrUnsupported)
		return "", errcode.WithRemedy(err, remedy.GiveVMDKWithExtents)
	case f.image == "":
		return "", f.refusal()
	default:
		return f.image, nil
	}
}

func (s *Stream) checkDisk(size uint64) error {
	return cmp.Or(checkLength(s.head, size), checkSector(s.head, size, s.sector))
}

// Read implements io.Reader.
func (s *Stream) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.length += uint64(n)
	s.keep(p[:n])
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (s *Stream) SkipZeroes(unit uint64) uint64 {
	n := sparse.SkipZeroes(s.r, unit)
	s.length += n
	s.keep(make([]byte, min(n, tailSize)))
	return n
}

// keep notes the next bytes of the content.
func (s *Stream) keep(p []byte) {
	s.tail = append(s.tail, p[max(0, len(p)-tailSize):]...)
	s.tail = s.tail[:copy(s.tail, s.tail[max(0, len(s.tail)-tailSize):])]
}

// End judges the content once all of it was read. It gives its length, without the footer of a
// fixed VHD.
func (s *Stream) End() (size uint64, err error) {
	size = s.length
	if s.Format != "" || s.bootFile {
		return size, nil
	}
	if isVHDFooter(s.tail) {
		if size, err = diskimage.FixedVHDSize(s.tail, s.length); err != nil {
			return 0, err
		}
	}
	return size, s.checkDisk(size)
}

// Close drops the decompressor. It may be called again.
func (s *Stream) Close() {
	s.heap.Give(s.charged)
	s.r, s.head, s.charged = nil, nil, 0
}

// peek returns the first n bytes of r, or all if it has fewer, and a reader that yields them again.
func peek(r io.Reader, n uint64) (head []byte, all io.Reader, err error) {
	head, err = io.ReadAll(io.LimitReader(r, int64(n)))
	return head, &rewound{head, r}, err
}

// rewound yields what was already read of a stream, and then the rest.
type rewound struct {
	head []byte
	rest io.Reader
}

func (r *rewound) Read(p []byte) (int, error) {
	if len(r.head) == 0 {
		return r.rest.Read(p)
	}
	n := copy(p, r.head)
	r.head = r.head[n:]
	return n, nil
}

// SkipZeroes implements sparse.Skipper.
func (r *rewound) SkipZeroes(unit uint64) uint64 {
	if len(r.head) > 0 {
		return 0
	}
	return sparse.SkipZeroes(r.rest, unit)
}

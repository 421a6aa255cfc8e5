package imagefile

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/therootcompany/xz"

	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

const (
	// leastWindow is granted to every xz and zstd file: a later frame may need more than the first.
	leastWindow = 8 << 20
	// codecBytes is the memory of a decompressor besides its window. bzip2 needs the most.
	codecBytes = 5 << 20
)

// codec is a decompressor for uploads.
type codec struct {
	name string
	// window is the history that a file with this beginning needs; nil if codecBytes covers it.
	window func(head []byte) uint64
	// open gives a reader that needs no Close, and refuses a larger window.
	open func(r *bufio.Reader, window uint64) (io.Reader, error)
}

var (
	gzipCodec  = codec{name: "gzip", open: openGzip}
	bzip2Codec = codec{name: "bzip2", open: openBzip2}
	// The reader of github.com/ulikunitz/xz allocates any dictionary that a block asks for, and
	// takes a file that is cut between two blocks for whole.
	xzCodec = codec{name: "xz", window: xzWindow, open: func(r *bufio.Reader, window uint64) (io.Reader, error) {
		return xz.NewReader(newXZSplitter(r), uint32(window))
	}}
	zstdCodec = codec{name: "zstd", window: zstdWindow, open: func(r *bufio.Reader, window uint64) (io.Reader, error) {
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	}}
)

// xzWindow is the dictionary size of the first block; 0 if its header is invalid.
func xzWindow(head []byte) uint64 {
	if len(head) < xzHeaderSize+2 {
		return 0
	}
	flags, rest := head[xzHeaderSize+1], head[xzHeaderSize+2:]
	number := func() uint64 {
		v, n := binary.Uvarint(rest)
		rest = rest[max(n, 0):]
		return v
	}
	for range flags>>6&1 + flags>>7 { // the compressed and the uncompressed size
		number()
	}
	for range flags&3 + 1 {
		id, size := number(), number()
		if size > uint64(len(rest)) {
			break
		}
		if id == xzLZMA2 && size == 1 && rest[0] <= 40 {
			return uint64(2|rest[0]&1) << (rest[0]/2 + 11)
		}
		rest = rest[size:]
	}
	return 0
}

// zstdWindow is the window of the first frame; 0 if its header is invalid.
func zstdWindow(head []byte) uint64 {
	var h zstd.Header
	if h.Decode(afterSkippable(head)) != nil {
		return 0
	}
	if h.SingleSegment {
		return h.FrameContentSize
	}
	return h.WindowSize
}

// windowFor gives the window that a file is granted.
func (c *codec) windowFor(head []byte) (uint64, error) {
	if c.window == nil {
		return 0, nil
	}
	n := max(c.window(head), leastWindow)
	if n > limits.DecompressionWindow {
		return 0, c.tooLarge(limits.DecompressionWindow)
	}
	return n, nil
}

func (c *codec) tooLarge(window uint64) error {
	return fmt.Errorf("%w: it is compressed by %s with a window of more than %d MiB; unpack it with: %[2]s -dc FILE >disk.img", diskimage.ErrUnsupported, c.name, window>>20)
}

// decompressor yields the content of a compressed file, and says what is wrong with the file.
type decompressor struct {
	codec   *codec
	window  uint64
	file    source
	content io.Reader // nil before the first Read
}

func (d *decompressor) Read(p []byte) (n int, err error) {
	if d.content == nil {
		content, err := d.codec.open(bufio.NewReaderSize(&d.file, 64<<10), d.window)
		if err != nil {
			return 0, d.explain(err)
		}
		d.content = content
	}
	if n, err = d.content.Read(p); err != nil && (err != io.EOF || d.file.err != io.EOF) {
		err = d.explain(err)
	}
	return n, err
}

func (d *decompressor) explain(err error) error {
	switch {
	case d.file.err != nil && d.file.err != io.EOF:
		return d.file.err
	case errors.Is(err, xz.ErrMemlimit), errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return d.codec.tooLarge(d.window)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, xz.ErrBuf):
		return fmt.Errorf("%w: the file ends within its %s stream", diskimage.ErrIncomplete, d.codec.name)
	}
	return fmt.Errorf("%w: its %s stream: %v", diskimage.ErrCorrupt, d.codec.name, err)
}

// source keeps the error with which a reader has ended.
type source struct {
	r   io.Reader
	err error
}

func (s *source) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(p)
	}
	return n, s.err
}

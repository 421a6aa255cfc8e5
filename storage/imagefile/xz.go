package imagefile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"io"

	"github.com/therootcompany/xz"
)

const (
	xzMagic      = "\xfd7zXZ\x00"
	xzHeaderSize = 12 // of a stream, and of its footer
	xzLZMA2      = 0x21
)

// xzSplitter rewrites an xz file so that each block is a stream of its own. The decoder keeps the
// filters of every block until its stream ends, so its memory would grow with the number of blocks.
//
// The decoder still checks each block. The splitter checks what the decoder no longer sees: the
// index and the footer of the original streams.
type xzSplitter struct {
	in   *bufio.Reader
	next func() error // parses the next piece of the file
	err  error
	// The output of the last piece: these bytes, and then so many of the input.
	out  bytes.Buffer
	pass int

	header  [xzHeaderSize]byte // of the current stream
	blocks  uint64
	records hash.Hash // of the index records of those blocks
	// The sizes of the current block so far, as the index counts them.
	unpadded, uncompressed uint64
}

func newXZSplitter(in *bufio.Reader) *xzSplitter {
	s := &xzSplitter{in: in, records: sha256.New()}
	s.next = s.streamHeader
	return s
}

func (s *xzSplitter) Read(p []byte) (n int, err error) {
	for s.err == nil && s.out.Len() == 0 && s.pass == 0 {
		s.err = s.next()
	}
	switch {
	case s.err != nil:
		return 0, s.err
	case s.out.Len() > 0:
		return s.out.Read(p)
	}
	n, err = s.in.Read(p[:min(len(p), s.pass)])
	s.pass, s.err = s.pass-n, unexpected(err)
	return n, s.err
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (s *xzSplitter) peek(n int) ([]byte, error) {
	b, err := s.in.Peek(n)
	return b, unexpected(err)
}

func (s *xzSplitter) streamHeader() error {
	n, err := io.ReadFull(s.in, s.header[:])
	switch magic := min(n, len(xzMagic)); {
	case string(s.header[:magic]) != xzMagic[:magic]:
		return xz.ErrFormat
	case err != nil:
		return unexpected(err)
	}
	s.records.Reset()
	s.out.Write(s.header[:])
	s.blocks, s.next = 0, s.blockHeader
	return nil
}

// blockHeader begins a block, or the index after the last one. A stream header was written before.
func (s *xzSplitter) blockHeader() error {
	b, err := s.peek(1)
	if err != nil {
		return err
	}
	if b[0] == 0 {
		return s.index()
	}
	s.pass = (int(b[0]) + 1) * 4
	s.unpadded, s.uncompressed, s.next = uint64(s.pass), 0, s.chunk
	return nil
}

// chunk passes a chunk of LZMA2, which is the last filter of every block.
func (s *xzSplitter) chunk() error {
	b, err := s.peek(6) // at least an index and a footer follow
	if err != nil {
		return err
	}
	control, size := b[0], int(binary.BigEndian.Uint16(b[1:]))+1
	switch {
	case control == 0:
		s.pass, size, s.next = 1, 0, s.blockCheck
	case control <= 2: // not compressed
		s.pass = 3 + size
	case control < 0x80:
		return xz.ErrData
	default:
		size += int(control&0x1f) << 16
		s.pass = 5 + int(binary.BigEndian.Uint16(b[3:])) + 1
		if control >= 0xc0 {
			s.pass++ // new properties
		}
	}
	s.unpadded += uint64(s.pass)
	s.uncompressed += uint64(size)
	return nil
}

// blockCheck passes the padding and the check of a block.
func (s *xzSplitter) blockCheck() error {
	size := 0
	if id := s.header[7] & 15; id != 0 {
		size = 4 << ((id - 1) / 3)
	}
	s.pass = int(-s.unpadded&3) + size
	s.unpadded += uint64(size)
	s.next = s.endBlock
	return nil
}

// endBlock ends the block's own stream, and begins another.
func (s *xzSplitter) endBlock() error {
	record := binary.AppendUvarint(binary.AppendUvarint(nil, s.unpadded), s.uncompressed)
	s.records.Write(record)
	s.endStream(append([]byte{0, 1}, record...))
	s.out.Write(s.header[:])
	s.blocks, s.next = s.blocks+1, s.blockHeader
	return nil
}

// endStream writes an index with its padding and checksum, and the footer.
func (s *xzSplitter) endStream(index []byte) {
	index = appendCRC(append(index, make([]byte, -len(index)&3)...))
	s.out.Write(index)
	s.out.Write(s.footer(uint64(len(index))))
}

func appendCRC(b []byte) []byte { return binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b)) }

// footer returns the footer of the current stream after an index of a size.
func (s *xzSplitter) footer(indexSize uint64) []byte {
	fields := append(binary.LittleEndian.AppendUint32(nil, uint32(indexSize/4-1)), s.header[6:8]...)
	return append(append(binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(fields)), fields...), "YZ"...)
}

// index compares the original index and footer with the blocks that were passed.
func (s *xzSplitter) index() error {
	sum, records := crc32.NewIEEE(), sha256.New()
	start := binary.AppendUvarint([]byte{0}, s.blocks)
	if err := s.expect(start); err != nil {
		return err
	}
	sum.Write(start)
	size := uint64(len(start))
	for range 2 * s.blocks {
		b, err := s.peek(binary.MaxVarintLen64) // the footer is longer
		if err != nil {
			return err
		}
		_, n := binary.Uvarint(b)
		if n <= 0 {
			return xz.ErrData
		}
		sum.Write(b[:n])
		records.Write(b[:n])
		size += uint64(n)
		_, _ = s.in.Discard(n) // they are buffered
	}
	if !bytes.Equal(records.Sum(nil), s.records.Sum(nil)) {
		return xz.ErrData
	}
	end := make([]byte, -size&3)
	sum.Write(end)
	end = binary.LittleEndian.AppendUint32(end, sum.Sum32())
	s.endStream([]byte{0, 0})
	s.next = s.padding
	return s.expect(append(end, s.footer(size+uint64(len(end)))...))
}

// expect consumes bytes that must come next.
func (s *xzSplitter) expect(want []byte) error {
	b, err := s.peek(len(want))
	if err != nil {
		return err
	}
	if !bytes.Equal(b, want) {
		return xz.ErrData
	}
	_, err = s.in.Discard(len(want))
	return err
}

// padding skips the zeroes after a stream, which come in fours. Only here may the file end.
func (s *xzSplitter) padding() error {
	b, err := s.in.Peek(1)
	if err != nil {
		return err
	}
	if b[0] != 0 {
		return s.streamHeader()
	}
	return s.expect([]byte{0, 0, 0, 0})
}

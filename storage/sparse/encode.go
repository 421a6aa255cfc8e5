package sparse

import (
	"bytes"
	"encoding/binary"
	"io"
)

const (
	headerSize = 12
	// readSize is how much an Encoder reads at once.
	readSize = 256 << 10
)

// WriteRecord writes one record, or nothing if it would be empty. data is shorter than 4 GiB.
func WriteRecord(w io.Writer, zeroes uint64, data []byte) error {
	if zeroes == 0 && len(data) == 0 {
		return nil
	}
	var header [headerSize]byte
	binary.BigEndian.PutUint64(header[:], zeroes)
	binary.BigEndian.PutUint32(header[8:], uint32(len(data)))
	_, err := w.Write(header[:])
	if err == nil && len(data) > 0 {
		_, err = w.Write(data)
	}
	return err
}

// Encoder yields a range of a file as a sparse stream. It does not read the holes of a Mapped,
// and leaves out blocks of zeroes in the rest.
type Encoder struct {
	file    io.ReaderAt
	at, end uint64
	dataEnd uint64 // of the range that NextData gave last
	budget  uint64 // bytes that may still be read
	buf     []byte
	out     bytes.Buffer
	err     error
}

// NewEncoder encodes the bytes [from, to) of a file. The stream ends earlier once limit bytes
// were read; holes do not count. A file that ends before to gives io.ErrUnexpectedEOF.
func NewEncoder(file io.ReaderAt, from, to, limit uint64) *Encoder {
	return &Encoder{file: file, at: from, end: to, budget: limit, buf: make([]byte, min(readSize, to-from))}
}

// Read implements io.Reader. Each read of the file yields a record, so that a long run of zeroes
// does not look like a stalled connection.
func (e *Encoder) Read(p []byte) (int, error) {
	for e.out.Len() == 0 {
		if e.err != nil {
			return 0, e.err
		}
		e.err = e.encode()
	}
	return e.out.Read(p)
}

// encode puts the next hole or the next piece into out, which takes any write.
func (e *Encoder) encode() error {
	if e.at == e.end || e.budget == 0 {
		return io.EOF
	}
	if e.at >= e.dataEnd {
		if hole := e.findData(); hole > 0 {
			e.at += hole
			return WriteRecord(&e.out, hole, nil)
		}
	}
	want := min(uint64(len(e.buf)), e.dataEnd-e.at, e.budget)
	n, err := e.file.ReadAt(e.buf[:want], int64(e.at))
	e.budget -= uint64(n)
	for p := e.buf[:n]; len(p) > 0; {
		zeroes, data := NextRun(p, e.at)
		_ = WriteRecord(&e.out, uint64(zeroes), data)
		p, e.at = p[zeroes+len(data):], e.at+uint64(zeroes+len(data))
	}
	switch {
	case uint64(n) == want:
		return nil
	case err == nil, err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return err
}

// findData sets dataEnd, and returns the length of the hole at the current position.
func (e *Encoder) findData() (hole uint64) {
	e.dataEnd = e.end
	m, ok := e.file.(Mapped)
	if !ok {
		return 0
	}
	start, length := m.NextData(e.at)
	if length > 0 { // otherwise start is the end of the file, and a read behind it fails
		e.dataEnd = min(start+length, e.end)
	}
	return max(e.at, min(start, e.end)) - e.at
}

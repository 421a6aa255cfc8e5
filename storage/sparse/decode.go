package sparse

import (
	"encoding/binary"
	"fmt"
	"io"

	"ringo/api/errcode"
)

// ErrRecord says that a sparse stream has a record that is empty or too long.
var ErrRecord = errcode.Fallback(errcode.Invalid.New("invalid record in the sparse stream", ""))

// Decoder yields the bytes that a sparse stream stands for.
type Decoder struct {
	r            io.Reader
	room         uint64 // for further records
	zeroes, data uint64 // left of the current record
	err          error
}

// NewDecoder decodes a stream that stands for at most limit bytes. A stream that ends within a
// record gives io.ErrUnexpectedEOF; whether it has all records is for the caller to judge.
func NewDecoder(r io.Reader, limit uint64) *Decoder { return &Decoder{r: r, room: limit} }

// Read implements io.Reader.
func (d *Decoder) Read(p []byte) (int, error) {
	d.advance()
	if d.err != nil {
		return 0, d.err
	}
	if d.zeroes > 0 {
		n := min(uint64(len(p)), d.zeroes)
		clear(p[:n])
		d.zeroes -= n
		return int(n), nil
	}
	n, err := d.r.Read(p[:min(uint64(len(p)), d.data)])
	d.data -= uint64(n)
	d.err = err
	if err == io.EOF && d.data > 0 {
		d.err = io.ErrUnexpectedEOF
	}
	return n, d.err
}

// SkipZeroes implements Skipper.
func (d *Decoder) SkipZeroes(unit uint64) uint64 {
	d.advance()
	n := d.zeroes / unit * unit
	d.zeroes -= n
	return n
}

// advance reads the next header once the current record is used up.
func (d *Decoder) advance() {
	if d.err != nil || d.zeroes > 0 || d.data > 0 {
		return
	}
	var header [headerSize]byte
	if _, d.err = io.ReadFull(d.r, header[:]); d.err != nil {
		return
	}
	zeroes, data := binary.BigEndian.Uint64(header[:]), uint64(binary.BigEndian.Uint32(header[8:]))
	switch {
	case zeroes == 0 && data == 0:
		d.err = fmt.Errorf("%w: it has neither zeroes nor data", ErrRecord)
	case zeroes > d.room || data > d.room-zeroes:
		d.err = fmt.Errorf("%w: it has %d zeroes and %d bytes of data, and %d bytes are missing", ErrRecord, zeroes, data, d.room)
	default:
		d.zeroes, d.data, d.room = zeroes, data, d.room-zeroes-data
	}
}

// Copy passes what r yields to write, until io.EOF. It passes the zeroes that SkipZeroes knows
// of as their number.
func Copy(r io.Reader, buf []byte, write func(zeroes uint64, data []byte) error) error {
	for {
		zeroes, n, err := SkipZeroes(r, 1), 0, error(nil)
		if zeroes == 0 {
			n, err = r.Read(buf)
		}
		if zeroes > 0 || n > 0 {
			if err := write(zeroes, buf[:n]); err != nil {
				return err
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

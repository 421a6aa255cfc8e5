package pdu

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"ringo/internal/crc32c"
	"ringo/internal/inplace"
)

// Reader reads PDUs from a connection, and may read ahead.
type Reader struct {
	From    io.Reader
	Digests Digests
	Max     int // longest data segment that is taken
	in      *inplace.Reader
	buf     []byte
	tail    [4]byte
}

// Read takes the next PDU. The data is valid until the next call.
func (r *Reader) Read(h *Header) (data []byte, err error) {
	if err := r.Header(h); err != nil {
		return nil, err
	}
	return r.Data(h)
}

func (r *Reader) source() *inplace.Reader {
	if r.in == nil {
		r.in = inplace.NewReader(r.From, 64<<10)
	}
	return r.in
}

// OnIdle has f called whenever the reader may have to wait for bytes.
func (r *Reader) OnIdle(f func()) { r.source().Idle = f }

// Header takes the headers of the next PDU. Data or Stream must follow.
func (r *Reader) Header(h *Header) error {
	if err := r.source().Fill(h[:]); err != nil {
		return err
	}
	sum, err := r.pass(int(h[4])*4, r.Digests.Header, update(r.Digests.Header, 0, h[:]), nil)
	if err == nil && r.Digests.Header {
		err = r.check(sum)
	}
	if err != nil {
		return fmt.Errorf("header: %w", err)
	}
	if n := h.Length(); n > r.Max {
		return fmt.Errorf("a PDU of kind %#x has %d bytes of data, where %d are agreed on", uint8(h.Op()), n, r.Max)
	}
	return nil
}

// Data takes the data segment into the reader's own memory, which grows as it arrives.
func (r *Reader) Data(h *Header) ([]byte, error) {
	r.buf = r.buf[:0]
	if err := r.Stream(h, func(p []byte) { r.buf = append(r.buf, p...) }); err != nil || len(r.buf) == 0 {
		return nil, err
	}
	return r.buf, nil
}

// Stream gives the data segment in parts as it arrives. Only the result reports whether they were right.
func (r *Reader) Stream(h *Header, to func(part []byte)) error {
	n := h.Length()
	if n == 0 {
		return nil
	}
	sum, err := r.pass(n, r.Digests.Data, 0, to)
	if err == nil {
		sum, err = r.pass(padded(n)-n, r.Digests.Data, sum, nil)
	}
	if err == nil && r.Digests.Data {
		err = r.check(sum)
	}
	if err != nil {
		return fmt.Errorf("data: %w", err)
	}
	return nil
}

// pass reads n bytes, and continues their digest. to may be nil.
func (r *Reader) pass(n int, digest bool, sum uint32, to func([]byte)) (uint32, error) {
	for n > 0 {
		p, err := r.in.Take(n)
		if err != nil {
			return 0, noEnd(err)
		}
		sum, n = update(digest, sum, p), n-len(p)
		if to != nil {
			to(p)
		}
	}
	return sum, nil
}

func update(digest bool, sum uint32, p []byte) uint32 {
	if digest {
		return crc32c.Update(sum, p)
	}
	return 0
}

func (r *Reader) check(want uint32) error {
	if err := r.in.Fill(r.tail[:]); err != nil {
		return noEnd(err)
	}
	if binary.LittleEndian.Uint32(r.tail[:]) != want {
		return ErrDigest
	}
	return nil
}

// noEnd turns EOF inside a PDU into io.ErrUnexpectedEOF.
func noEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

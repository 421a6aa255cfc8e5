package inplace

import "io"

// A Lender gives the next bytes of a stream, at least one. They last until the next call.
type Lender interface {
	Borrow() ([]byte, error)
}

// Reader is a buffered reader.
type Reader struct {
	// Idle is called when the buffer is empty, before the reader may wait. It may be nil.
	Idle func()

	from Lender
	rest []byte
}

// NewReader has a buffer of that size, unless r is a Lender.
func NewReader(r io.Reader, size int) *Reader {
	if l, ok := r.(Lender); ok {
		return &Reader{from: l}
	}
	return &Reader{from: &buffered{r, make([]byte, size)}}
}

// Take returns the next bytes, at least one and at most n. They last until the next call.
func (r *Reader) Take(n int) (p []byte, err error) {
	if len(r.rest) == 0 {
		if r.Idle != nil {
			r.Idle()
		}
		if r.rest, err = r.from.Borrow(); err != nil {
			return nil, err
		}
	}
	n = min(n, len(r.rest))
	p, r.rest = r.rest[:n], r.rest[n:]
	return p, nil
}

// Fill reads until p is full.
func (r *Reader) Fill(p []byte) error {
	for want := len(p); len(p) > 0; {
		part, err := r.Take(len(p))
		if err == io.EOF && len(p) < want {
			return io.ErrUnexpectedEOF
		} else if err != nil {
			return err
		}
		p = p[copy(p, part):]
	}
	return nil
}

type buffered struct {
	io.Reader
	buffer []byte
}

// Borrow implements Lender.
func (b *buffered) Borrow() ([]byte, error) {
	n, err := io.ReadAtLeast(b.Reader, b.buffer, 1)
	return b.buffer[:n], err
}

package diskimage

import (
	"errors"
	"io"
	"iter"

	"ringo/storage/sparse"
)

// Reader yields the bytes of the disk. It is a sparse.Skipper.
type Reader struct {
	size, at uint64
	ahead    readAhead
	stop     func()

	// The extent at or behind the position; an empty one at the end of the disk after the last.
	current extent
	data    io.Reader // nil until it is opened
	err     error
}

var errStopped = errors.New("the reader is closed")

// Reader starts to read the disk. It must be closed.
func (m *Image) Reader() *Reader {
	r := &Reader{size: m.Size}
	r.ahead.walk, r.stop = iter.Pull2(func(yield func(extent, error) bool) {
		err := m.extents(func(e extent) error {
			if !yield(e, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(extent{}, err)
		}
	})
	return r
}

// Close ends the pass over the tables.
func (r *Reader) Close() {
	r.stop()
	r.ahead.wait()
}

// advance finds the next extent when the current one is used up, and opens it when it is reached.
func (r *Reader) advance() {
	if r.err == nil && r.at == r.current.at+r.current.length {
		var more bool
		if r.current, r.err, more = r.ahead.next(); !more {
			r.current = extent{at: r.size}
		}
		r.data = nil
	}
	switch {
	case r.err != nil:
	case r.at == r.size:
		r.err = io.EOF
	case r.at >= r.current.at && r.data == nil:
		r.data, r.err = r.current.open()
	}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (n int, err error) {
	r.advance()
	if r.err != nil {
		return 0, r.err
	}
	if r.at < r.current.at {
		n = int(min(uint64(len(p)), r.current.at-r.at))
		clear(p[:n])
	} else {
		n, r.err = io.ReadFull(r.data, p[:min(uint64(len(p)), r.current.at+r.current.length-r.at)])
		if r.err == io.EOF {
			r.err = io.ErrUnexpectedEOF
		}
	}
	r.at += uint64(n)
	return n, r.err
}

// SkipZeroes implements sparse.Skipper.
func (r *Reader) SkipZeroes(unit uint64) (n uint64) {
	r.advance()
	switch {
	case r.err != nil:
	case r.at < r.current.at:
		n = (r.current.at - r.at) / unit * unit
	default:
		n = sparse.SkipZeroes(r.data, unit)
	}
	r.at += n
	return n
}

package inplace

import (
	"io"

	"ringo/internal/cork"
)

// A Filler lets its user produce the next n bytes of a stream in its own buffer. It calls fill for each part of them,
// in order. fill must fill its part, and must not wait.
type Filler interface {
	cork.Conn
	Fill(n int, fill func(room []byte)) error
}

// directBytes is the length from which data is worth the calls of a Filler.
const directBytes = 16 << 10

// Writer is a buffered writer. After a write has failed it drops everything.
type Writer struct {
	to     io.Writer
	filler Filler // nil unless to is one
	buffer []byte
	corked bool
	err    error
}

// NewWriter has a buffer of that size.
func NewWriter(w io.Writer, size int) *Writer {
	filler, _ := w.(Filler)
	return &Writer{to: w, filler: filler, buffer: make([]byte, 0, size)}
}

// Err returns the error of the first write that failed.
func (w *Writer) Err() error { return w.err }

// Pending reports whether something waits for Flush.
func (w *Writer) Pending() bool { return len(w.buffer) > 0 || w.corked }

// Next adds n bytes to the stream, which the caller must fill before its next call. They must fit into the buffer.
func (w *Writer) Next(n int) []byte {
	if cap(w.buffer)-len(w.buffer) < n {
		w.drain()
	}
	at := len(w.buffer)
	w.buffer = w.buffer[:at+n]
	return w.buffer[at:]
}

// Fill adds n bytes to the stream, as a Filler does. If the stream fails, fill may get fewer.
func (w *Writer) Fill(n int, fill func(room []byte)) {
	if w.filler != nil && n >= directBytes {
		w.fillDirectly(n, fill)
		return
	}
	for n > 0 && w.err == nil {
		if len(w.buffer) == cap(w.buffer) {
			w.drain()
		}
		room := w.Next(min(n, cap(w.buffer)-len(w.buffer)))
		fill(room)
		n -= len(room)
	}
}

// fillDirectly corks the stream, so that the buffered bytes before and after the data leave in the data's frames.
func (w *Writer) fillDirectly(n int, fill func(room []byte)) {
	if !w.corked {
		w.corked = true
		w.filler.Cork(true)
	}
	w.drain()
	if w.err == nil {
		w.err = w.filler.Fill(n, fill)
	}
}

// Flush sends all that was added.
func (w *Writer) Flush() {
	w.drain()
	if w.corked {
		w.corked = false
		w.filler.Cork(false)
	}
}

// drain empties the buffer.
func (w *Writer) drain() {
	if w.err == nil && len(w.buffer) > 0 {
		_, w.err = w.to.Write(w.buffer)
	}
	w.buffer = w.buffer[:0]
}

package console

import (
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"strings"

	"ringo/frontend/tty"
	"ringo/internal/panics"
	"ringo/node/log"
)

// pieceSize is the size of one write to the terminal: 22 ms at 115,200 bit/s. That bounds the delay
// of a key's echo.
const pieceSize = 256

// screen writes to the terminal on its own goroutine, so that callers never block on a slow serial
// line. It keeps the first error.
type screen struct {
	waiting []byte      // not handed over yet
	pieces  chan []byte // to the writer
	written chan error  // from the writer, one for each piece
	writing bool
	err     error
}

// newScreen starts a writer, which ends after close.
func newScreen(w io.Writer) screen {
	s := screen{pieces: make(chan []byte, 1), written: make(chan error, 1)}
	panics.Go(func() {
		for p := range s.pieces {
			s.written <- write(w, p)
		}
	})
	return s
}

// write is one Write. A panic in it is an error of this terminal alone.
func write(w io.Writer, p []byte) (err error) {
	defer func() {
		if v := recover(); v != nil {
			panics.Report(v)
			err = fmt.Errorf("writing failed inside Ringo: %v\n%s", v, debug.Stack())
		}
	}()
	_, err = w.Write(p)
	return err
}

// raw shows bytes as they are.
func (s *screen) raw(t string) { s.waiting = append(s.waiting, t...) }

// text shows untrusted text with its control characters disabled. The terminal is raw, so a line
// feed needs a carriage return.
func (s *screen) text(t string) {
	s.raw(strings.ReplaceAll(log.Printable(t), "\n", "\r\n"))
}

// busy reports whether output is pending.
func (s *screen) busy() bool { return s.writing || len(s.waiting) > 0 }

// flush hands over the next piece if the writer is free.
func (s *screen) flush() {
	if s.writing || len(s.waiting) == 0 {
		return
	}
	n := min(len(s.waiting), pieceSize)
	s.pieces <- append([]byte(nil), s.waiting[:n]...)
	s.waiting = s.waiting[n:]
	s.writing = true
	if len(s.waiting) == 0 {
		s.waiting = nil
	}
}

// done records the result of a write.
func (s *screen) done(err error) {
	s.writing = false
	s.err = cmp.Or(s.err, err)
}

// cut drops what was not handed over, perhaps in the middle of a control
// function.
func (s *screen) cut() {
	if len(s.waiting) > 0 {
		s.waiting = []byte(tty.Abort)
	}
}

// close ends the writer after its current write.
func (s *screen) close() { close(s.pieces) }

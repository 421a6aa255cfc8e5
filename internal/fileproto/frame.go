package fileproto

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// A frame is one byte for its kind, the length of its payload in 4 big-endian bytes, and that payload.
const (
	frameRequest = 'Q' // a Request, as JSON
	frameListing = 'L' // a Listing, as JSON
	frameError   = '!' // an Error, as JSON; it ends the answer
	frameEntry   = 'E' // an Entry with its depth, as JSON
	frameData    = 'D' // the next bytes of the current file
	frameHole    = 'H' // how many zeroes come next in the current file, in 8 big-endian bytes
	frameBroken  = 'X' // why the rest of the current file cannot be read, as a JSON string
	frameIOError = 'I' // the same for a Failure with IOError
	frameEnd     = '.' // the stream is complete

	headerSize = 5
	// MaxData is the largest payload of a frame, except for a listing.
	MaxData = 256 << 10
	// maxListing is the largest payload of a listing. Servers end a page when it has half as much.
	maxListing = 2 << 20
)

// ErrInvalid is part of the error for anything that breaks the protocol.
var ErrInvalid = errors.New("invalid data")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

func writeFrame(w io.Writer, kind byte, payload []byte) error {
	header := binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(payload)))
	if _, err := w.Write(header); err != nil || len(payload) == 0 {
		return err
	}
	_, err := w.Write(payload)
	return err
}

func writeJSON(w io.Writer, kind byte, v any) error {
	payload, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeFrame(w, kind, payload)
}

// frameReader reads frames into one buffer.
type frameReader struct {
	from   io.Reader
	limit  uint32
	header [headerSize]byte
	buffer []byte
}

// next returns a frame, whose payload is valid until the next call. It returns the peer's Error as an error. The end of
// the input is never io.EOF, since each answer says where it ends.
func (r *frameReader) next() (kind byte, payload []byte, err error) {
	if err := r.fill(r.header[:]); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(r.header[1:])
	if size > r.limit {
		return 0, nil, invalid("a frame has %d bytes", size)
	}
	if int(size) > cap(r.buffer) {
		r.buffer = make([]byte, min(2*size, r.limit))
	}
	kind, payload = r.header[0], r.buffer[:size]
	if err := r.fill(payload); err != nil {
		return 0, nil, err
	}
	if kind == frameError {
		return 0, nil, decodeError(payload)
	}
	return kind, payload, nil
}

func (r *frameReader) fill(p []byte) error {
	_, err := io.ReadFull(r.from, p)
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// nextJSON decodes the next frame, which must be of the given kind.
func (r *frameReader) nextJSON(want byte, v any) error {
	kind, payload, err := r.next()
	if err != nil {
		return err
	}
	if kind != want {
		return invalid("found a frame %q, expected %q", kind, want)
	}
	return decode(payload, v)
}

// decode does not pass JSON's error on, because that may quote the payload at any length.
func decode(payload []byte, v any) error {
	if json.Unmarshal(payload, v) != nil {
		return invalid("a frame is not the JSON of its kind")
	}
	return nil
}

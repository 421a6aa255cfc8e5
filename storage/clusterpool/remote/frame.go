package remote

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringo/storage/block"
)

const (
	headerSize = 24
	// maxPart is the most data in one frame. A ping waits for at most one.
	maxPart = 256 << 10
	// maxWindow and maxParts bound what a server holds for one connection.
	maxWindow = 4 << 20
	maxParts  = 256
	// maxGreeting bounds the JSON with which each side begins.
	maxGreeting = 4096
	// maxReply bounds the JSON that answers a question.
	maxReply = 4 << 20
)

// ping is the operation of a frame that only asks for an answer, which has the size of the disk.
const ping block.Op = 0xff

var errProtocol = errors.New("the peer does not follow the protocol of redirected I/O")

// frame is a request or its answer. The data of a write, or of a successful read, follows it.
type frame struct {
	op             block.Op
	fua, unmap     bool
	status         uint8 // index into statuses
	tag            uint32
	offset, length uint64
}

// statuses are the results that an answer can have. Any other error ends the connection.
var statuses = []error{nil, block.ErrRange, block.ErrReadOnly, block.ErrUnsupported, block.ErrNoSpace, block.ErrMedium}

func statusOf(err error) (uint8, bool) {
	if err == nil {
		return 0, true
	}
	i := slices.IndexFunc(statuses, func(known error) bool { return errors.Is(err, known) })
	return uint8(i), i >= 0
}

func (f *frame) write(w *bufio.Writer) error {
	b := append(w.AvailableBuffer(), byte(f.op), flag(f.fua), flag(f.unmap), f.status)
	b = binary.LittleEndian.AppendUint32(b, f.tag)
	b = binary.LittleEndian.AppendUint64(b, f.offset)
	_, err := w.Write(binary.LittleEndian.AppendUint64(b, f.length))
	return err
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}

func readFrame(r *reader) (frame, error) {
	b := r.header[:]
	if err := r.fill(b); err != nil {
		return frame{}, err
	}
	f := frame{
		op: block.Op(b[0]), fua: b[1] != 0, unmap: b[2] != 0, status: b[3], tag: binary.LittleEndian.Uint32(b[4:]),
		offset: binary.LittleEndian.Uint64(b[8:]), length: binary.LittleEndian.Uint64(b[16:]),
	}
	if int(f.status) >= len(statuses) || f.op > block.WriteZeroes && f.op != ping || f.dataBytes() > maxPart {
		return f, errProtocol
	}
	return f, nil
}

// dataBytes is how much data a request moves.
func (f *frame) dataBytes() uint64 {
	if f.op <= block.Write {
		return f.length
	}
	return 0
}

// Hello names the route for which a client connects.
type Hello struct {
	LUN    uint64 `json:"lun"`
	Number uint32 `json:"number"`
	// Question is set instead of the LUN and the route; see Ask.
	Question json.RawMessage `json:"question,omitempty"`
}

// welcome answers Hello.
type welcome struct {
	Refused string `json:"refused,omitempty"`
	Size    uint64 `json:"size"`
	Sector  uint32 `json:"sector"`
	Discard bool   `json:"discard,omitempty"`
	// Cache says whether the LUN has a volatile cache. A server that sends it ends the connection if that cache may have
	// lost a write. Releases up to 0.4 do neither.
	Cache *bool `json:"cache,omitempty"`
}

func writeGreeting(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err == nil {
		_, err = w.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...))
	}
	return err
}

func readGreeting(r io.Reader, v any) error { return readJSON(r, v, maxGreeting) }

func readJSON(r io.Reader, v any, maxLength uint32) error {
	var length uint32
	if err := binary.Read(r, binary.LittleEndian, &length); err != nil {
		return err
	}
	if length > maxLength {
		return errProtocol
	}
	text := make([]byte, length)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	if err := json.Unmarshal(text, v); err != nil {
		return fmt.Errorf("%w: %w", errProtocol, err)
	}
	return nil
}

package migrate

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// kind is the first byte of a message. Its length follows in 4 bytes, little-endian,
// and then what the kind says.
type kind byte

const (
	kindHello  kind = 'h' // Hello as JSON
	kindAnswer kind = 'a' // answer as JSON, to hello and go
	kindMemory kind = 'm' // address 8, content
	kindZero   kind = 'z' // address 8, length 8
	kindDisk   kind = 'd' // number 4, offset 8, content
	kindBlank  kind = 'b' // number 4, offset 8, length 8
	kindPacked kind = 'p' // kind 1, which is one of memory or disk, and that with its content in S2's block format
	kindRound  kind = 'r' // the end of a round; the target sends it back
	kindState  kind = 's' // the VM's state; the target sends an answer
	kindGo     kind = 'g' // 1: the VM shall run, 0: it was paused
	kindHold   kind = 'c' // the same, but the cluster says where the VM goes on; the target sends an answer
	kindAsk    kind = 'q' // question as JSON; the target sends an answer
	kindForget kind = 'f' // question as JSON: nobody asks any more; the target sends an answer
)

const (
	maxPiece   = 2 << 20         // of content
	maxMessage = maxPiece + 4096 // a piece and what is said of it
	lineBuffer = 64 << 10        // for what is small; pieces go past it
	maxState   = 64 << 20        // 64 vCPUs and all devices take some MiB
)

// ErrProtocol says that the other side does not speak as it should.
var ErrProtocol = errors.New("the other node sent what it should not")

// line is a connection with messages on it.
type line struct {
	r *bufio.Reader
	w *bufio.Writer

	sent, told uint64 // bytes of content, and those that progress knows of
	progress   func(sent uint64)
	pace       *pace // nil: as fast as it goes
	packer     packer
	flushed    time.Time // by ZeroDisk
}

// flushTime is how long zeroes of a disk may wait in the buffer.
const flushTime = time.Second

// progressStep is how many bytes are sent between two calls of progress.
const progressStep = 16 << 20

// content sends a piece with its place, compressed if that is faster, and not too early.
func (l *line) content(k kind, place, p []byte) error {
	if packed := l.packer.pack(p); packed != nil {
		if err := l.count(len(p), len(packed)); err != nil {
			return err
		}
		return l.send(kindPacked, []byte{byte(k)}, place, packed)
	}
	if err := l.count(len(p), len(p)); err != nil {
		return err
	}
	return l.send(k, place, p)
}

// count notes that n bytes are about to be sent, and waits if that is too early.
func (l *line) count(n, sent int) error {
	l.advance(uint64(n))
	if l.pace != nil {
		return l.pace.wait(sent)
	}
	return nil
}

// advance adds n bytes to the progress.
func (l *line) advance(n uint64) {
	l.sent += n
	if l.progress != nil && l.sent-l.told >= progressStep {
		l.told = l.sent
		l.progress(l.sent)
	}
}

func newLine(c io.ReadWriter) *line {
	return &line{r: bufio.NewReaderSize(c, lineBuffer), w: bufio.NewWriterSize(c, lineBuffer)}
}

// send writes a message of several parts. It may wait in a buffer until flush.
func (l *line) send(k kind, parts ...[]byte) error {
	var head [5]byte
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	head[0] = byte(k)
	binary.LittleEndian.PutUint32(head[1:], uint32(n))
	_, err := l.w.Write(head[:])
	for _, p := range parts {
		if err == nil {
			_, err = l.w.Write(p)
		}
	}
	return err
}

// sendNow is send for what the other side waits for.
func (l *line) sendNow(k kind, parts ...[]byte) error {
	if err := l.send(k, parts...); err != nil {
		return err
	}
	return l.w.Flush()
}

func (l *line) sendJSON(k kind, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return l.sendNow(k, text)
}

// receive reads a message into buf, if it has room, else into memory of its own.
func (l *line) receive(buf []byte) (kind, []byte, error) {
	var head [5]byte
	if _, err := io.ReadFull(l.r, head[:]); err != nil {
		return 0, nil, err
	}
	k, n := kind(head[0]), binary.LittleEndian.Uint32(head[1:])
	most := uint32(maxMessage)
	if k == kindState {
		most = maxState
	}
	if n > most {
		return 0, nil, fmt.Errorf("%w: a message %q of %d bytes", ErrProtocol, k, n)
	}
	if uint32(len(buf)) < n {
		buf = make([]byte, n)
	}
	_, err := io.ReadFull(l.r, buf[:n])
	return k, buf[:n], err
}

// expect reads a message of one kind as JSON.
func (l *line) expect(k kind, v any) error {
	got, p, err := l.receive(nil)
	switch {
	case err != nil:
		return err
	case got != k:
		return fmt.Errorf("%w: %q in the place of %q", ErrProtocol, got, k)
	}
	if err := json.Unmarshal(p, v); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}

// number writes an integer in n bytes.
func number(v uint64, n int) []byte {
	var p [8]byte
	binary.LittleEndian.PutUint64(p[:], v)
	return p[:n]
}

// take reads integers of the given lengths from the start of p, and gives the rest.
func take(p []byte, lengths ...int) ([]uint64, []byte, error) {
	var list []uint64
	for _, n := range lengths {
		if len(p) < n {
			return nil, nil, fmt.Errorf("%w: a message of %d bytes is too short", ErrProtocol, len(p))
		}
		var whole [8]byte
		copy(whole[:], p[:n])
		list, p = append(list, binary.LittleEndian.Uint64(whole[:])), p[n:]
	}
	return list, p, nil
}

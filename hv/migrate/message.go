package migrate

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"ringo/hv"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/oplock"
	"ringo/memory/budget"
)

// kind is the first byte of a message. The length follows in 4 bytes, little-endian, and then the
// body.
type kind byte

const (
	kindHello      kind = 'h' // Hello as JSON
	kindAnswer     kind = 'a' // answer as JSON, to hello and go
	kindMemory     kind = 'm' // address 8, content
	kindZeroMemory kind = 'z' // address 8, length 8
	kindDisk       kind = 'd' // number 4, offset 8, content
	kindZeroDisk   kind = 'b' // number 4, offset 8, length 8
	kindCompressed kind = 'p' // kind 1 (memory or disk), then that message with its content in S2's block format
	kindRound      kind = 'r' // the end of a round; the destination echoes it
	kindAddresses  kind = 'v' // see NetworkSource; before the state
	kindState      kind = 's' // the VM's state; answered
	kindGo         kind = 'g' // 1: the VM should run, 0: it was paused
	kindHold       kind = 'c' // the same, but the cluster log commits; answered
	kindAsk        kind = 'q' // question as JSON; answered
	kindForget     kind = 'f' // question as JSON: the source will not ask again; answered
	kindAlive      kind = 'l' // a heartbeat of a side that waits for memory, or of a connection without content

	kindConnections kind = 't' // see NetworkSource; before the state

	kindPart kind = 'k' // after disk messages of a Part; 1: it ends, 0: more follows; answered

	// Several connections.
	kindJoin    kind = 'j' // question as JSON: the connection is for content; answered
	kindBarrier kind = 'y' // their number 1: the content of a round ends on this one

	// Fault tolerance. After the answer the connection belongs to package ft.
	kindFollow kind = 'u' // the pre-copy has ended; answered
	kindRejoin kind = 'i' // question as JSON; answered

	// Post-copy.
	kindPostponed kind = 'o' // ranges (address 8, length 8) that are fetched after the switchover
	kindChannel   kind = 'n' // question as JSON: the connection is for fetching pages; answered
	kindFetch     kind = 'w' // ranges; answered by pages, or by a refusal
	kindPages     kind = 'x' // the content of those ranges
	kindFetched   kind = 'e' // the destination needs no more pages
)

const (
	maxChunk     = 2 << 20         // of content
	maxMessage   = maxChunk + 4096 // a chunk and its header
	streamBuffer = 64 << 10        // for small messages; chunks bypass it
	maxState     = 64 << 20        // 64 vCPUs and all devices take some MiB
)

// ErrProtocol says that the peer has violated the protocol.
var ErrProtocol = errors.New("the other node sent what it should not")

// stream frames messages on a connection.
type stream struct {
	conn    io.ReadWriter
	r       *bufio.Reader
	w       *bufio.Writer
	sending oplock.Mutex // held by sendNow, which a destination's heartbeats call from another goroutine

	*meter
	compressor compressor
	flushed    time.Time // by flushIfDue
	listener   *listener // reads r, or nil

	// Of a destination.
	heap       *budget.Account // is emptied when the connection ends
	takesState bool            // the VM's state may come next
}

// flushInterval is how long throttled content and zeroes of a disk may wait in the buffer.
const flushInterval = time.Second

// progressStep is how many bytes are sent between two calls of progress.
const progressStep = 16 << 20

// sendContent sends a chunk with its address, compressed if that is faster, within the bandwidth
// limit.
func (l *stream) sendContent(k kind, place, p []byte) error {
	l.advance(uint64(len(p)))
	if packed := l.compressor.compress(p); packed != nil {
		k, place, p = kindCompressed, append([]byte{byte(k)}, place...), packed
	}
	if l.throttle.limit() == 0 {
		return l.send(k, place, p)
	}
	if err := l.begin(k, len(place)+len(p), place); err != nil {
		return err
	}
	for len(p) > 0 {
		n, err := l.throttle.admit(len(p))
		if err != nil {
			return err
		}
		if _, err := l.w.Write(p[:n]); err != nil {
			return err
		}
		p = p[n:]
		if err := l.flushIfDue(); err != nil {
			return err
		}
	}
	return nil
}

// flushIfDue flushes at most once in flushInterval.
func (l *stream) flushIfDue() error {
	if time.Since(l.flushed) < flushInterval {
		return nil
	}
	l.flushed = time.Now()
	return l.w.Flush()
}

// meter has the progress and the limit of all connections of a migration.
type meter struct {
	throttle *throttle // nil: no limit; replaced only between rounds

	mu             sync.Mutex // guards the counts
	sent, reported uint64     // bytes of content: sent, and passed to progress
	progress       func(sent uint64)
}

// advance adds n bytes to the progress.
func (m *meter) advance(n uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sent += n
	if m.progress != nil && m.sent-m.reported >= progressStep {
		m.reported = m.sent
		m.progress(m.sent)
	}
}

func newStream(c io.ReadWriter) *stream {
	return &stream{conn: c, r: bufio.NewReaderSize(c, streamBuffer), w: bufio.NewWriterSize(c, streamBuffer), meter: new(meter)}
}

// send writes a message of several parts. It may wait in a buffer until flush.
func (l *stream) send(k kind, parts ...[]byte) error {
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	return l.begin(k, n, parts...)
}

// begin writes the header of a message of n bytes, and its first parts.
func (l *stream) begin(k kind, n int, parts ...[]byte) error {
	var head [5]byte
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

// sendNow sends a message and flushes it. It is for messages that the peer waits for.
func (l *stream) sendNow(k kind, parts ...[]byte) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	if err := l.send(k, parts...); err != nil {
		return err
	}
	return l.w.Flush()
}

func (l *stream) sendJSON(k kind, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return l.sendNow(k, text)
}

// receive reads a message into buf, or into a new buffer if buf is too small.
func (l *stream) receive(buf []byte) (kind, []byte, error) {
	if l.listener != nil {
		return l.listener.next()
	}
	return l.read(buf)
}

func (l *stream) read(buf []byte) (kind, []byte, error) {
	var head [5]byte
	if _, err := io.ReadFull(l.r, head[:]); err != nil {
		return 0, nil, err
	}
	k, n := kind(head[0]), binary.LittleEndian.Uint32(head[1:])
	limit := uint32(maxMessage)
	if k == kindState && l.takesState {
		limit = maxState
	}
	if n > limit {
		return 0, nil, fmt.Errorf("%w: a message %q of %d bytes", ErrProtocol, k, n)
	}
	if n > maxMessage && !l.heap.TakeBlock(hv.StateCost(uint64(n))) {
		_, err := l.r.Discard(int(n)) // the source reads the refusal only then
		return k, nil, cmp.Or(err, noMemory("the VM's state"))
	}
	if uint32(len(buf)) < n {
		buf = make([]byte, n)
	}
	_, err := io.ReadFull(l.r, buf[:n])
	return k, buf[:n], err
}

// expect reads a message of one kind as JSON.
func (l *stream) expect(k kind, v any) error {
	got, p, err := l.receive(nil)
	switch {
	case err != nil:
		return err
	case got != k:
		return fmt.Errorf("%w: %q instead of %q", ErrProtocol, got, k)
	}
	if err := jsonscan.Unmarshal(p, limits.MigrationValues, v); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}

// encodeUint writes an integer in n bytes.
func encodeUint(v uint64, n int) []byte {
	var p [8]byte
	binary.LittleEndian.PutUint64(p[:], v)
	return p[:n]
}

// decodeUints reads integers of the given lengths from the start of p, and returns the rest.
func decodeUints(p []byte, lengths ...int) ([]uint64, []byte, error) {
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

package capture

import (
	"context"
	"encoding/binary"
	"io"
	"net/netip"
	"sync"
	"time"

	"ringo/internal/locked"
	"ringo/network/ether"
)

const (
	// MaxSnapLength is more than any frame has.
	MaxSnapLength = 256 << 10
	// bufferSize is the size of each of the two buffers: senders fill one while the other is written out.
	bufferSize = 1 << 20
	// Memory is what a capture takes.
	Memory = 2 * bufferSize

	fileHeaderSize, recordHeaderSize = 24, 16
	// MinBytes is the size of a file without packets.
	MinBytes = fileHeaderSize
)

// End is why a capture has ended.
type End string

// The reasons for the end of a capture.
const (
	EndCount     End = "count"
	EndSize      End = "size"
	EndTime      End = "time"
	EndUnplugged End = "unplugged"
)

// Config says what to record, and when to stop.
type Config struct {
	Filter Filter // nil passes every frame
	// Except is one end of a TCP connection that is left out. A capture that saw its own download would feed itself.
	Except     netip.AddrPort
	SnapLength int // so many bytes of each frame are kept

	Count    uint64 // 0 is no limit
	Bytes    uint64 // of the whole file
	Duration time.Duration
}

// Result sums up a capture.
type Result struct {
	Packets uint64
	Lost    uint64 // they matched, but the reader was too slow
	End     End
}

// Capture is a tap for a cable of the switch.
type Capture struct {
	config Config
	wake   chan struct{}

	mu      sync.Mutex
	pending []byte // whole records
	size    uint64 // of the file, with pending
	result  Result
	parser  parser
}

// New makes a capture. It records as soon as it is tapped in.
func New(c Config) *Capture {
	x := &Capture{config: c, wake: make(chan struct{}, 1), size: fileHeaderSize}
	x.pending = appendFileHeader(make([]byte, 0, bufferSize), c.SnapLength)
	x.signal()
	return x
}

func appendFileHeader(b []byte, snapLength int) []byte {
	const magicMicroseconds, version, linkTypeEthernet = 0xA1B2C3D4, 2 | 4<<16, 1
	return appendWords(b, magicMicroseconds, version, 0, 0, uint32(snapLength), linkTypeEthernet)
}

func appendWords(b []byte, words ...uint32) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint32(b, w)
	}
	return b
}

func (c *Capture) signal() {
	select {
	case c.wake <- struct{}{}:
	default: // one is enough
	}
}

// See records the frames that match.
func (c *Capture) See(batch []ether.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for i := 0; i < len(batch) && c.result.End == ""; i++ {
		h := c.parser.parse(batch[i].Pieces)
		if h.isOf(c.config.Except) || c.config.Filter != nil && !c.config.Filter(h) {
			continue
		}
		c.record(batch[i].Pieces, now)
		c.signal()
	}
}

func (c *Capture) record(pieces [][]byte, now time.Time) {
	length := 0
	for _, p := range pieces {
		length += len(p)
	}
	kept := min(length, c.config.SnapLength)
	switch size := recordHeaderSize + kept; {
	case c.size+uint64(size) > c.config.Bytes:
		c.result.End = EndSize
		return
	case len(c.pending)+size > bufferSize:
		c.result.Lost++
		return
	}
	c.size += uint64(recordHeaderSize + kept)
	c.pending = appendWords(c.pending, uint32(now.Unix()), uint32(now.Nanosecond()/1000), uint32(kept), uint32(length))
	for _, p := range pieces {
		p = p[:min(len(p), kept)]
		c.pending = append(c.pending, p...)
		kept -= len(p)
	}
	c.result.Packets++
	if c.result.Packets == c.config.Count {
		c.result.End = EndCount
	}
}

// Unplugged ends the capture.
func (c *Capture) Unplugged() { c.end(EndUnplugged) }

func (c *Capture) end(why End) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.result.End == "" {
		c.result.End = why
	}
	c.signal()
}

// Run writes the file until the capture or ctx ends. Each write has whole records. An empty write comes after each
// interval without one, so that a writer can keep its connection alive.
func (c *Capture) Run(ctx context.Context, w io.Writer, interval time.Duration) (Result, error) {
	limit := time.AfterFunc(c.config.Duration, func() { c.end(EndTime) })
	defer limit.Stop()
	taken := make([]byte, 0, bufferSize)
	var result Result
	for result.End == "" {
		select {
		case <-c.wake:
		case <-time.After(interval):
		case <-ctx.Done():
			return result, ctx.Err()
		}
		locked.Do(&c.mu, func() {
			taken, c.pending = c.pending, taken[:0]
			result = c.result
		})
		if _, err := w.Write(taken); err != nil {
			return result, err
		}
	}
	return result, nil
}

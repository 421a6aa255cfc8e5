package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// memory is a disk that records how it is used.
type memory struct {
	mu      sync.Mutex
	data    []byte
	stable  []byte // as of the last flush
	reads   int
	bad     uint64        // reads fail from this offset on, for 512 bytes; 0: none
	full    bool          // writes fail
	blocked chan struct{} // if not nil, reads and writes wait for it
}

var errBadSector = errors.New("bad sector")

func (m *memory) wait(ctx context.Context) error {
	if m.blocked != nil {
		select {
		case <-m.blocked:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, errBadSector }

func (m *memory) read(ctx context.Context, offset, length uint64) (io.ReadCloser, error) {
	if err := m.wait(ctx); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reads++
	if m.bad != 0 && offset < m.bad+512 && m.bad < offset+length {
		return io.NopCloser(io.MultiReader(bytes.NewReader(m.data[offset:max(offset, m.bad)]), failingReader{})), nil
	}
	return io.NopCloser(bytes.NewReader(bytes.Clone(m.data[offset:][:length]))), nil
}

func (m *memory) Write(ctx context.Context, offset uint64, data []byte) error {
	if err := m.wait(ctx); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.full {
		return ErrNoSpace
	}
	copy(m.data[offset:], data)
	return nil
}

func (m *memory) Zero(_ context.Context, offset, length uint64, _ bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.data[offset:][:length])
	return nil
}

func (m *memory) Flush(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stable = bytes.Clone(m.data)
	return nil
}

// stripes returns a set that has every other stripe of a width, from the first on. It answers in steps of 512 bytes.
func stripes(width uint64) Runs {
	return func(_ context.Context, at uint64) (bool, uint64, error) { return at/width%2 == 0, 512 - at%512, nil }
}

// bed is a server with a read-only and a writable export of one disk.
type bed struct {
	t      testing.TB
	disk   *memory
	server *Server
	life   context.Context // of the server

	mu              sync.Mutex
	failed, refused []error
}

func newBed(t testing.TB, size int) *bed {
	b := &bed{t: t, life: t.Context(), disk: &memory{data: make([]byte, size)}}
	for i := range b.disk.data {
		b.disk.data[i] = byte(i + i>>8 + i>>16)
	}
	record := func(to *[]error) func(error) {
		return func(err error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			*to = append(*to, err)
		}
	}
	contexts := []MetaContext{Allocation(stripes(4096)), DirtyBitmap("since", stripes(1024))}
	b.server = &Server{Failed: record(&b.failed), Refused: record(&b.refused), Exports: []*Export{
		{Name: "ro", Size: uint64(size), Read: b.disk.read, Contexts: contexts},
		{Name: "rw", Size: uint64(size), Read: b.disk.read, Contexts: contexts, Sector: 512, Writer: b.disk},
	}}
	return b
}

// client speaks the protocol field by field, so that a test can also get it wrong.
type client struct {
	t testing.TB
	net.Conn
	ended chan struct{} // the server is done with the connection
}

// dial returns a client that has answered the greeting.
func (b *bed) dial(flags uint32) *client {
	near, far := net.Pipe()
	c := &client{t: b.t, Conn: near, ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		b.server.serveConn(b.life, far)
	}()
	b.t.Cleanup(func() { <-c.ended })
	require.Equal(b.t, "NBDMAGICIHAVEOPT\x00\x03", string(c.take(18)))
	c.put(flags)
	return c
}

// open returns a client in the transmission phase. With contexts it has structured replies.
func (b *bed) open(export string, contexts ...string) *client {
	c := b.dial(flagFixedNewstyle)
	if len(contexts) > 0 {
		c.option(optStructuredReply)
		c.option(optSetMetaContext, queries(export, contexts...)...)
	}
	replies := c.option(optGo, export, uint16(0))
	require.EqualValues(b.t, repAck, replies[len(replies)-1].kind)
	return c
}

func queries(export string, all ...string) []any {
	fields := []any{export, uint32(len(all))}
	for _, query := range all {
		fields = append(fields, query)
	}
	return fields
}

// encode joins fields. A string gets its length before it.
func encode(fields ...any) (text []byte) {
	for _, f := range fields {
		if s, ok := f.(string); ok {
			text = append(order.AppendUint32(text, uint32(len(s))), s...)
		} else {
			text, _ = binary.Append(text, order, f)
		}
	}
	return text
}

func (c *client) put(fields ...any) {
	_, err := c.Write(encode(fields...))
	require.NoError(c.t, err)
}

func (c *client) take(n uint32) []byte {
	p := make([]byte, n)
	_, err := io.ReadFull(c, p)
	require.NoError(c.t, err)
	return p
}

type reply struct {
	kind uint32
	data string
}

// option sends an option, and returns its replies up to the final one.
func (c *client) option(option uint32, fields ...any) (all []reply) {
	c.put(uint64(magicOption), option, string(encode(fields...)))
	for {
		header := c.take(20)
		require.Equal(c.t, encode(uint64(magicOptionReply), option), header[:12])
		r := reply{order.Uint32(header[12:]), string(c.take(order.Uint32(header[16:])))}
		all = append(all, r)
		if r.kind == repAck || r.kind>>31 != 0 {
			return all
		}
	}
}

// send sends a request whose cookie is its offset.
func (c *client) send(command, flags uint16, offset uint64, length uint32) {
	c.put(uint32(magicRequest), flags, command, offset, offset, length)
}

// simple reads the header of a simple reply.
func (c *client) simple() (cookie uint64, code errno) {
	header := c.take(16)
	require.EqualValues(c.t, magicSimpleReply, order.Uint32(header))
	return order.Uint64(header[8:]), errno(order.Uint32(header[4:]))
}

// do sends a command, and returns the error of its simple reply.
func (c *client) do(command, flags uint16, offset uint64, length uint32) errno {
	c.send(command, flags, offset, length)
	if command == cmdWrite {
		c.put(bytes.Repeat([]byte{0xAA}, int(length)))
	}
	cookie, code := c.simple()
	require.Equal(c.t, offset, cookie)
	return code
}

type chunk struct {
	last    bool
	kind    uint16
	cookie  uint64
	payload []byte
}

func (c *client) chunk() chunk {
	header := c.take(20)
	require.EqualValues(c.t, magicChunk, order.Uint32(header))
	return chunk{order.Uint16(header[4:]) == chunkFlagDone, order.Uint16(header[6:]), order.Uint64(header[8:]), c.take(order.Uint32(header[16:]))}
}

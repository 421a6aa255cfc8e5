package memtarget

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
)

var (
	le           = binary.LittleEndian
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	errViolation = errors.New("the host breaks the protocol")
)

// The target cuts transfers into small parts, so that initiators meet many.
const (
	maxH2CData = 8 << 10
	maxR2T     = 20 << 10
	maxC2HData = 12 << 10
)

// conn is a connection, and the queue on it. Target.mu protects it.
type conn struct {
	net.Conn
	target  *Target
	port    *port
	digests bool
	align   int // of our data

	controller    *controller
	number        int // of the queue
	entries       int
	noFlowControl bool
	open          map[uint16]*command // not completed, by identifier

	out    [][]byte // PDUs to send
	more   sync.Cond
	closed bool
}

// command is a submission queue entry with its data.
type command struct {
	conn   *conn
	entry  []byte
	length int
	data   []byte // from the host
	asked  int    // the end of the last R2T
}

func (c *command) id() uint16         { return le.Uint16(c.entry[2:]) }
func (c *command) dword(n int) uint32 { return le.Uint32(c.entry[4*n:]) }

func violation(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errViolation, fmt.Sprintf(format, args...))
}

func (t *Target) accept(p *port, socket net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.down {
		_ = socket.Close()
		return
	}
	c := &conn{Conn: socket, target: t, port: p, entries: 1, open: map[uint16]*command{}}
	c.more.L = &t.mu
	t.conns = append(t.conns, c)
	t.work.Go(c.transmit)
	t.work.Go(func() {
		err := c.handshake()
		for err == nil {
			err = c.receive()
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		if errors.Is(err, errViolation) {
			t.violations = append(t.violations, err)
		}
		t.drop(func(o *conn) bool { return o == c })
		if c.controller != nil {
			c.controller.end()
		}
	})
}

func (c *conn) transmit() {
	c.target.mu.Lock()
	defer c.target.mu.Unlock()
	for !c.closed {
		if len(c.out) == 0 {
			c.more.Wait()
			continue
		}
		all := net.Buffers(c.out)
		c.out = nil
		c.target.mu.Unlock()
		_, _ = all.WriteTo(c.Conn) // the receiver sees the failure too
		c.target.mu.Lock()
	}
}

func (c *conn) handshake() error {
	b := make([]byte, 128)
	if _, err := io.ReadFull(c, b); err != nil {
		return err
	}
	if b[0] != 0 || b[2] != 128 || le.Uint32(b[4:]) != 128 || le.Uint16(b[8:]) != 0 {
		return violation("ICReq % x", b[:16])
	}
	t := c.target
	t.mu.Lock()
	defer t.mu.Unlock()
	c.digests, c.align = b[11] == 3 && !t.NoDigests, 4*(int(b[10])+1)
	answer := [128]byte{0: 1, 2: 128, 4: 128, 10: byte(t.Align/4 - 1)}
	le.PutUint32(answer[12:], maxH2CData)
	if c.digests {
		answer[11] = 3
	}
	c.out = append(c.out, answer[:])
	c.more.Signal()
	return nil
}

// receive reads and handles a PDU.
func (c *conn) receive() error {
	common := make([]byte, 8)
	if _, err := io.ReadFull(c, common); err != nil {
		return err
	}
	kind := common[0]
	flags := common[1]
	end := int(common[2])
	start := int(common[3])
	total := int(le.Uint32(common[4:]))
	digest := 0
	if c.digests {
		digest = 4
	}
	hasData := total > end+digest
	switch {
	case !(kind == 4 && end == 72 || kind == 6 && end == 24), total < end+digest, total > 1<<20,
		(flags&1 != 0) != c.digests, (flags&2 != 0) != (c.digests && hasData), !hasData && start != 0,
		hasData && (start < end+digest || start%c.target.Align != 0 || start+digest >= total):
		return violation("common header % x", common)
	}
	b := append(common, make([]byte, total-8)...)
	if _, err := io.ReadFull(c, b[8:]); err != nil {
		return err
	}
	header, data := b[:end], []byte(nil)
	if hasData {
		data = b[start : total-digest]
	}
	if c.digests && (le.Uint32(b[end:]) != crc32.Checksum(header, castagnoli) || hasData && le.Uint32(b[total-4:]) != crc32.Checksum(data, castagnoli)) {
		return violation("a digest is wrong")
	}
	c.target.mu.Lock()
	defer c.target.mu.Unlock()
	switch {
	case c.closed:
		return net.ErrClosed
	case kind == 4:
		return c.capsule(header[8:], data)
	}
	return c.hostData(header, data)
}

func (c *conn) capsule(entry, data []byte) error {
	m := &command{conn: c, entry: entry, length: int(le.Uint32(entry[32:])), data: data}
	limit, direction := 8192, entry[0]
	if entry[0] == opFabrics {
		direction = entry[4]
	} else if c.controller != nil && c != c.controller.admin {
		limit = c.target.Capsule
	}
	switch sgl := entry[39]; {
	case c.open[m.id()] != nil || len(c.open) == c.entries:
		return violation("command %#x repeats an identifier, or overruns the queue", m.id())
	case entry[1]>>6 != 1, sgl != 0x01 && sgl != 0x5a, sgl == 0x5a && data != nil,
		sgl == 0x01 && (len(data) != m.length || m.length > limit || direction&3 != 1):
		return violation("data pointer % x with %d bytes", entry[24:40], len(data))
	case c.target.MDTS != 0 && m.length > 4096<<c.target.MDTS:
		return violation("%d bytes exceed MDTS", m.length)
	}
	c.open[m.id()] = m
	if direction&3 == 1 && len(data) < m.length {
		m.ask()
	} else {
		m.execute()
	}
	return nil
}

// ask sends the next R2T.
func (m *command) ask() {
	m.asked = min(len(m.data)+maxR2T, m.length)
	m.conn.send(m.transfer(9, ^m.id(), len(m.data), m.asked-len(m.data)), nil)
}

func (m *command) transfer(kind byte, tag uint16, offset, length int) []byte {
	h := make([]byte, 24)
	h[0] = kind
	le.PutUint16(h[8:], m.id())
	le.PutUint16(h[10:], tag)
	le.PutUint32(h[12:], uint32(offset))
	le.PutUint32(h[16:], uint32(length))
	return h
}

func (c *conn) hostData(h, data []byte) error {
	m := c.open[le.Uint16(h[8:])]
	if m == nil || le.Uint16(h[10:]) != ^m.id() || int(le.Uint32(h[12:])) != len(m.data) || int(le.Uint32(h[16:])) != len(data) ||
		len(data) > maxH2CData || len(m.data)+len(data) > m.asked || (h[1]&4 != 0) != (len(m.data)+len(data) == m.asked) {
		return violation("H2CData % x", h)
	}
	switch m.data = append(m.data, data...); len(m.data) {
	case m.length:
		m.execute()
	case m.asked:
		m.ask()
	}
	return nil
}

// send completes a header, and queues the PDU.
func (c *conn) send(h, data []byte) {
	start, digest := len(h), 0
	if c.digests {
		h[1] |= 1
		start, digest = start+4, 4
	}
	total := start
	if len(data) > 0 {
		start = (start + c.align - 1) / c.align * c.align
		h[3], total = byte(start), start+len(data)+digest
		if c.digests {
			h[1] |= 2
		}
	}
	h[2] = byte(len(h))
	le.PutUint32(h[4:], uint32(total))
	if c.target.Tamper != nil {
		h, data = c.target.Tamper(h, append([]byte(nil), data...))
	}
	b := h
	if c.digests {
		b = le.AppendUint32(b, crc32.Checksum(h, castagnoli))
	}
	if len(data) > 0 {
		b = append(append(b, make([]byte, max(start-len(b), 0))...), data...)
		if c.digests {
			b = le.AppendUint32(b, crc32.Checksum(data, castagnoli))
		}
	}
	c.out = append(c.out, b)
	c.more.Signal()
}

// complete sends a response capsule.
func (m *command) complete(status uint16, result uint64) {
	h := make([]byte, 24)
	h[0] = 5
	le.PutUint64(h[8:], result)
	le.PutUint16(h[16:], 0xffff)
	le.PutUint16(h[20:], m.id())
	le.PutUint16(h[22:], status<<1)
	delete(m.conn.open, m.id())
	m.conn.send(h, nil)
}

// reply sends data, cut or padded to the command's length, and completes the command.
func (m *command) reply(data []byte) {
	const last, success = 4, 8
	if len(data) < m.length {
		data = append(data, make([]byte, m.length-len(data))...)
	}
	c := m.conn
	short := c.noFlowControl && !c.target.NoSuccessFlag && m.length > 0
	for at := 0; at < m.length; at += maxC2HData {
		end := min(at+maxC2HData, m.length)
		h := m.transfer(7, 0, at, end-at)
		if end == m.length {
			h[1] = last
			if short {
				h[1] |= success
				delete(c.open, m.id())
			}
		}
		c.send(h, data[at:end])
	}
	if !short {
		m.complete(0, 0)
	}
}

package nvmetcp

import (
	"hash/crc32"
	"net"
)

const (
	sendBuffer = 64 << 10
	// directBytes is the length from which a piece is worth a write of its own.
	directBytes = 16 << 10
	// maxHeader is the longest header with its digest and padding.
	maxHeader = 256
)

// sender gathers PDUs into few writes.
type sender struct {
	conn net.Conn
	framing
	buffer []byte
	header [commandHeader]byte
	err    error // of the first write that failed
}

// send transmits commands and their data until the queue is closed or a write fails.
func (q *queue) send() error {
	s := &sender{conn: q.conn, framing: q.framing, buffer: make([]byte, 0, sendBuffer)}
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && s.err == nil {
		c, header, n := q.nextPDU(&s.header)
		switch {
		case c != nil:
			q.mu.Unlock()
			if header != nil {
				s.put(header, &c.rest, int(n))
			}
			q.mu.Lock()
			c.uses--
			if q.settle(c) {
				q.mu.Unlock()
				c.owner.ended(nil)
				q.mu.Lock()
			}
		case len(s.buffer) > 0:
			q.mu.Unlock()
			s.flush()
			q.mu.Lock()
		default:
			q.work.Wait()
		}
	}
	return s.err
}

// nextPDU picks a command, which is then in use by the sender, and builds the header of its next
// PDU, which has n bytes of data. There is no header if the command needs no more. The queue is
// locked.
func (q *queue) nextPDU(h *[commandHeader]byte) (c *command, header []byte, n uint32) {
	clear(h[:])
	if c = q.asked.pop(); c != nil {
		if c.answered {
			return c, nil, 0
		}
		n = min(c.asked, q.maxData)
		h[0] = pduH2CData
		le.PutUint16(h[8:], c.id)
		le.PutUint16(h[10:], c.tag)
		le.PutUint32(h[12:], c.moved)
		le.PutUint32(h[16:], n)
		c.moved += n
		c.asked -= n
		if c.asked == 0 {
			h[1] = flagLast
		} else {
			c.uses++
			q.asked.pushFront(c)
		}
		return c, h[:shortHeader], n
	}
	if len(q.free) == 0 || q.waiting.first == nil {
		return nil, nil, 0
	}
	c = q.waiting.pop()
	last := len(q.free) - 1
	c.progress = progress{id: q.free[last], rest: c.data, uses: 1}
	q.free, q.slots[byte(c.id)] = q.free[:last], c

	const sglInCapsule, sglTransport = 0x01, 0x5a
	h[0] = pduCommand
	e := h[commonHeader:]
	copy(e, c.entry[:])
	le.PutUint16(e[2:], c.id)
	le.PutUint32(e[32:], c.length)
	e[39] = sglTransport
	if c.out && c.length > 0 && (c.length <= q.capsule || e[0] == opFabrics) {
		e[39], c.moved = sglInCapsule, c.length
	}
	return c, h[:], c.moved
}

// put completes a header, and sends it with n bytes of data.
func (s *sender) put(header []byte, data *cursor, n int) {
	offset, trailer := len(header), 0
	if s.digests {
		header[1] |= flagHeaderDigest
		offset += digestBytes
	}
	if n > 0 {
		offset = (offset + s.align - 1) / s.align * s.align
		header[3] = byte(offset)
		if s.digests {
			header[1] |= flagDataDigest
			trailer = digestBytes
		}
	}
	header[2] = byte(len(header))
	le.PutUint32(header[4:], uint32(offset+n+trailer))

	s.reserve(maxHeader)
	padding := offset - len(header)
	s.buffer = append(s.buffer, header...)
	if s.digests {
		s.buffer = le.AppendUint32(s.buffer, crc32.Checksum(header, castagnoli))
		padding -= digestBytes
	}
	for range padding {
		s.buffer = append(s.buffer, 0)
	}
	sum := s.putData(data, n)
	if trailer > 0 {
		s.reserve(digestBytes)
		s.buffer = le.AppendUint32(s.buffer, sum)
	}
}

// putData sends data and returns its digest. The digest is computed over a copy, because a guest may change the pieces.
func (s *sender) putData(data *cursor, n int) (sum uint32) {
	for n > 0 && s.err == nil {
		p := data.take(n)
		n -= len(p)
		if !s.digests && len(p) >= directBytes {
			s.flush()
			s.write(p)
			continue
		}
		for len(p) > 0 {
			s.reserve(1)
			at := len(s.buffer)
			copied := copy(s.buffer[at:cap(s.buffer)], p)
			s.buffer, p = s.buffer[:at+copied], p[copied:]
			if s.digests {
				sum = crc32.Update(sum, castagnoli, s.buffer[at:])
			}
		}
	}
	return sum
}

// reserve makes room for n bytes in the buffer.
func (s *sender) reserve(n int) {
	if cap(s.buffer)-len(s.buffer) < n {
		s.flush()
	}
}

func (s *sender) flush() {
	s.write(s.buffer)
	s.buffer = s.buffer[:0]
}

func (s *sender) write(p []byte) {
	if s.err == nil && len(p) > 0 {
		_, s.err = s.conn.Write(p)
	}
}

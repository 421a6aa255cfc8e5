package nvmetcp

import (
	"ringo/internal/crc32c"
	"ringo/internal/inplace"
)

const sendBuffer = 64 << 10

// sender gathers PDUs into few writes.
type sender struct {
	out *inplace.Writer
	framing
	header [commandHeader]byte

	// data is what the current PDU still has to send, and sum the digest of what it has sent.
	data *cursor
	sum  uint32
	fill func(room []byte) // copyData, which as a method value would be allocated for each PDU
}

// send transmits commands and their data until the queue is closed or a write fails.
func (q *queue) send() error {
	s := &sender{out: inplace.NewWriter(q.conn, sendBuffer), framing: q.framing}
	s.fill = s.copyData
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && s.out.Err() == nil {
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
		case s.out.Pending():
			q.mu.Unlock()
			s.out.Flush()
			q.mu.Lock()
		default:
			q.work.Wait()
		}
	}
	return s.out.Err()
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

	room := s.out.Next(offset)
	padding := room[copy(room, header):]
	if s.digests {
		le.PutUint32(padding, crc32c.Checksum(header))
		padding = padding[digestBytes:]
	}
	clear(padding)

	s.data, s.sum = data, 0
	s.out.Fill(n, s.fill)
	s.data = nil
	if trailer > 0 {
		le.PutUint32(s.out.Next(trailer), s.sum)
	}
}

// copyData fills room with the PDU's next data. The digest is computed over that copy, because a guest may change the
// pieces.
func (s *sender) copyData(room []byte) {
	for rest := room; len(rest) > 0; {
		rest = rest[copy(rest, s.data.take(len(rest))):]
	}
	if s.digests {
		s.sum = crc32c.Update(s.sum, room)
	}
}

package nvmetcp

import (
	"errors"
	"fmt"

	"ringo/internal/crc32c"
	"ringo/internal/inplace"
	"ringo/storage/burst"
)

const (
	receiveBuffer = 64 << 10
	// maxHeader is the longest header with its digest and padding.
	maxHeader = 256
)

// receiver reads the PDUs of a queue.
type receiver struct {
	*queue
	in      *inplace.Reader
	bursts  burst.Series
	header  [shortHeader]byte
	digest  [digestBytes]byte
	padding [maxHeader]byte
}

// receive handles PDUs until the connection fails or the target breaks the protocol.
func (q *queue) receive() error {
	r := &receiver{queue: q, in: inplace.NewReader(q.conn, receiveBuffer)}
	r.in.Idle = r.bursts.End
	defer r.bursts.End()
	for {
		if err := r.pdu(); err != nil {
			return err
		}
	}
}

func (r *receiver) pdu() error {
	h := r.header[:]
	if err := r.in.Fill(h); err != nil {
		return err
	}
	kind, flags, total := h[0], h[1], le.Uint32(h[4:])
	if kind == pduC2HTerm {
		return fmt.Errorf("the target ends the connection with the fatal error status %d", le.Uint16(h[8:]))
	}
	if h[2] != shortHeader || (flags&flagHeaderDigest != 0) != r.digests {
		return violation("a PDU begins with % x", h[:commonHeader])
	}
	length := uint32(shortHeader)
	if r.digests {
		length += digestBytes
		if err := r.verify(crc32c.Checksum(h)); err != nil {
			return err
		}
	}
	switch {
	case kind == pduC2HData:
		return r.data(length, total)
	case kind == pduResponse && total == length:
		const doNotRetry = 1 << 15
		field := le.Uint16(h[22:])
		return r.answer(le.Uint16(h[20:]), status(field>>1&0x7ff), field&doNotRetry == 0, le.Uint64(h[8:]))
	case kind == pduR2T && total == length:
		return r.ready(le.Uint16(h[8:]), le.Uint16(h[10:]), le.Uint32(h[12:]), le.Uint32(h[16:]))
	}
	return violation("a PDU of type %d has %d bytes", kind, total)
}

// verify reads a digest and compares it.
func (r *receiver) verify(sum uint32) error {
	if err := r.in.Fill(r.digest[:]); err != nil {
		return err
	}
	if le.Uint32(r.digest[:]) != sum {
		return errDigest
	}
	return nil
}

// find returns the command in flight that has an identifier. The queue is locked.
func (q *queue) find(id uint16) (*command, error) {
	if slot := int(byte(id)); slot < len(q.slots) && q.slots[slot] != nil && q.slots[slot].id == id {
		return q.slots[slot], nil
	}
	return nil, violation("no command has the identifier %#x", id)
}

// answer takes the completion of a command.
func (r *receiver) answer(id uint16, s status, retry bool, result uint64) error {
	q := r.queue
	q.mu.Lock()
	c, err := q.find(id)
	switch {
	case err != nil:
	case s == 0 && c.moved != c.length && !c.short:
		err = violation("a command succeeds after %d of %d bytes", c.moved, c.length)
	case s == statusQueueDeleted:
		err = errors.New("the controller has deleted the queue")
	case s == 0 && c.corrupt:
		s, retry, c.damaged = statusTransport, true, true
	}
	if err != nil {
		q.mu.Unlock()
		return err
	}
	c.answered = true
	c.again = retry && s.retries() > 0
	c.result = result
	c.err = nil
	if s != 0 {
		c.err = s
	}
	q.slots[byte(id)], q.free = nil, append(q.free, id+0x100)
	if q.waiting.first != nil {
		q.work.Signal()
	}
	over := q.settle(c)
	q.mu.Unlock()
	if over {
		c.owner.ended(r.bursts.Burst())
	}
	return nil
}

// ready takes an R2T.
func (q *queue) ready(id, tag uint16, offset, n uint32) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	c, err := q.find(id)
	if err != nil {
		return err
	}
	if !c.out || c.asked != 0 || offset != c.moved || n == 0 || n > c.length-c.moved {
		return violation("an R2T asks for %d bytes at %d, after %d of %d", n, offset, c.moved, c.length)
	}
	c.asked, c.tag = n, tag
	c.uses++
	q.asked.push(c)
	q.work.Signal()
	return nil
}

// data takes a C2HData PDU of total bytes, of which it has read some.
func (r *receiver) data(read, total uint32) error {
	h := r.header[:]
	flags := h[1]
	start := uint32(h[3])
	id := le.Uint16(h[8:])
	offset := le.Uint32(h[12:])
	n := le.Uint32(h[16:])
	want := uint64(start) + uint64(n)
	if r.digests {
		want += digestBytes
	}
	if start < read || uint64(total) != want || (flags&flagDataDigest != 0) != r.digests || flags&(flagLast|flagSuccess) == flagSuccess {
		return violation("a C2HData PDU has the header % x", h)
	}
	r.mu.Lock()
	c, err := r.find(id)
	if err == nil && (c.out || offset != c.moved || n == 0 || n > c.length-c.moved) {
		err = violation("it sends %d bytes at %d, after %d of %d", n, offset, c.moved, c.length)
	}
	if err == nil {
		c.moved += n
	}
	r.mu.Unlock()
	if err != nil {
		return err
	}
	if err := r.in.Fill(r.padding[:start-read]); err != nil {
		return err
	}
	if err = r.fill(&c.rest, int(n)); err == errDigest { // the header was intact, so the stream is in step
		r.mu.Lock()
		c.corrupt, err = true, nil
		r.mu.Unlock()
	}
	if err != nil || flags&flagSuccess == 0 {
		return err
	}
	return r.answer(id, 0, false, 0)
}

// fill reads data into pieces. The digest is computed over the receive buffer, because a guest may change the pieces.
func (r *receiver) fill(to *cursor, n int) error {
	var sum uint32
	for n > 0 {
		p, err := r.in.Take(n)
		if err != nil {
			return err
		}
		n -= len(p)
		if r.digests {
			sum = crc32c.Update(sum, p)
		}
		for len(p) > 0 {
			p = p[copy(to.take(len(p)), p):]
		}
	}
	if !r.digests {
		return nil
	}
	return r.verify(sum)
}

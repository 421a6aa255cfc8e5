package vsock

import (
	"errors"

	"ringo/devices/virtio"
)

var errHeader = errors.New("a packet lacks its header, or its data")

// take handles what the guest sends, as long as there is room for answers.
func (m *model) take(q *virtio.Queue) {
	defer m.flush()
	for {
		m.mu.Lock()
		m.stalled = len(m.answers) >= answers
		stalled := m.stalled
		m.mu.Unlock()
		if stalled {
			return // answer goes on when the guest gives buffers
		}
		c := q.Pop()
		if c == nil {
			return
		}
		if len(c.Head) != headerSize {
			c.Fail(errHeader)
		} else {
			h := decode(c.Head)
			m.handle(&h, c)
		}
		q.Push(c, 0, false)
	}
}

// flush sends the answers, if the guest has buffers for them.
func (m *model) flush() {
	if q := m.device.Queue(receiveQueue); q.Begin() {
		defer q.End()
		m.mu.Lock()
		defer m.mu.Unlock()
		m.answer(q)
	}
}

// handle does what a packet says.
func (m *model) handle(h *header, chain *virtio.Chain) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.conns[key{h.from, h.to}]
	switch {
	case h.fromCID != m.cid || h.toCID != HostCID || h.kind != typeStream:
		m.refuse(h)
		return
	case c == nil && h.op == opRequest:
		m.accept(h)
		return
	case c == nil || h.op == opRequest:
		m.refuse(h)
		return
	}
	c.peerAlloc, c.peerForwarded = h.alloc, h.forwarded
	switch h.op {
	case opResponse:
		c.open = true
	case opReset:
		err := error(nil)
		if !c.open {
			err = ErrRefused
		}
		m.remove(c, err)
	case opShutdown:
		c.noSend = c.noSend || h.flags&flagNoReceive != 0
		c.end = c.end || h.flags&flagNoSend != 0
		if c.noSend && c.end {
			m.refuse(h) // which is the end that the guest waits for
			m.remove(c, nil)
		}
	case opData:
		m.store(c, h, chain)
	case opCreditRequest:
		m.send(c, opCreditUpdate, 0)
	}
	c.change.Broadcast()
}

// store keeps data until it is read.
func (m *model) store(c *Conn, h *header, chain *virtio.Chain) {
	n := uint64(h.size)
	if n > virtio.Len(chain.Out)-headerSize {
		chain.Fail(errHeader)
		return
	}
	if c.closed {
		return // nobody reads it
	}
	if n > uint64(window-len(c.data)) {
		m.refuse(h) // it was told how much there is room for
		m.remove(c, ErrReset)
		return
	}
	at := len(c.data)
	end := at + int(n)
	if end > cap(c.data) {
		c.data = append(make([]byte, 0, min(2*end, window)), c.data...)
	}
	c.data = c.data[:end]
	clear(c.data[at:])
	if err := chain.ReadAt(c.data[at:], headerSize); err != nil {
		chain.Fail(err)
	}
}

// refuse answers a packet that has no connection, but not another refusal.
func (m *model) refuse(h *header) {
	if h.op != opReset {
		m.answers = append(m.answers, header{
			fromCID: h.toCID, toCID: h.fromCID, from: h.to, to: h.from, kind: h.kind, op: opReset,
		})
	}
}

// send has a packet without data sent on a connection. mu is held.
func (m *model) send(c *Conn, op operation, flags uint32) {
	h := m.header(c, op)
	h.flags = flags
	m.answers = append(m.answers, h)
}

// header is that of a packet on a connection.
func (m *model) header(c *Conn, op operation) header {
	c.told = c.forwarded
	return header{
		fromCID: HostCID, toCID: m.cid, from: c.key.host, to: c.key.guest, kind: typeStream, op: op,
		alloc: window, forwarded: c.forwarded,
	}
}

// answer sends what has no data. The queue's serving and mu are held.
func (m *model) answer(q *virtio.Queue) {
	n := 0
	for ; n < len(m.answers); n++ {
		chain := q.Pop()
		if chain == nil {
			break
		}
		deliver(q, chain, &m.answers[n], nil)
	}
	m.answers = append(m.answers[:0], m.answers[n:]...)
	if m.stalled && len(m.answers) < answers {
		m.stalled = false
		m.device.Queue(transmitQueue).Later()
	}
}

// deliver gives the guest a packet.
func deliver(q *virtio.Queue, chain *virtio.Chain, h *header, data []byte) {
	var p [headerSize]byte
	h.size = uint32(len(data))
	h.encode(&p)
	err := chain.WriteAt(p[:], 0)
	if err == nil {
		err = chain.WriteAt(data, headerSize)
	}
	if err != nil {
		chain.Fail(err)
	}
	q.Push(chain, uint32(headerSize+len(data)), false)
}

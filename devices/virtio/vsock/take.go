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
			m.takePacket(c)
		}
		q.Push(c, 0, false)
	}
}

// takePacket pins a packet's data first, so that nobody waits for guest memory under mu.
func (m *model) takePacket(c *virtio.Chain) {
	h := decode(c.Head)
	defer m.taken.Release()
	if n := uint64(h.size); h.op == opData && n <= min(window, virtio.Len(c.Out)-headerSize) {
		if err := c.Pin(&m.taken, headerSize, n, false); err != nil {
			c.Fail(err)
			return
		}
	}
	m.handle(&h, c)
}

// handle processes a packet.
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

// header returns the header for a packet on a connection.
func (m *model) header(c *Conn, op operation) header {
	c.told = c.forwarded
	return header{
		fromCID: HostCID, toCID: m.cid, from: c.key.host, to: c.key.guest, kind: typeStream, op: op,
		alloc: window, forwarded: c.forwarded,
	}
}

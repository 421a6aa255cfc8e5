package vsock

import "ringo/devices/virtio"

// The node's side fills the receive queue in foreign turns, with mu held: it never waits for guest
// memory. What is not present is left to a turn of the guest, which releases mu before it waits.

// tryBegin takes a foreign turn of the receive queue, or schedules one of the guest. mu is held.
func (m *model) tryBegin() (*virtio.Queue, bool) {
	q := m.device.Queue(receiveQueue)
	ok, busy := q.TryBegin()
	if busy {
		q.Later()
	}
	return q, ok
}

// flush sends the answers, if the guest has buffers for them.
func (m *model) flush() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.answers) == 0 {
		return
	}
	if q, ok := m.tryBegin(); ok {
		defer q.End()
		m.answer(q, deliverAnswer)
	}
}

// serveReceive is the guest's turn: it sends the answers, and prepares for the writers.
func (m *model) serveReceive(q *virtio.Queue) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answer(q, func(q *virtio.Queue, h header) bool {
		m.mu.Unlock()
		defer m.mu.Lock()
		return deliverAnswer(q, h)
	})
	if m.starved && len(m.answers) == 0 {
		m.starved = false
		m.loadBuffer(q)
	}
}

// Served lets the node's side try again. It implements virtio.Follower.
func (m *model) Served(q *virtio.Queue) {
	if q.Index != receiveQueue {
		return
	}
	m.flush()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.conns {
		c.change.Broadcast()
	}
}

// loadBuffer makes the next buffer present for a writer. mu is held, and released meanwhile.
func (m *model) loadBuffer(q *virtio.Queue) {
	m.mu.Unlock()
	defer m.mu.Lock()
	c := q.Pop()
	if c == nil {
		return
	}
	defer m.loaded.Release()
	if err := c.Pin(&m.loaded, 0, min(virtio.Len(c.In), headerSize+packetMax), true); err != nil {
		c.Fail(err)
	}
	q.Unpop([]*virtio.Chain{c})
}

// answer sends what has no data. The queue's serving and mu are held. Others only append answers.
func (m *model) answer(q *virtio.Queue, deliver func(*virtio.Queue, header) bool) {
	for len(m.answers) != 0 && deliver(q, m.answers[0]) {
		m.answers = append(m.answers[:0], m.answers[1:]...)
	}
	if m.stalled && len(m.answers) < answers {
		m.stalled = false
		m.device.Queue(transmitQueue).Later()
	}
}

func deliverAnswer(q *virtio.Queue, h header) bool {
	chain := q.Pop()
	return chain != nil && deliver(q, chain, &h, nil)
}

// deliver sends a packet to the guest. If the buffer is not present, it puts the chain back and is
// false.
func deliver(q *virtio.Queue, chain *virtio.Chain, h *header, data []byte) bool {
	var p [headerSize]byte
	h.size = uint32(len(data))
	h.encode(&p)
	err := chain.WriteNow(p[:], 0)
	if err == nil {
		err = chain.WriteNow(data, headerSize)
	}
	if err == virtio.ErrLater {
		q.Unpop([]*virtio.Chain{chain})
		return false
	}
	if err != nil {
		chain.Fail(err)
	}
	q.Push(chain, uint32(headerSize+len(data)), false)
	return true
}

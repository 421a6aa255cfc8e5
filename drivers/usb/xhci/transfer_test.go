package xhci

import "encoding/binary"

// ring is a doorbell of a device.
func (m *model) ring(id, endpoint int) {
	s := m.slots[id]
	if s == nil || s.endpoints[endpoint] == nil {
		panic("the bell of what is not there")
	}
	e := s.endpoints[endpoint]
	e.armed = true
	switch {
	case e.halted || s.toy.silent:
	case s.toy.out:
		m.vain(e, id, endpoint)
	case endpoint == 1:
		m.requests(s, id, e)
	case s.toy.gadget != nil:
		m.loop(s, id)
	case s.toy.stick != nil:
		m.bulk(s, id, endpoint)
	default:
		m.poll(s, id, endpoint)
	}
}

func (m *model) transferred(at uint64, code, left uint32, id, endpoint int) {
	m.send(trb{parameter: at, status: code<<completionShift | left,
		control: trbTransferEvent | uint32(id)<<slotShift | uint32(endpoint)<<endpointShift})
}

// vain ends a transfer of a device that was pulled.
func (m *model) vain(e *modelEndpoint, id, endpoint int) {
	if t, at, ok := m.take(&e.cursor); ok && !e.halted {
		e.halted = true
		m.transferred(at, codeWire, t.status&lengthMask, id, endpoint)
	}
}

// sweep ends what waits for devices that were pulled.
func (m *model) sweep() {
	for id, s := range m.slots {
		if s != nil && s.toy != nil && s.toy.out && s.endpoints[3] != nil {
			m.vain(s.endpoints[3], id, 3)
		}
	}
}

// requests does what is on the ring of endpoint 0.
func (m *model) requests(s *slot, id int, e *modelEndpoint) {
	for {
		t, at, ok := m.take(&e.cursor)
		if !ok {
			return
		}
		if t.control&trbType != trbSetup || t.control&trbIDT == 0 || t.status != 8 {
			panic("a request without its beginning")
		}
		var setup [8]byte
		binary.LittleEndian.PutUint64(setup[:], t.parameter)
		var data []byte
		length := int(binary.LittleEndian.Uint16(setup[6:]))
		in := setup[0]&0x80 != 0
		part, partAt := t, uint64(0)
		if length > 0 {
			part, partAt, _ = m.take(&e.cursor)
			if part.control&trbType != trbData || int(part.status) != length || part.control&trbIn != 0 != in {
				panic("data that does not fit the request")
			}
			data = m.machine.Mem.At(part.parameter, length)
		}
		end, endAt, ok := m.take(&e.cursor)
		if !ok || end.control&trbType != trbStatus || end.control&trbIn != 0 == (in && length > 0) {
			panic("a request without its end")
		}
		answer, code := s.toy.control(setup, data)
		if code != codeSuccess {
			e.halted = true
			m.transferred(max(at, partAt), code, uint32(length), id, 1)
			return
		}
		if n := copy(data, answer); in && n < length && part.control&trbISP != 0 {
			m.transferred(partAt, codeShort, uint32(length-n), id, 1)
		}
		m.transferred(endAt, codeSuccess, 0, id, 1)
	}
}

// poll asks an interrupt endpoint. What it has nothing for waits on the ring.
func (m *model) poll(s *slot, id, endpoint int) {
	e := s.endpoints[endpoint]
	for {
		before := e.cursor
		t, at, ok := m.take(&e.cursor)
		if !ok {
			return
		}
		if s.toy.noisy > 0 {
			s.toy.noisy--
			e.halted = true
			m.transferred(at, codeWire, t.status, id, endpoint)
			return
		}
		b := s.toy.report()
		if b == nil {
			e.cursor = before
			return
		}
		n := copy(m.machine.Mem.At(t.parameter, int(t.status)), b)
		code := uint32(codeSuccess)
		if n < int(t.status) {
			code = codeShort
		}
		m.transferred(at, code, t.status-uint32(n), id, endpoint)
	}
}

// stir has all devices asked again, after f has changed some.
func (m *model) stir(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	for id, s := range m.slots {
		if s != nil && s.endpoints[3] != nil && !s.endpoints[3].halted && !s.toy.out && s.toy.gadget == nil {
			m.poll(s, id, 3)
		}
	}
}

// plugBehind puts a device into a port of a hub, or takes out what is there.
func (m *model) plugBehind(hub *toy, port int, t *toy) {
	m.stir(func() {
		hub.children[port-1].pull()
		m.sweep()
		hub.children[port-1], hub.status[port-1] = t, 1<<8|1<<16
		if t != nil {
			hub.status[port-1] |= 1
		}
	})
}

package xhci

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/drivers/usb"
)

func (m *model) complete(at uint64, code, id uint32) {
	m.send(trb{parameter: at, status: code << completionShift, control: trbCompletionEvent | id<<slotShift})
}

// serve does the commands on the ring.
func (m *model) serve() {
	for m.hung == nil {
		t, at, ok := m.take(&m.commands)
		if !ok {
			return
		}
		id := t.control >> slotShift
		code := uint32(codeSuccess)
		if t.control&trbType == trbEnableSlot {
			free := slices.Index(m.slots[1:], nil)
			id = uint32(free + 1)
			if free < 0 {
				code = codeNoSlots
			} else {
				m.slots[id] = &slot{}
			}
		} else if s := m.slots[id]; s == nil {
			code = 11 // the slot is not enabled
		} else if code = m.change(s, int(id), t); code == 0 {
			m.hung, m.hungAt = &t, at
			m.regs[atOperational+regCRCR] |= crcrCRR
			return
		}
		m.complete(at, code, id)
	}
}

// change does a command for a slot, and gives 0 if it does not end.
func (m *model) change(s *slot, id int, t trb) uint32 {
	e := s.endpoints[t.control>>endpointShift&0x1f]
	switch t.control & trbType {
	case trbDisableSlot:
		m.slots[id] = nil
	case trbAddressDevice:
		s.toy = m.find(t.parameter)
		if s.toy == nil {
			return codeWire
		}
		if s.toy.lazy {
			return 0
		}
		m.open(s, t.parameter, 1)
		table := m.words(m.address(atOperational+regDCBAAP)+8*uint64(id), 2)
		m.words(uint64(table[1].Load())<<32|uint64(table[0].Load()), 4)[3].Store(uint32(id + 40)) // its address
	case trbEvaluate:
		if packet := m.input(t.parameter, 1)[1].Load() >> endpointPacket; packet != uint32(s.toy.packet()) {
			panic(fmt.Sprintf("packets of %d bytes", packet))
		}
	case trbConfigure:
		s.hub = m.input(t.parameter, 0)[0].Load()&slotHub != 0
		for i := 2; i < 32; i++ {
			if m.words(t.parameter, 2)[1].Load()>>i&1 != 0 {
				if s.endpoints[i] != nil && m.words(t.parameter, 1)[0].Load()>>i&1 == 0 {
					panic("an endpoint is added twice")
				}
				if int(m.input(t.parameter, 0)[0].Load()>>27) < i {
					panic("an endpoint beyond Context Entries")
				}
				m.open(s, t.parameter, i)
			} else if m.words(t.parameter, 1)[0].Load()>>i&1 != 0 {
				s.endpoints[i] = nil
			}
		}
	case trbResetEndpoint:
		if !e.halted {
			return 19 // the context's state is another
		}
		e.halted, e.armed = false, false
		if t.control&(1<<9) == 0 { // Transfer State Preserve
			e.packets = 0
		}
	case trbStopEndpoint:
		if e.halted {
			return 19
		}
		if pending, at, ok := m.take(new(e.cursor)); ok && e.armed {
			m.transferred(at, 26, pending.status&0x1ffff-uint32(e.partial), id, int(t.control>>endpointShift&0x1f))
		}
		e.armed, e.partial = false, 0
	case trbSetDequeue:
		e.cursor = cursor{t.parameter &^ 0xf, uint32(t.parameter & 1)}
	default:
		panic(fmt.Sprintf("command %#x", t.control))
	}
	return codeSuccess
}

// input is a context that a command reads.
func (m *model) input(at uint64, i int) []atomic.Uint32 {
	return m.words(at+uint64((i+1)*m.context), 5)
}

func (m *model) open(s *slot, at uint64, i int) {
	w := m.input(at, i)
	low := w[2].Load()
	s.endpoints[i] = &modelEndpoint{context: w[1].Load(), cursor: cursor{uint64(w[3].Load())<<32 | uint64(low&^0xf), low & 1}}
}

// find follows the way to a device, as its slot's context says it.
func (m *model) find(at uint64) *toy {
	w := m.input(at, 0)
	t := m.toys[w[1].Load()>>slotRoot&0xff-1]
	translator := uint32(0)
	for route := w[0].Load() & 0xfffff; route != 0 && t != nil; route >>= 4 {
		id := slices.IndexFunc(m.slots[:], func(s *slot) bool { return s != nil && s.toy == t })
		if id < 0 || !m.slots[id].hub {
			panic("the way leads through what is no hub yet")
		}
		child := t.children[route&0xf-1]
		if child != nil && t.speed == usb.High && child.speed < usb.High {
			translator = uint32(id) | route&0xf<<8
		}
		t = child
	}
	if t != nil && (t.reset.IsZero() || time.Since(t.reset) < t.slow) {
		return nil // it has just come
	}
	if t != nil && (w[2].Load() != translator || w[0].Load()>>slotSpeed&0xf != uint32(t.speed)) {
		panic(fmt.Sprintf("translator %#x, not %#x, or the speed of another", w[2].Load(), translator))
	}
	return t
}

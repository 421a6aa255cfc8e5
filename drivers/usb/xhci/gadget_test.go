package xhci

import (
	"fmt"
	"slices"

	"ringo/drivers/usb"
)

// gadget is a loopback device: any IN endpoint sends the packets that any OUT endpoint has received.
type gadget struct {
	requests [][8]byte // all but GET_DESCRIPTOR
	queue    [][]byte
	packets  [32]int // by context index; their parity is the data toggle
	fails    uint32  // the completion code of the next transfer
}

// newGadget has the bulk endpoints 81H and 02H, and in its second setting the interrupt endpoints 83H and 04H.
func newGadget() *toy {
	t := newToy(usb.Full, 0xff, 0, 0)
	t.gadget, t.configuration = &gadget{}, []byte{
		9, 2, 55, 0, 1, 1, 0, 0xa0, 50,
		9, 4, 0, 0, 2, 0xff, 0, 0, 0, 7, 5, 0x81, 2, 64, 0, 0, 7, 5, 0x02, 2, 64, 0, 0,
		9, 4, 0, 1, 2, 0xff, 0, 0, 0, 7, 5, 0x83, 3, 8, 0, 1, 7, 5, 0x04, 3, 8, 0, 1,
	}
	return t
}

// control resets data toggles as USB 2.0 demands in sections 9.1.1.5 and 9.4.5.
func (g *gadget) control(setup [8]byte) ([]byte, uint32) {
	g.requests = append(g.requests, setup)
	switch [2]byte(setup[:]) {
	case [2]byte{0, 9}, [2]byte{1, 11}:
		g.packets = [32]int{}
	case [2]byte{2, 1}:
		g.packets[setup[4]&15*2+setup[4]>>7] = 0
	}
	return nil, codeSuccess
}

// loop serves a gadget's OUT endpoints, and then its IN endpoints.
func (m *model) loop(s *slot, id int) {
	for in := range 2 {
		for i := 2 + in; i < 32; i += 2 {
			if e := s.endpoints[i]; e != nil && e.armed && !e.halted {
				m.loopEndpoint(s.toy.gadget, e, id, i)
			}
		}
	}
}

func (m *model) loopEndpoint(g *gadget, e *modelEndpoint, id, i int) {
	packet, kind, next := int(e.context>>16), int(e.context>>3&7), e.cursor
	if packet == 0 || packet > 64 || kind>>2 != i&1 || kind&2 == 0 || e.context>>8&0xff != 0 {
		panic(fmt.Sprintf("endpoint context %#x at full speed", e.context))
	}
	t, at, ok := m.take(&next)
	if !ok {
		return
	}
	if e.packets&1 != g.packets[i]&1 && g.fails == 0 {
		g.fails = codeWire
	}
	length, code := int(t.status&0x1ffff), g.fails
	for g.fails = 0; code == 0; {
		n := min(packet, length-e.partial)
		buffer := m.machine.Mem.At(t.parameter+uint64(e.partial), max(n, 1))[:n]
		switch {
		case i&1 == 0:
			g.queue = append(g.queue, slices.Clone(buffer))
		case len(g.queue) == 0:
			return
		default:
			n, g.queue = copy(buffer, g.queue[0]), g.queue[1:]
		}
		e.packets++
		g.packets[i]++
		e.partial += n
		if e.partial == length {
			code = codeSuccess
		} else if n < packet {
			code = codeShort
		}
	}
	if e.halted = code != codeSuccess && code != codeShort; !e.halted {
		e.cursor = next
	}
	m.transferred(at, code, uint32(length-e.partial), id, i)
	e.partial = 0
}

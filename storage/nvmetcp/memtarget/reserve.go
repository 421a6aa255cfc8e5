package memtarget

import "slices"

// Types of reservations that the target has.
const (
	writeExclusive  = 1
	registrantsOnly = 3
)

type registrant struct {
	host [16]byte
	key  uint64
}

// reservation is the namespace's reservation state.
type reservation struct {
	registrants []*registrant
	holder      *registrant
	kind        byte
}

func (r *reservation) find(host [16]byte) *registrant {
	for _, g := range r.registrants {
		if g.host == host {
			return g
		}
	}
	return nil
}

func (r *reservation) mayWrite(host [16]byte) bool {
	g := r.find(host)
	return r.holder == nil || g == r.holder || g != nil && r.kind == registrantsOnly
}

// unregister removes registrants, and tells their controllers unless they have asked for it.
func (t *Target) unregister(by *registrant, match func(*registrant) bool) {
	t.registrants = slices.DeleteFunc(t.registrants, func(g *registrant) bool {
		if !match(g) {
			return false
		}
		if g == t.holder {
			t.holder, t.kind = nil, 0
		}
		for _, c := range t.controllers {
			if c.host == g.host && g != by {
				c.notify(eventReservation)
			}
		}
		return true
	})
}

func (m *command) reserve() (status uint16, data []byte) {
	t, opcode, host := m.conn.target, m.entry[0], m.conn.controller.host
	action, kind, own := m.entry[40]&7, m.entry[41], t.find(host)
	switch {
	case opcode == opReport && m.dword(11)&1 != 0 && 4*(int(m.dword(10))+1) == m.length:
		return 0, t.report()
	case opcode == opReport, opcode == opRelease && len(m.data) != 8, opcode != opRelease && len(m.data) != 16,
		m.dword(10)>>30 == 3: // it does not persist through a loss of power
		return invalidField, nil
	case opcode == opRegister && action == 0 && own == nil && t.MaxRegistrants != 0 && len(t.registrants) == t.MaxRegistrants:
		return internalError, nil
	case opcode == opRegister && action == 0:
		key := le.Uint64(m.data[8:])
		if own == nil {
			t.registrants = append(t.registrants, &registrant{host, key})
		} else if own.key != key {
			return conflict, nil
		}
	case own == nil || own.key != le.Uint64(m.data):
		return conflict, nil
	case opcode == opRegister && action == 1:
		t.unregister(own, func(g *registrant) bool { return g == own })
	case opcode == opRegister:
		own.key = le.Uint64(m.data[8:])
	case opcode == opRelease && action == 1:
		t.unregister(own, func(*registrant) bool { return true })
	case opcode == opRelease:
		if own == t.holder {
			t.holder, t.kind = nil, 0
		}
	case kind != writeExclusive && kind != registrantsOnly:
		return invalidField, nil
	case action != 0:
		return t.preempt(own, le.Uint64(m.data[8:]), kind), nil
	case t.holder != nil && (t.holder != own || t.kind != kind):
		return conflict, nil
	default:
		t.holder, t.kind = own, kind
	}
	return 0, nil
}

func (t *Target) preempt(own *registrant, key uint64, kind byte) (status uint16) {
	switch {
	case own == t.holder && t.HolderCannotPreempt:
		return 0
	case !slices.ContainsFunc(t.registrants, func(g *registrant) bool { return g.key == key }):
		return conflict
	case t.holder != nil && t.holder.key == key:
		t.holder, t.kind = own, kind
	}
	t.unregister(own, func(g *registrant) bool { return g.key == key && g != own })
	return 0
}

// report returns the extended reservation status data structure.
func (t *Target) report() []byte {
	b := make([]byte, 64*(1+len(t.registrants)))
	b[4] = t.kind
	le.PutUint16(b[5:], uint16(len(t.registrants)))
	for i, g := range t.registrants {
		e := b[64*(1+i):]
		le.PutUint16(e, 0xffff)
		if g == t.holder {
			e[2] = 1
		}
		le.PutUint64(e[8:], g.key)
		copy(e[16:], g.host[:])
	}
	return b
}

package xhci

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"ringo/drivers/scsi/scsitest"
	"ringo/drivers/usb"
)

// fault is how a stick mishandles a command.
type fault int

const (
	healthy   fault = iota
	hangs           // until a reset request
	hangsHard       // until a port reset
	dies            // and answers nothing ever again
	phaseError
	wrongTag
	stallsStatus // once
	emptyPacket  // before the status
	skipsData    // and reports an aborted command
	shortData    // half of it, with a good status
)

// stick is a Bulk-Only Transport device. It panics if the host breaks the protocol.
type stick struct {
	luns   scsitest.Target
	faults []fault // of the next READs and WRITEs
	hangOn []byte  // operation codes
	// residue is added to the residue that each status reports.
	residue            uint32
	resets, portResets int

	cbw     []byte // nil between commands
	fault   fault
	pending int // bytes of the data phase
	reply   scsitest.Reply
	done    int
	sense   []byte
	halted  [2]bool // OUT, IN
	packets [2]int  // their parity is the data toggle
}

func newStick(speed usb.Speed, units ...*scsitest.Unit) *toy {
	t := newToy(speed, 8, 6, 0x50)
	t.about[16] = 3
	t.stick = &stick{luns: scsitest.Target{}}
	for i, u := range units {
		t.stick.luns[uint16(i)] = u
	}
	t.configuration = []byte{9, 2, 0, 0, 1, 1, 0, 0x80, 50, 9, 4, 0, 0, 2, 8, 6, 0x50, 0}
	for _, address := range []byte{0x82, 0x02} {
		if speed == usb.Super {
			t.configuration = append(t.configuration, 7, 5, address, 2, 0, 4, 0, 6, 0x30, 3, 0, 0, 0)
		} else {
			t.configuration = append(t.configuration, 7, 5, address, 2, 0, 2, 0)
		}
	}
	t.configuration[2] = byte(len(t.configuration))
	return t
}

// control handles the requests that concern the transport.
func (s *stick) control(setup [8]byte) (answer []byte, code uint32) {
	switch {
	case s.fault == dies:
		return nil, codeWire
	case setup[0] == 0xa1 && setup[1] == 0xfe && len(s.luns) > 1:
		return []byte{byte(len(s.luns) - 1)}, codeSuccess
	case setup[0] == 0x21 && setup[1] == 0xff: // it keeps halts and toggles
		s.resets++
		if s.fault != hangsHard {
			s.cbw, s.fault = nil, healthy
		}
	case setup[0] == 2 && setup[1] == 1:
		s.halted[setup[4]>>7], s.packets[setup[4]>>7] = false, 0
	case setup[0] == 0 && setup[1] == 9: // SET_CONFIGURATION follows each port reset
		s.portResets++
		s.cbw = nil
		s.fault = healthy
		s.halted = [2]bool{}
		s.packets = [2]int{}
		for _, u := range s.luns {
			u.With(func() { u.Faults = append(u.Faults, scsitest.Check(6, 0x28, 0)) })
		}
	default:
		return nil, codeStall
	}
	return nil, codeSuccess
}

// nak is the code of a transfer that stays on the ring.
const nak = 0

// receive takes what the host sends.
func (s *stick) receive(b []byte) (code uint32) {
	if s.cbw != nil {
		if s.cbw[12] != 0 || len(b) != s.pending {
			panic("data that the command has not announced")
		}
		s.execute(b)
		s.pending = 0
		if s.reply.Status != 0 {
			s.halted[0] = true
			return codeStall
		}
		s.done = len(b)
		return codeSuccess
	}
	if len(b) != 31 || string(b[:4]) != "USBC" || int(b[13]) >= len(s.luns) {
		panic(fmt.Sprintf("invalid CBW % x", b))
	}
	s.cbw, s.pending, s.done = b, int(binary.LittleEndian.Uint32(b[8:])), 0
	if s.pending > 240*512 {
		panic("more than 240 sectors")
	}
	if op := b[15]; op&0x1d == 8 && len(s.faults) > 0 {
		s.fault, s.faults = s.faults[0], s.faults[1:]
	} else if slices.Contains(s.hangOn, op) {
		s.fault = hangsHard
	}
	if b[12] != 0 || s.pending == 0 {
		s.execute(nil)
	}
	return codeSuccess
}

func (s *stick) execute(out []byte) {
	switch cdb := s.cbw[15:][:s.cbw[14]]; {
	case cdb[0] == 3:
		s.reply = scsitest.Reply{Data: s.sense}
	case s.fault == skipsData:
		s.reply, s.pending = scsitest.Check(0xb, 0, 0), 0
	default:
		s.reply = s.luns.Execute(uint16(s.cbw[13]), cdb, out)
	}
	s.sense = s.reply.Sense
	if s.fault == shortData {
		s.reply.Data = s.reply.Data[:len(s.reply.Data)/2]
	}
}

// send gives what the host asks for.
func (s *stick) send() (b []byte, code uint32) {
	switch {
	case s.cbw == nil:
		return nil, nak
	case s.pending > 0 && len(s.reply.Data) > 0:
		s.pending, s.done = 0, len(s.reply.Data)
		return s.reply.Data, codeSuccess
	case s.pending > 0:
		s.pending, s.halted[1] = 0, true
		return nil, codeStall
	case s.fault == stallsStatus:
		s.fault, s.halted[1] = healthy, true
		return nil, codeStall
	case s.fault == emptyPacket:
		s.fault = healthy
		return nil, codeSuccess
	}
	b = append([]byte("USBS"), s.cbw[4:8]...)
	b = binary.LittleEndian.AppendUint32(b, binary.LittleEndian.Uint32(s.cbw[8:])-uint32(s.done)+s.residue)
	b = append(b, min(s.reply.Status, 1))
	switch s.fault {
	case phaseError:
		b[12] = 2
	case wrongTag:
		b[4]++
	}
	s.cbw, s.fault = nil, healthy
	return b, codeSuccess
}

// descriptor is a transfer descriptor: chained TRBs.
type descriptor struct {
	trbs   []trb
	at     []uint64
	pieces [][]byte
	length int
}

// takeDescriptor reads one, and checks it against xHCI 1.2, sections 4.11.2.4 and 6.4.1.
func (m *model) takeDescriptor(c *cursor, packet int) (d descriptor, ok bool) {
	for more := true; more; {
		if link := m.words(c.addr, 4)[3].Load(); link&trbType == trbLink && link&1 == c.cycle && (link&(1<<4) != 0) != (len(d.trbs) > 0) {
			panic("the chain bit of a link")
		}
		t, at, ok := m.take(c)
		if !ok {
			return d, false
		}
		n := int(t.status & 0x1ffff)
		if t.parameter>>16 != (t.parameter+uint64(n)-1)>>16 {
			panic("a TRB crosses a multiple of 64 KiB")
		}
		for addr, end := t.parameter, t.parameter+uint64(n); addr < end; addr = addr&^4095 + 4096 {
			d.pieces = append(d.pieces, m.machine.Mem.At(addr, int(min(end, addr&^4095+4096)-addr)))
		}
		d.trbs = append(d.trbs, t)
		d.at = append(d.at, at)
		d.length = d.length + n
		more = t.control&(1<<4) != 0
	}
	left := d.length
	for _, t := range d.trbs {
		left -= int(t.status & 0x1ffff)
		if int(t.status>>17&31) != min(31, (left+packet-1)/packet) {
			panic("TD Size")
		}
	}
	return d, true
}

// bulk serves a bulk endpoint.
func (m *model) bulk(s *slot, id, endpoint int) {
	e, k, in := s.endpoints[endpoint], s.toy.stick, endpoint&1
	packet, burst := 512, 0
	if s.toy.speed == usb.Super {
		packet, burst = 1024, 3
	}
	if e.context != uint32(packet<<16|burst<<8|(2+4*in)<<3|6) {
		panic(fmt.Sprintf("endpoint context %#x", e.context))
	}
	next := e.cursor
	d, ok := m.takeDescriptor(&next, packet)
	if !ok || k.fault == hangs || k.fault == hangsHard || k.fault == dies {
		return
	}
	n, code := 0, uint32(codeStall)
	switch {
	case k.halted[in]:
	case e.packets&1 != k.packets[in]&1:
		panic("the data toggles differ")
	case in == 0:
		if code = k.receive(slices.Concat(d.pieces...)); code == codeSuccess {
			n = d.length
		}
	default:
		var b []byte
		if b, code = k.send(); len(b) > d.length {
			b, code = nil, codeBabble
		}
		for _, p := range d.pieces {
			n += copy(p, b[n:])
		}
	}
	if code == nak {
		return
	}
	e.packets += (n + packet - 1) / packet
	k.packets[in] += (n + packet - 1) / packet
	if e.halted = code != codeSuccess; !e.halted {
		e.cursor = next
	}
	m.report(&d, n, code, id, endpoint)
}

// report sends the events of a descriptor. After a short packet the last TRB has one too, late.
func (m *model) report(d *descriptor, n int, code uint32, id, endpoint int) {
	last := len(d.trbs) - 1
	if m.trailing != nil {
		m.trailing()
		m.trailing = nil
	}
	if code == codeSuccess && n == d.length {
		m.transferred(d.at[last], code, 0, id, endpoint)
		return
	}
	for i, t := range d.trbs {
		length := int(t.status & 0x1ffff)
		if n >= length {
			n -= length
			continue
		}
		if code == codeSuccess {
			code = codeShort
			if i < last {
				m.trailing = func() { m.transferred(d.at[last], codeShort, 0, id, endpoint) }
			}
		}
		m.transferred(d.at[i], code, uint32(length-n), id, endpoint)
		return
	}
}

// newSuperHub is the SuperSpeed half of a hub.
func newSuperHub(children ...*toy) *toy {
	t := newHub(usb.Super, children...)
	t.depth = -1
	return t
}

// superPort answers requests to a port of such a hub (USB 3.2, section 10.16.2).
func (t *toy) superPort(setup [8]byte, value uint16, status *uint32, child *toy) ([]byte, uint32) {
	if t.depth < 0 {
		panic("the hub does not know its depth")
	}
	changes := map[uint16]uint32{16: 1 << 16, 19: 1 << 19, 20: 1 << 20, 29: 1 << 21, 25: 1 << 22, 26: 1 << 23}
	switch {
	case setup[1] == 0:
		return binary.LittleEndian.AppendUint32(nil, *status), codeSuccess
	case setup[1] == 1 && changes[value] != 0:
		*status &^= changes[value]
	case setup[1] == 3 && value == 8:
		*status |= 1 << 9
	case setup[1] == 3 && value == 4:
		if *status>>5&0xf != 6 { // SS.Inactive needs the warm reset
			child.reset, *status = time.Now(), *status|1<<1|1<<20
		}
	case setup[1] == 3 && value == 28:
		child.reset, *status = time.Now(), *status&^(0xf<<5)|1<<1|7<<20
	default:
		return nil, codeStall
	}
	return nil, codeSuccess
}

package vmxnet3

import (
	"ringo/devices/backlog"
	"ringo/devices/nicio"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	minFrame = 60
	maxFrame = 9000 + packet.HeaderSize + 2*packet.TagSize
	// maxReceiveDescriptors bounds those that are read for a frame, with those that are skipped. The smallest head buffers
	// have 128 bytes.
	maxReceiveDescriptors = 96
)

// The first word of a completion has the buffer's index, and then these.
const (
	rxLast      = 1 << 14
	rxFirst     = 1 << 15
	rxRingShift = 16
	rxUnchecked = 1 << 30
)

// Its third word has the length, and then these.
const (
	rxUntagged = 1 << 15
	rxTagShift = 16
)

// Its fourth word.
const (
	rxTransportOK     = 1 << 16
	rxUDP             = 1 << 17
	rxTCP             = 1 << 18
	rxIPOK            = 1 << 19
	rxIPv6            = 1 << 20
	rxIPv4            = 1 << 21
	rxFCSOK           = 1 << 23
	rxType            = 3 << 24 // Linux: VMXNET3_CDTYPE_RXCOMP << 24
	rxGenerationShift = 31
)

// completion is the four words of one.
type completion [4]uint32

// receiver is what a NIC needs to receive. NIC.mu guards it.
type receiver struct {
	backlog   backlog.Queue
	recent    *memory.Recent
	parser    nicio.Parser
	frame     [maxFrame]byte
	delivered bool // and the interrupt is not raised yet

	// These are for the frame that is being delivered.
	rings       rxQueue // as they are if it succeeds
	read        int     // descriptors
	absent      memory.GPA
	completions [maxReceiveDescriptors]completion
	places      [maxReceiveDescriptors]memory.Spot
}

// port is the NIC as its link sees it.
type port NIC

// Features asks for frames as they are on a wire.
func (p *port) Features() ether.Features { return ether.Features{MTU: p.cfg.Link.Features().MTU} }

// Send copies frames into the driver's buffers or the backlog, with one interrupt for all.
func (p *port) Send(batch []ether.Frame) (taken int) {
	n := (*NIC)(p)
	for taken < len(batch) && n.take(&batch[taken], len(batch)-taken) {
		taken++
	}
	n.reportReceived()
	return taken
}

// take is false if there is no room for f, which is the first of so many that are then missed.
func (n *NIC) take(f *ether.Frame, frames int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mayDMA() || !n.plugged {
		return false
	}
	if f.Len > maxFrame || !n.filter.accepts(f.Pieces[0], n.mac) {
		return true
	}
	first := f
	if !n.rx.backlog.Empty() { // a driver that polls never tells of new buffers
		first = n.rx.backlog.Front()
	}
	o := n.deliver(first)
	switch {
	case o == nicio.Consumed && first == f:
		return true
	case o == nicio.Consumed:
		n.rx.backlog.Pop()
		n.later()
	case o == nicio.PageAbsent:
		n.later()
	}
	if n.rx.backlog.Push(f) {
		return true
	}
	n.received[countFailed] += uint64(frames)
	return false
}

func (n *NIC) reportReceived() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rx.delivered {
		n.rx.delivered = false
		n.raise(n.rxRings.interrupt)
	}
}

func (n *NIC) hasBacklog() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.rx.backlog.Empty()
}

// drain gives the driver what waits, for one turn. A deferred one holds turn.
func (n *NIC) drain(deferred bool) {
	if !n.hasBacklog() {
		return
	}
	defer n.reportReceived()
	if err := nicio.Drain(n.cfg.Memory, n.task, deferred, n.deliverFirst); err != nil {
		n.halt(err)
	}
}

// deliverFirst tries the first frame of the backlog.
func (n *NIC) deliverFirst() (o nicio.Outcome, absent memory.GPA, work int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rx.backlog.Empty() || !n.mayDMA() {
		return nicio.NoBuffers, 0, 0
	}
	f := n.rx.backlog.Front()
	o = n.deliver(f)
	work = 1 + n.rx.read + f.Len>>10
	if o == nicio.Consumed {
		n.rx.backlog.Pop()
	}
	return o, n.rx.absent, work
}

// deliver copies a frame into as many buffers as it takes. Unless the frame is consumed, the driver sees nothing of it. mu
// is held.
func (n *NIC) deliver(f *ether.Frame) nicio.Outcome {
	r, space := &n.rx, n.cfg.Memory
	r.rings, r.read = n.rxRings, 0
	defer space.Leave(space.Enter()) // the completions' places stay until they are written
	b, o := r.nextHead()
	if o != nicio.Consumed {
		return n.giveUp(o)
	}
	data, last := n.prepare(f)
	used := 0
	for {
		size := min(len(data), b.size)
		if o = r.fill(space, used, &b, data[:size], n.rxQueues); o != nicio.Consumed {
			return o
		}
		data, used = data[size:], used+1
		if len(data) == 0 {
			break
		}
		if b, o = r.nextBody(n.headsOnly); o != nicio.Consumed {
			return n.giveUp(o)
		}
	}
	r.completions[0][0] |= rxFirst
	for i, word := range last {
		r.completions[used-1][i] |= word
	}
	r.publish(space, used)
	n.rxRings, r.delivered = r.rings, true
	n.received.addFrame(ether.MAC(r.frame[:]), f.Len)
	return nicio.Consumed
}

// giveUp drops a frame that takes too many descriptors, since it could wait for ever.
func (n *NIC) giveUp(o nicio.Outcome) nicio.Outcome {
	if o != nicio.TooCostly {
		return o
	}
	n.received[countFailed]++
	return nicio.Consumed
}

// buffer is a copy of a receive descriptor.
type buffer struct {
	address memory.GPA
	size    int
	isBody  bool
	ring    uint8
	index   uint16
}

// peek copies the next descriptor of a ring. The outcome is Consumed if the driver has offered it.
func (r *receiver) peek(number uint8) (b buffer, o nicio.Outcome) {
	from := &r.rings.buffers[number]
	if from.size == 0 {
		return b, nicio.NoBuffers
	}
	if r.read == maxReceiveDescriptors {
		return b, nicio.TooCostly
	}
	r.read++
	d := r.recent.Peek(from.at(), descriptorSize)
	if d == nil {
		r.absent = from.at()
		return b, nicio.PageAbsent
	}
	word := le.Uint32(d[8:]) // before the address, since the driver may be writing the descriptor
	if uint8(word>>31) != from.generation {
		return b, nicio.NoBuffers
	}
	return buffer{memory.GPA(le.Uint64(d)), int(word & 0x3FFF), word>>14&1 != 0, number, from.next}, nicio.Consumed
}

// nextHead skips the body buffers that the frame before has not needed. The driver offers them again.
func (r *receiver) nextHead() (b buffer, o nicio.Outcome) {
	for {
		if b, o = r.peek(0); o != nicio.Consumed {
			return b, o
		}
		r.rings.buffers[0].advance()
		if !b.isBody {
			return b, o
		}
	}
}

// nextBody takes a body buffer that follows the head in its ring, or else one of the second ring.
func (r *receiver) nextBody(headsOnly bool) (b buffer, o nicio.Outcome) {
	if headsOnly {
		return r.nextHead()
	}
	if b, o = r.peek(0); o == nicio.NoBuffers || o == nicio.Consumed && !b.isBody {
		b, o = r.peek(1)
	}
	if o == nicio.Consumed {
		r.rings.buffers[b.ring].advance()
	}
	return b, o
}

// fill copies a part of the frame into a buffer, and makes its completion, which is number i of the frame.
func (r *receiver) fill(space *memory.Space, i int, b *buffer, data []byte, queues uint8) nicio.Outcome {
	var ok bool
	if r.absent, ok = nicio.CopyOut(space, data, b.address); !ok {
		return nicio.PageAbsent
	}
	to := &r.rings.completions
	if r.places[i], ok = space.Locate(to.at(), descriptorSize); !ok {
		r.absent = to.at()
		return nicio.PageAbsent
	}
	ring := uint32(b.ring * queues) // the second rings are numbered after the first ones of all queues
	r.completions[i] = completion{0: uint32(b.index) | ring<<rxRingShift, 2: uint32(len(data)), 3: rxType | uint32(to.generation)<<rxGenerationShift}
	to.advance()
	return nicio.Consumed
}

// publish writes the frame's completions, each with its generation last.
func (r *receiver) publish(space *memory.Space, count int) {
	for i := range count {
		var data [descriptorSize]byte
		for at, word := range r.completions[i] {
			le.PutUint32(data[4*at:], word)
		}
		space.Put(r.places[i], 0, data[:12])
		space.Put(r.places[i], 12, data[12:])
	}
}

// prepare makes the bytes that the driver gets of a frame, and what its last completion says.
func (n *NIC) prepare(f *ether.Frame) (data []byte, last completion) {
	data = n.rx.frame[:0]
	for _, p := range f.Pieces {
		data = append(data, p...)
	}
	last = completion{0: rxLast | rxUnchecked, 3: rxFCSOK}
	if f.Valid && n.features&featureChecksum != 0 {
		if checked := n.rx.checkedOf(data); checked != 0 {
			last[0], last[3] = rxLast, rxFCSOK|checked
		}
	}
	if tci, tagged := tagOf(data); tagged && n.features&featureUntag != 0 {
		last[2] = rxUntagged | uint32(tci)<<rxTagShift
		data = append(data[:12], data[12+packet.TagSize:]...)
	}
	if end := len(data); end < minFrame {
		data = data[:minFrame]
		clear(data[end:])
	}
	return data, last
}

// checkedOf returns the flags for a frame whose checksums are known to be right, or 0 if it has none to report. The guest
// checks all other frames itself.
func (r *receiver) checkedOf(frame []byte) uint32 {
	t, ok := r.parser.OpenIP(frame)
	flags := uint32(rxIPv4 | rxIPOK | rxTransportOK)
	if r.parser.Type == packet.TypeIPv6 {
		flags = rxIPv6 | rxTransportOK
	}
	switch {
	case !ok || t.Fragment:
		return 0
	case t.Protocol == packet.ProtocolTCP:
		return flags | rxTCP
	case t.Protocol == packet.ProtocolUDP:
		return flags | rxUDP
	}
	return 0
}

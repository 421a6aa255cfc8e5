package nat

import (
	"runtime/debug"
	"time"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// Offsets in a frame without a tag, whose IPv4 header has no options.
const (
	atIP          = packet.HeaderSize
	atFragment    = atIP + 6
	atProtocol    = atIP + 9
	atSource      = atIP + 12
	atDestination = atIP + 16
	atTransport   = atIP + packet.IPv4Size
)

// link is a port that the router sends to. It must take all offloads, as a switch does.
type link struct {
	port ether.Port
	mac  ether.MAC // the router's
	mtu  int       // under the router's lock
}

// Features implements ether.Port. The router compares with the MTU itself.
func (*link) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, UDP: true, MTU: packet.MaxLen}
}

// Send implements ether.Port.
func (l *link) Send(frames []ether.Frame) int {
	for i := range frames {
		frames[i].Routed = true
	}
	return l.port.Send(frames)
}

// work is what one call with frames needs. What is decided under the lock is noted here, and sent after it.
type work struct {
	now     time.Duration
	packet  packet.Packet
	headers conntrack.Headers

	to         *link // gets the packet; may be nil
	fragmentAt int   // the MTU of to, if the packet exceeds it
	reply      []byte
	replyTo    *link // gets reply; may be nil

	batchTo *link
	batch   offload.Batch
	room    [128]byte // for reply
	frames  [1]ether.Frame
	pieces  [1][]byte
}

func (r *Router) begin() *work {
	w := r.spare.Swap(nil)
	if w == nil {
		w = r.works.Get().(*work)
	}
	w.now = r.clock()
	return w
}

// end is deferred. A panic must not take the node's own port down.
func (r *Router) end(w *work) {
	if reason := recover(); reason != nil {
		r.failed(reason, debug.Stack())
		return
	}
	if !r.spare.CompareAndSwap(nil, w) {
		r.works.Put(w)
	}
}

// open reads a frame, and reports whether it is well-formed.
func (w *work) open(f *ether.Frame, d conntrack.Direction, vlan uint16) bool {
	if w.packet.Open(f) != nil || w.packet.Network != atIP {
		return false
	}
	w.headers.Parse(&w.packet, d, vlan)
	return true
}

// isPlain reports whether the packet is sound IPv4 without options.
func (w *work) isPlain() bool {
	const maxPayload = 0xFFFF - packet.IPv4Size
	h := &w.headers
	return w.packet.Type == packet.TypeIPv4 && h.Kind != conntrack.Invalid && h.At == atTransport && h.End <= maxPayload
}

// copyTo copies the packet, as far as there is room.
func (w *work) copyTo(b []byte) []byte {
	p := &w.packet
	n, skip := copy(b, p.Head), p.Skip
	for _, piece := range p.Body {
		n, skip = n+copy(b[n:], piece[skip:]), 0
	}
	return b[:n]
}

// forward addresses the packet to a neighbour on a link.
func (w *work) forward(to *link, neighbour ether.MAC) {
	head := w.packet.Head[:12]
	*(*ether.MAC)(head), *(*ether.MAC)(head[6:]) = neighbour, to.mac
	w.to = to
	if w.packet.Largest() > to.mtu {
		w.fragmentAt = to.mtu
	}
}

// send sends what was decided for a frame. With last, no other follows.
func (w *work) send(last bool) {
	if to := w.to; to != nil {
		w.to = nil
		if w.batchTo != to || w.fragmentAt != 0 {
			w.flush()
		}
		w.sendPacket(to, last)
	}
	if to := w.replyTo; to != nil {
		w.replyTo, w.pieces[0] = nil, w.reply
		w.frames[0] = ether.Frame{Pieces: w.pieces[:], Len: len(w.reply)}
		to.Send(w.frames[:])
	}
}

func (w *work) sendPacket(to *link, last bool) {
	if mtu := w.fragmentAt; mtu != 0 {
		w.fragmentAt = 0
		sendFragments(&w.batch, &w.packet, to, mtu)
		return
	}
	if w.batchTo == nil {
		w.batchTo = to
		w.batch.Begin(to)
	}
	if last { // a link takes any size, so neither call fails
		_, _ = w.batch.EndWith(&w.packet)
		w.batchTo = nil
	} else {
		_ = w.batch.Add(&w.packet)
	}
}

func (w *work) flush() {
	if w.batchTo != nil {
		w.batch.End()
		w.batchTo = nil
	}
}

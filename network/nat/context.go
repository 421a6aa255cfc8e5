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

// A link is a port to which the router sends. The port must accept all offloads, as a switch does.
type link struct {
	port ether.Port
	mac  ether.MAC // the router's own address on this link
	mtu  int       // protected by the router's lock
}

// Features implements ether.Port. It accepts any size, since the router checks the MTU itself.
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

// A packetContext carries one packet at a time through the router. The decision on the packet is made under the
// router's lock and recorded here. The packet and any reply are sent after the lock is released. Contexts are reused,
// so routing allocates nothing.
type packetContext struct {
	now     time.Duration
	packet  packet.Packet
	headers conntrack.Headers

	to         *link // where the packet goes; nil if it is not forwarded
	fragmentAt int   // the MTU of to, if the packet exceeds it
	reply      []byte
	replyTo    *link // where reply goes; nil if there is none

	batchTo *link
	batch   offload.Batch
	room    [128]byte // backs reply
	frames  [1]ether.Frame
	pieces  [1][]byte
}

func (r *Router) begin() *packetContext {
	pc := r.spare.Swap(nil)
	if pc == nil {
		pc = r.contexts.Get().(*packetContext)
	}
	pc.now = r.clock()
	return pc
}

// end returns a context for reuse. Callers defer it, since it also recovers from a panic, which must not take the
// node's own port down.
func (r *Router) end(pc *packetContext) {
	if reason := recover(); reason != nil {
		r.failed(reason, debug.Stack())
		return
	}
	if !r.spare.CompareAndSwap(nil, pc) {
		r.contexts.Put(pc)
	}
}

// open parses a frame, and reports whether it is well-formed.
func (pc *packetContext) open(f *ether.Frame, d conntrack.Direction, vlan uint16) bool {
	if pc.packet.Open(f) != nil || pc.packet.Network != atIP {
		return false
	}
	pc.headers.Parse(&pc.packet, d, vlan)
	return true
}

// isPlain reports whether the packet is valid IPv4 without options.
func (pc *packetContext) isPlain() bool {
	const maxPayload = 0xFFFF - packet.IPv4Size
	h := &pc.headers
	return pc.packet.Type == packet.TypeIPv4 && h.Kind != conntrack.Invalid && h.At == atTransport && h.End <= maxPayload
}

// forward addresses the packet to a neighbour on a link.
func (pc *packetContext) forward(to *link, neighbour ether.MAC) {
	head := pc.packet.Head[:12]
	*(*ether.MAC)(head), *(*ether.MAC)(head[6:]) = neighbour, to.mac
	pc.to = to
	if pc.packet.Largest() > to.mtu {
		pc.fragmentAt = to.mtu
	}
}

// send sends the packet and the reply, as decided. last says that no other frame follows in this call.
func (pc *packetContext) send(last bool) {
	if to := pc.to; to != nil {
		pc.to = nil
		if pc.batchTo != to || pc.fragmentAt != 0 {
			pc.flush()
		}
		pc.sendPacket(to, last)
	}
	if to := pc.replyTo; to != nil {
		pc.replyTo, pc.pieces[0] = nil, pc.reply
		pc.frames[0] = ether.Frame{Pieces: pc.pieces[:], Len: len(pc.reply)}
		to.Send(pc.frames[:])
	}
}

func (pc *packetContext) sendPacket(to *link, last bool) {
	if mtu := pc.fragmentAt; mtu != 0 {
		pc.fragmentAt = 0
		sendFragments(&pc.batch, &pc.packet, to, mtu)
		return
	}
	if pc.batchTo == nil {
		pc.batchTo = to
		pc.batch.Begin(to)
	}
	if last { // a link takes any size, so neither call fails
		_, _ = pc.batch.EndWith(&pc.packet)
		pc.batchTo = nil
	} else {
		_ = pc.batch.Add(&pc.packet)
	}
}

func (pc *packetContext) flush() {
	if pc.batchTo != nil {
		pc.batch.End()
		pc.batchTo = nil
	}
}

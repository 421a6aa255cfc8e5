package nat

import (
	"sync"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// Bits of the IPv4 header's word with the fragment offset.
const (
	dontFragment  = 0x4000
	moreFragments = 0x2000
)

// fragmenter is a port without offloads that splits packets for a smaller MTU.
type fragmenter struct {
	to     *link
	mtu    int
	whole  [packet.MaxLen]byte
	frames [1]ether.Frame
	pieces [2][]byte
}

var fragmenters = sync.Pool{New: func() any { return new(fragmenter) }}

// sendFragments fragments a packet. It sends the packet through the empty batch b first, which computes checksums and
// cuts segments that were left to an offload.
func sendFragments(b *offload.Batch, p *packet.Packet, to *link, mtu int) {
	f := fragmenters.Get().(*fragmenter)
	f.to, f.mtu = to, mtu
	b.Begin(f)
	_, _ = b.EndWith(p) // it takes any size
	f.to = nil
	fragmenters.Put(f)
}

// Features implements ether.Port.
func (*fragmenter) Features() ether.Features { return ether.Features{MTU: packet.MaxLen} }

// Send implements ether.Port.
func (f *fragmenter) Send(frames []ether.Frame) int {
	for i := range frames {
		whole := f.whole[:0]
		for _, piece := range frames[i].Pieces {
			whole = append(whole, piece...)
		}
		f.split(whole[:atTransport], whole[atTransport:atIP+int(be.Uint16(whole[atIP+2:]))])
	}
	return len(frames)
}

func (f *fragmenter) split(head, payload []byte) {
	ip := head[atIP:]
	for word := be.Uint16(ip[6:]); len(payload) > 0; {
		n, more := len(payload), uint16(0)
		if room := f.mtu - packet.IPv4Size; n > room {
			n, more = room&^7, moreFragments
		}
		be.PutUint16(ip[2:], uint16(packet.IPv4Size+n))
		be.PutUint16(ip[6:], word|more)
		setChecksum(ip, 10)
		f.pieces = [2][]byte{head, payload[:n]}
		f.frames[0] = ether.Frame{Pieces: f.pieces[:], Len: len(head) + n}
		f.to.Send(f.frames[:])
		payload, word = payload[n:], word+uint16(n/8)
	}
}

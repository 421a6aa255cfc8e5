package tcp

import (
	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

const (
	maxHeaders = packet.HeaderSize + ipv6Size + packet.TCPSize + 40
	hopLimit   = 64
	// smallPayload is the most that is not marked for segmentation, which the switch takes as bulk data.
	// A command with one sector, such as the write of a lease, is less.
	smallPayload = 1024
)

// template has the headers of a connection's frames, up to the TCP options.
type template struct {
	bytes         [packet.HeaderSize + ipv6Size + packet.TCPSize]byte
	tcp           int    // where that header begins
	ipSum, pseudo uint32 // of what does not change in the IPv4 header and the pseudo-header
	id            uint16
	flow          uint32
	kind          ether.Segmentation
}

func (h *Host) newTemplate(k *key, nextHop ether.MAC) (t template) {
	local, remote := k.ends()
	addresses := append(local.Addr().AsSlice(), remote.Addr().AsSlice()...)
	p := append(append(t.bytes[:0], nextHop[:]...), h.config.MAC[:]...)
	if k.v6 {
		p, t.kind = append(be.AppendUint16(p, packet.TypeIPv6), 0x60, 0, 0, 0, 0, 0, packet.ProtocolTCP, hopLimit), ether.TCP6
	} else {
		const dontFragment = 0x40
		p, t.kind = append(be.AppendUint16(p, packet.TypeIPv4), 0x45, 0, 0, 0, 0, 0, dontFragment, 0, hopLimit, packet.ProtocolTCP, 0, 0), ether.TCP4
	}
	p = append(p, addresses...)
	t.tcp, t.flow = len(p), h.hash(k)
	t.ipSum, t.pseudo = uint32(offload.Sum(0, p[packet.HeaderSize:])), uint32(offload.Sum(packet.ProtocolTCP, addresses))
	be.AppendUint16(be.AppendUint16(p, local.Port()), remote.Port())
	return t
}

// outgoing is the memory of a frame that is sent.
type outgoing struct {
	head   [maxHeaders]byte
	pieces [3][]byte
}

// begin writes the headers. Options are appended to what it returns.
func (t *template) begin(o *outgoing, flags uint8, seq, ack uint32, window uint16) []byte {
	*(*[len(t.bytes)]byte)(o.head[:]) = t.bytes
	h := o.head[t.tcp:][:packet.TCPSize]
	be.PutUint32(h[4:], seq)
	be.PutUint32(h[8:], ack)
	h[13] = flags
	be.PutUint16(h[14:], window)
	return o.head[:t.tcp+packet.TCPSize]
}

// finish makes the frame of headers and a payload in two parts.
func (t *template) finish(f *ether.Frame, o *outgoing, head, a, b []byte, mss int64) {
	payload := len(a) + len(b)
	length := uint32(len(head) - t.tcp + payload)
	ip := head[packet.HeaderSize:]
	if t.kind == ether.TCP6 {
		be.PutUint16(ip[4:], uint16(length))
	} else {
		be.PutUint32(ip[2:], (length+ipv4Size)<<16|uint32(t.id))
		be.PutUint16(ip[10:], ^fold(t.ipSum+length+ipv4Size+uint32(t.id)))
		t.id += uint16(1 + uint32(max(payload-1, 0))/uint32(mss))
	}
	head[t.tcp+12] = byte(len(head)-t.tcp) << 2
	be.PutUint16(head[t.tcp+16:], fold(t.pseudo+length))
	o.pieces[0], o.pieces[1], o.pieces[2] = head, a, b
	*f = ether.Frame{
		Pieces: o.pieces[:1+min(len(a), 1)+min(len(b), 1)], Len: len(head) + payload, Flow: t.flow,
		Checksum: true, CsumStart: uint16(t.tcp), CsumOffset: 16,
	}
	if payload > min(smallPayload, int(mss)) {
		f.Segment, f.HeaderLen, f.SegmentSize = t.kind, uint16(len(head)), uint16(mss)
	}
}

func fold(sum uint32) uint16 {
	sum = sum>>16 + sum&0xFFFF
	return uint16(sum>>16 + sum)
}

// ownMSS is the largest segment that fits the link.
func (h *Host) ownMSS(v6 bool) int { return mssOf(h.mtu, v6) }

func mssOf(mtu int, v6 bool) int {
	if v6 {
		return min(mtu-ipv6Size-packet.TCPSize, maxBurst/2)
	}
	return min(mtu-ipv4Size-packet.TCPSize, maxBurst/2)
}

func appendTimestamps(o []byte, value, echo uint32) []byte {
	return be.AppendUint32(be.AppendUint32(be.AppendUint32(o, timestampsFirst), value), echo)
}

// appendTo appends the options of a SYN.
func (f offer) appendTo(o []byte) []byte {
	o = be.AppendUint16(append(o, optionMSS, 4), f.mss)
	if f.sack {
		o = append(o, optionNOP, optionNOP, optionSACKPermitted, 2)
	}
	if f.scales {
		o = append(o, optionNOP, optionScale, 3, f.scale)
	}
	return o
}

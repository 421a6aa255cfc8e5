package offload

import (
	"encoding/binary"
	"math"

	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	ipv4Size = 20
	tcpACK   = 1 << 4
	// maxMerged frames become one.
	maxMerged = 64
	// maxHeaders are a tag, IPv6 and the longest TCP header, in whole words.
	maxHeaders = 120
)

// Merger is the reverse of cutting: it joins TCP segments that have arrived one after the other, so
// that they pass the switch and their receiver as one frame. It copies only the headers. One goroutine
// at a time may use it.
type Merger struct {
	frame  ether.Frame
	pieces [1 + maxMerged][]byte
	head   [maxHeaders]byte     // of the first segment
	mask   [maxHeaders + 8]byte // the bits of head that all segments have

	ip, tcp, payload int // offsets
	v6               bool
}

// Next returns the first frame, or one that stands for the first n and lasts until the next call. The
// bytes must not change meanwhile, so they must not be a guest's.
func (m *Merger) Next(frames []ether.Frame) (f *ether.Frame, n int) {
	f = &frames[0]
	if len(frames) == 1 || !m.begin(f) {
		return f, 1
	}
	size, total := f.Len-m.payload, 0
	seq, id := binary.BigEndian.Uint32(m.head[m.tcp+4:]), get16(m.head[m.ip+4:])
	for n < min(len(frames), maxMerged) {
		next := &frames[n]
		part := next.Len - m.payload
		if part > size || total+part > 0xFFFF-(m.payload-m.ip) || !m.follows(next, seq+uint32(total), id+uint16(n)) {
			break
		}
		b := next.Pieces[0]
		if n == 1 && !m.intact(f) || n > 0 && !m.intact(next) {
			break // its receiver finds that out again
		}
		n, total = n+1, total+part
		m.pieces[n] = b[m.payload:]
		if flags := b[m.tcp+13]; flags != tcpACK || part < size {
			m.head[m.tcp+13] = flags
			break
		}
	}
	if n < 2 {
		return f, 1
	}
	m.finish(n, size, total)
	return &m.frame, n
}

// begin takes the headers of a frame, if it is a TCP segment with data and no other flag than ACK.
func (m *Merger) begin(f *ether.Frame) bool {
	if len(f.Pieces) != 1 || f.Len < 2*maxHeaders || f.Len != len(f.Pieces[0]) {
		return false
	}
	b := f.Pieces[0]
	m.ip = packet.HeaderSize
	if get16(b[12:]) == packet.TypeVLAN {
		m.ip += packet.TagSize
	}
	switch kind, ip := get16(b[m.ip-2:]), b[m.ip:]; {
	case kind == packet.TypeIPv4 && ip[0] == 0x45 && get16(ip[6:])&0x3FFF == 0 && ip[9] == packet.ProtocolTCP:
		m.v6, m.tcp = false, m.ip+ipv4Size
	case kind == packet.TypeIPv6 && ip[0]>>4 == 6 && ip[6] == packet.ProtocolTCP:
		m.v6, m.tcp = true, m.ip+packet.IPv6Size
	default:
		return false
	}
	if m.payload = m.tcp + int(b[m.tcp+12]>>4)*4; m.payload < m.tcp+packet.TCPSize || b[m.tcp+13] != tcpACK {
		return false
	}
	m.head = [maxHeaders]byte(b)
	for i := 0; i < m.payload; i += 8 {
		binary.BigEndian.PutUint64(m.mask[i:], math.MaxUint64)
	}
	binary.BigEndian.PutUint64(m.mask[m.payload:], 0)
	put16(m.mask[m.ip+4:], 0)
	if !m.v6 { // the length of IPv6, or the ID
		put16(m.mask[m.ip+2:], 0)
		put16(m.mask[m.ip+10:], 0)
	}
	binary.BigEndian.PutUint32(m.mask[m.tcp+4:], 0)
	m.mask[m.tcp+13] = ^byte(tcpPSH)
	put16(m.mask[m.tcp+16:], 0)
	return true
}

// follows reports whether a frame has the first one's headers, and continues it. Cutting gives IDs that
// count up, so others may only be merged where they do not matter (RFC 6864).
func (m *Merger) follows(f *ether.Frame, seq uint32, id uint16) bool {
	if len(f.Pieces) != 1 || f.Segment != ether.Whole || f.Len != len(f.Pieces[0]) || f.Len <= maxHeaders {
		return false
	}
	b, le := (*[maxHeaders]byte)(f.Pieces[0]), binary.LittleEndian
	var differ uint64
	for i := 0; i < m.payload && i <= maxHeaders-8; i += 8 {
		differ |= (le.Uint64(b[i:]) ^ le.Uint64(m.head[i:])) & le.Uint64(m.mask[i:])
	}
	if differ != 0 || binary.BigEndian.Uint32(b[m.tcp+4:]) != seq {
		return false
	}
	ip := b[m.ip:]
	if m.v6 {
		return int(get16(ip[4:])) == f.Len-m.tcp
	}
	const dontFragment = 0x40
	return int(get16(ip[2:])) == f.Len-m.ip && (ip[6]&dontFragment != 0 || get16(ip[4:]) == id)
}

// addresses returns the offset of the IP addresses. The TCP header follows them.
func (m *Merger) addresses() int {
	if m.v6 {
		return m.ip + 8
	}
	return m.ip + 12
}

// intact verifies the checksums, since the merged frame has none.
func (m *Merger) intact(f *ether.Frame) bool {
	b := f.Pieces[0]
	if !m.v6 && !IntactIPv4(b[m.ip:]) {
		return false
	}
	return f.Checksum || f.Valid || (vectorSum(b[m.addresses():])+swapped(uint16(f.Len-m.tcp+packet.ProtocolTCP)))%0xFFFF == 0
}

// finish makes the frame that a sender with segmentation offload would have made.
func (m *Merger) finish(n, size, total int) {
	head, length := m.head[:m.payload], uint16(m.payload-m.tcp+total)
	kind := ether.TCP6
	ip := head[m.ip:]
	if m.v6 {
		put16(ip[4:], length)
	} else {
		kind = ether.TCP4
		put16(ip[2:], length+ipv4Size)
		put16(ip[10:], 0)
		put16(ip[10:], ^Sum(0, ip[:ipv4Size]))
	}
	var pseudo sum
	pseudo.add(head[m.addresses():m.tcp])
	pseudo.word(length)
	pseudo.word(packet.ProtocolTCP)
	put16(head[m.tcp+16:], pseudo.total())
	m.pieces[0] = head
	m.frame = ether.Frame{Pieces: m.pieces[:1+n], Len: m.payload + total, Offload: ether.Offload{
		Checksum: true, CsumStart: uint16(m.tcp), CsumOffset: 16, Segment: kind, HeaderLen: uint16(m.payload), SegmentSize: uint16(size),
	}}
}

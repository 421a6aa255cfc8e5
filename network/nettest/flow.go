package nettest

import (
	"fmt"
	"net/netip"
	"slices"

	"ringo/network/ether"
)

// Flow is one direction of a TCP connection.
type Flow struct {
	To, From ether.MAC
	Port     uint16 // the sender's
	IPv6     bool
	Tagged   bool
}

// Frame carries a payload from sequence number 1 on. Its checksum is left undone, and so is
// cutting it into segments of mss bytes.
func (w Flow) Frame(payload []byte, mss int) ether.Frame {
	from := netip.MustParseAddr("192.0.2.1")
	to := netip.MustParseAddr("192.0.2.2")
	etherType := uint16(0x0800)
	kind := ether.TCP4
	if w.IPv6 {
		from = netip.MustParseAddr("2001:db8::1")
		to = netip.MustParseAddr("2001:db8::2")
		etherType = 0x86DD
		kind = ether.TCP6
	}
	segment := Segment(from, to, 1, 0x10, payload)
	be.PutUint16(segment, w.Port)
	data := Ethernet(w.To, w.From, etherType, IP(from, to, 0, TCP, nil, segment))
	if w.Tagged {
		data = Tag(data, 5)
	}
	header := len(data) - len(payload)
	f := Frame(data, header)
	f.Offload = ether.Offload{Checksum: true, CsumStart: uint16(len(data) - len(segment)), CsumOffset: 16}
	if len(payload) > mss {
		f.Segment, f.HeaderLen, f.SegmentSize = kind, uint16(header), uint16(mss)
	}
	return f
}

// Join gives the payload of the segments that such a frame has become. It fails where Parse
// does, and where a segment is out of order or, but for the last, not of mss bytes.
func Join(frames [][]byte, mss int) (payload []byte, err error) {
	for i, frame := range frames {
		r, err := Parse(frame)
		if err != nil {
			return nil, fmt.Errorf("segment %d: %w", i, err)
		}
		if sequence := be.Uint32(r.Header[4:]); int(sequence) != 1+i*mss || len(payload) != i*mss || len(r.Payload) > mss {
			return nil, fmt.Errorf("segment %d has sequence number %d and %d bytes, after %d", i, sequence, len(r.Payload), len(payload))
		}
		payload = append(payload, r.Payload...)
	}
	return payload, nil
}

// RSS is the Toeplitz hash of the addresses and ports of a Flow's frame without a tag, and 0
// for a frame without IP. The key has 40 bytes.
func RSS(key, frame []byte) (hash uint32) {
	var input []byte
	switch be.Uint16(frame[12:]) {
	case 0x0800:
		input = frame[26:38]
	case 0x86DD:
		input = frame[22:58]
	}
	key = slices.Concat(key, make([]byte, 4))
	for bit := range 8 * len(input) {
		if input[bit/8]<<(bit%8)&0x80 != 0 {
			hash ^= uint32(be.Uint64(key[bit/8:]) << (bit % 8) >> 32)
		}
	}
	return hash
}

package nettest

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"ringo/network/ether"
)

// Protocol numbers.
const (
	TCP    = 6
	UDP    = 17
	ICMPv6 = 58
)

var be = binary.BigEndian

// Ethernet puts the addresses and an EtherType before a payload.
func Ethernet(to, from ether.MAC, etherType uint16, payload []byte) []byte {
	return slices.Concat(to[:], from[:], be.AppendUint16(nil, etherType), payload)
}

// Tag puts an 802.1Q tag into a frame.
func Tag(frame []byte, tci uint16) []byte {
	return slices.Insert(slices.Clone(frame), 12, 0x81, 0, byte(tci>>8), byte(tci))
}

// IP puts an IPv4 or IPv6 header before a payload. options holds IPv4 options in words of 4 bytes, or whole IPv6
// extension headers. In the latter case first is the type of the first header, and the last one names protocol.
func IP(from, to netip.Addr, first, protocol byte, options, payload []byte) []byte {
	if from.Is6() {
		next := protocol
		if len(options) > 0 {
			next = first
		}
		h := []byte{0x60, 0, 0, 0, 0, 0, next, 64}
		be.PutUint16(h[4:], uint16(len(options)+len(payload)))
		return slices.Concat(h, from.AsSlice(), to.AsSlice(), options, payload)
	}
	h := make([]byte, 12, 60)
	h[0], h[8], h[9] = byte(0x45+len(options)/4), 64, protocol
	be.PutUint16(h[2:], uint16(20+len(options)+len(payload)))
	be.PutUint16(h[4:], 0xFFFE) // so that IDs pass the end of their range
	h = slices.Concat(h, from.AsSlice(), to.AsSlice(), options)
	be.PutUint16(h[10:], ^Sum(h))
	return append(h, payload...)
}

// Segment returns a TCP header, with 12 bytes of options, and its payload. The checksum covers only the pseudo-header,
// as with checksum offload.
func Segment(from, to netip.Addr, sequence uint32, flags byte, payload []byte) []byte {
	h := make([]byte, 20, 32)
	be.PutUint16(h, 40000)
	be.PutUint16(h[2:], 443)
	be.PutUint32(h[4:], sequence)
	h[12], h[13] = 8<<4, flags
	h = append(h, 1, 1, 8, 10, 1, 2, 3, 4, 5, 6, 7, 8)
	be.PutUint16(h[16:], Sum(pseudo(from, to, TCP, len(h)+len(payload))))
	return append(h, payload...)
}

// Datagram is a UDP header and its payload, with the checksum left undone too.
func Datagram(from, to netip.Addr, source, destination uint16, payload []byte) []byte {
	h := make([]byte, 8)
	be.PutUint16(h, source)
	be.PutUint16(h[2:], destination)
	be.PutUint16(h[4:], uint16(8+len(payload)))
	be.PutUint16(h[6:], Sum(pseudo(from, to, UDP, len(h)+len(payload))))
	return append(h, payload...)
}

func pseudo(from, to netip.Addr, protocol byte, length int) []byte {
	return slices.Concat(from.AsSlice(), to.AsSlice(), be.AppendUint32(nil, uint32(length)), []byte{0, protocol})
}

// Sum is the ones' complement sum, one word after the other.
func Sum(b []byte) uint16 {
	var total uint32
	for i, c := range b {
		if i%2 == 0 {
			total += uint32(c) << 8
		} else {
			total += uint32(c)
		}
		total = total>>16 + total&0xFFFF
	}
	return uint16(total>>16 + total&0xFFFF)
}

package ether

import (
	"encoding/binary"
	"math/bits"
)

// Layers says which headers tell one flow from another.
type Layers uint8

const (
	Layer34 Layers = iota // IP addresses, and the ports of TCP and UDP
	Layer23               // MAC and IP addresses
	Layer2                // MAC addresses
)

const (
	typeIPv4 = 0x0800
	typeVLAN = 0x8100
	typeIPv6 = 0x86DD
	protoTCP = 6
	protoUDP = 17
	// hashedBytes is a tagged header, the longest IPv4 header and two ports.
	hashedBytes = 18 + 60 + 4
)

// FlowHash is the same for all frames of a connection in one direction: Flow, or else
// the hash of layers 3 and 4. Any of its bits may choose a queue.
func (f *Frame) FlowHash() uint32 {
	if f.Flow != 0 {
		return f.Flow
	}
	if len(f.Pieces) == 1 || len(f.Pieces) > 1 && len(f.Pieces[0]) >= hashedBytes {
		return Layer34.Hash(f.Pieces[0])
	}
	var head [hashedBytes]byte
	n := 0
	for i := 0; i < len(f.Pieces) && n < len(head); i++ {
		n += copy(head[n:], f.Pieces[i])
	}
	return Layer34.Hash(head[:n])
}

// Hash hashes the headers at the beginning of a frame. Ports are left out for fragments
// and behind IPv6 extension headers; what is not IP is hashed by its MAC addresses. The
// bytes may change meanwhile: each length is read once.
func (l Layers) Hash(head []byte) uint32 {
	if len(head) < 14 {
		return 0
	}
	var h uint64
	isIP := false
	if l != Layer2 {
		h, isIP = hashIP(head, l == Layer34)
	}
	if l != Layer34 || !isIP {
		h = mix(mix(h, binary.LittleEndian.Uint64(head)), uint64(binary.LittleEndian.Uint32(head[8:])))
	}
	return uint32(mix(h, 0))
}

// hashIP hashes the IP addresses of a frame, if it has any.
func hashIP(head []byte, withPorts bool) (h uint64, isIP bool) {
	kind, ip := binary.BigEndian.Uint16(head[12:]), head[14:]
	if kind == typeVLAN && len(ip) >= 4 {
		kind, ip = binary.BigEndian.Uint16(ip[2:]), ip[4:]
	}
	var protocol byte
	var length int
	switch {
	case kind == typeIPv4 && len(ip) >= 20:
		h = mix(0, binary.LittleEndian.Uint64(ip[12:]))
		if binary.BigEndian.Uint16(ip[6:])&0x3FFF != 0 { // more fragments, or an offset
			return h, true
		}
		protocol, length = ip[9], int(ip[0]&0x0F)*4
	case kind == typeIPv6 && len(ip) >= 40:
		for at := 8; at < 40; at += 8 {
			h = mix(h, binary.LittleEndian.Uint64(ip[at:]))
		}
		protocol, length = ip[6], 40
	default:
		return 0, false
	}
	if withPorts && (protocol == protoTCP || protocol == protoUDP) && len(ip) >= length+4 {
		h = mix(h, uint64(binary.LittleEndian.Uint32(ip[length:])))
	}
	return h, true
}

// mix folds a word into a hash by a 128-bit product.
func mix(h, word uint64) uint64 {
	high, low := bits.Mul64(h^word^0x243F6A8885A308D3, 0x9E3779B97F4A7C15)
	return high ^ low
}

// Member chooses one of n links of a bond. It hashes again, so the flows of one link
// still spread over all queues that its NIC chooses by the same hash.
func Member(hash uint32, n int) int {
	again := uint32(mix(mix(0, uint64(hash)), 0))
	return int(uint64(again) * uint64(n) >> 32)
}

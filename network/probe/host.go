package probe

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"ringo/network/ether"
	"ringo/network/packet"
)

// A Wire sends and receives raw frames on the link where a node has its address.
type Wire interface {
	// Emit sends a frame.
	Emit(frame []byte)
	// Watch calls see with each frame that arrives, until stop. see must not block or keep the frame.
	Watch(see func(frame []byte)) (stop func())
}

// Host sends probes. Any goroutine may use it.
type Host struct {
	Wire Wire
	MAC  ether.MAC
	// Patience is how long an answer may take.
	Patience time.Duration
}

const (
	ipv4Size, ipv6Size, icmpSize = 20, 40, 8
	protocolICMP                 = 1
)

var (
	be        = binary.BigEndian
	broadcast = ether.MAC{0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF}
)

// MinSize returns the size of the smallest echo request to an address, including its IP header.
func MinSize(to netip.Addr) int {
	if to.Is4() {
		return ipv4Size + icmpSize
	}
	return ipv6Size + icmpSize
}

// frameOf makes a frame, padded to Ethernet's minimum.
func frameOf(to, from ether.MAC, kind uint16, payload ...[]byte) []byte {
	const minimum = 60
	f := slices.Concat(to[:], from[:], be.AppendUint16(nil, kind), slices.Concat(payload...))
	return append(f, make([]byte, max(0, minimum-len(f)))...)
}

// checksum computes the Internet checksum (RFC 1071).
func checksum(b []byte) uint16 {
	sum := uint32(0)
	for i, x := range b {
		sum += uint32(x) << (8 * (1 - i&1))
	}
	sum = sum>>16 + sum&0xFFFF
	return ^uint16(sum>>16 + sum)
}

// sendICMP completes the checksum of a message, and sends it. Routers must not fragment it.
func (h Host) sendICMP(mac ether.MAC, from, to netip.Addr, message []byte) {
	const dontFragment, hops = 0x40, 255 // neighbour discovery needs that limit
	addresses := slices.Concat(from.AsSlice(), to.AsSlice())
	if to.Is4() {
		ip := append([]byte{0x45, 0, 0, 0, 0, 0, dontFragment, 0, hops, protocolICMP, 0, 0}, addresses...)
		be.PutUint16(ip[2:], uint16(ipv4Size+len(message)))
		be.PutUint16(ip[10:], checksum(ip))
		be.PutUint16(message[2:], checksum(message))
		h.Wire.Emit(frameOf(mac, h.MAC, packet.TypeIPv4, ip, message))
		return
	}
	length := be.AppendUint16(nil, uint16(len(message)))
	be.PutUint16(message[2:], checksum(slices.Concat(addresses, length, []byte{0, packet.ProtocolICMPv6}, message)))
	h.Wire.Emit(frameOf(mac, h.MAC, packet.TypeIPv6, []byte{0x60, 0, 0, 0}, length, []byte{packet.ProtocolICMPv6, hops}, addresses, message))
}

// icmp is an ICMP or ICMPv6 packet.
type icmp struct {
	from, to netip.Addr
	size     int    // of the IP packet, by its header
	message  []byte // at least its header; it is cut if an error quotes it
}

// parseICMP reads an IP packet that is no fragment, and has no extension header.
func parseICMP(ip []byte) (p icmp, ok bool) {
	const moreOrOffset = 0x3FFF
	start := 0
	switch {
	case len(ip) >= ipv4Size && ip[0]>>4 == 4 && ip[9] == protocolICMP && be.Uint16(ip[6:])&moreOrOffset == 0:
		p = icmp{from: netip.AddrFrom4([4]byte(ip[12:])), to: netip.AddrFrom4([4]byte(ip[16:])), size: int(be.Uint16(ip[2:]))}
		start = 4 * int(ip[0]&15)
	case len(ip) >= ipv6Size && ip[0]>>4 == 6 && ip[6] == packet.ProtocolICMPv6:
		p = icmp{from: netip.AddrFrom16([16]byte(ip[8:])), to: netip.AddrFrom16([16]byte(ip[24:])), size: ipv6Size + int(be.Uint16(ip[4:]))}
		start = ipv6Size
	}
	end := min(p.size, len(ip))
	if start < ipv4Size || end < start+icmpSize {
		return p, false
	}
	p.message = ip[start:end]
	return p, true
}

// icmpOf parses the ICMP packet in a frame. It fails unless the frame has the whole packet.
func icmpOf(frame []byte) (icmp, bool) {
	if len(frame) < packet.HeaderSize || be.Uint16(frame[12:]) != packet.TypeIPv4 && be.Uint16(frame[12:]) != packet.TypeIPv6 {
		return icmp{}, false
	}
	p, ok := parseICMP(frame[packet.HeaderSize:])
	return p, ok && p.size <= len(frame)-packet.HeaderSize
}

// watch parses each frame that arrives, and sends the results to a channel. If the channel is full, results are
// dropped.
func watch[T any](w Wire, parse func(frame []byte) (T, bool)) (found <-chan T, stop func()) {
	c := make(chan T, 256)
	return c, w.Watch(func(frame []byte) {
		if x, ok := parse(frame); ok {
			select {
			case c <- x:
			default:
			}
		}
	})
}

// collect passes results to take until the time limit, or until take reports that it has enough.
func collect[T any](ctx context.Context, found <-chan T, limit time.Duration, take func(T) (enough bool)) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		select {
		case x := <-found:
			if take(x) {
				return
			}
		case <-timer.C:
			for range len(found) { // results that arrived in time, while a busy node did not run this goroutine
				take(<-found)
			}
			return
		case <-ctx.Done():
			return
		}
	}
}

package tcp

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

const (
	flagFIN = 1 << iota
	flagSYN
	flagRST
	flagPSH
	flagACK
)

// Kinds of options.
const (
	optionEnd, optionNOP = 0, 1
	optionMSS            = 2
	optionScale          = 3
	optionSACKPermitted  = 4
	optionSACK           = 5
	optionTimestamps     = 8

	// timestampsFirst is how the options of nearly all segments begin (RFC 7323, appendix A).
	timestampsFirst = optionNOP<<24 | optionNOP<<16 | optionTimestamps<<8 | 10
	timestampsSize  = 12
	maxScale        = 14
)

const (
	ipv4Size, ipv6Size = 20, packet.IPv6Size
	protocolICMP       = 1
)

var be = binary.BigEndian

// key names a connection, in the order of a segment that arrives.
type key struct {
	addresses [4]uint64 // remote and local; for IPv4 both are in the first word
	ports     uint32    // remote and local
	v6        bool
}

func keyOf(local, remote netip.AddrPort) (k key) {
	k.setAddresses(append(remote.Addr().AsSlice(), local.Addr().AsSlice()...))
	k.ports = uint32(remote.Port())<<16 | uint32(local.Port())
	return k
}

// setAddresses takes the two addresses of an IP header.
func (k *key) setAddresses(p []byte) {
	if k.v6 = len(p) == 32; k.v6 {
		k.addresses = [4]uint64{be.Uint64(p), be.Uint64(p[8:]), be.Uint64(p[16:]), be.Uint64(p[24:])}
	} else {
		k.addresses = [4]uint64{be.Uint64(p)}
	}
}

func (k *key) equal(o *key) bool {
	return k.ports == o.ports && k.addresses[0] == o.addresses[0] && k.v6 == o.v6 && (!k.v6 || k.addresses == o.addresses)
}

func (k *key) ends() (local, remote netip.AddrPort) {
	var p [32]byte
	for i, a := range k.addresses {
		be.PutUint64(p[8*i:], a)
	}
	from, to := netip.AddrFrom4([4]byte(p[:])), netip.AddrFrom4([4]byte(p[4:]))
	if k.v6 {
		from, to = netip.AddrFrom16([16]byte(p[:])), netip.AddrFrom16([16]byte(p[16:]))
	}
	return netip.AddrPortFrom(to, uint16(k.ports)), netip.AddrPortFrom(from, uint16(k.ports>>16))
}

// segment is a frame that has arrived. Its headers must be in the frame's first piece, which the
// switch copies for each receiver.
type segment struct {
	key
	protocol uint8
	summed   []byte   // of the first piece, from the IP addresses on
	first    []byte   // of it, from the transport header on; after parse, from the payload on
	rest     [][]byte // the other pieces
	length   int      // of first and rest

	seq, ack     uint32
	window       uint16
	flags        uint8
	stamped      bool // it has timestamps
	tsVal, tsEcr uint32
	sacks        []byte // blocks of 8 bytes
	offer        offer  // of a SYN
}

// offer is what the options of a SYN say.
type offer struct {
	mss          uint16
	scale        uint8
	scales, sack bool
}

// open reads the IP header and the ports; false unless the frame is a whole IP packet without
// options or extension headers.
func (s *segment) open(f *ether.Frame) bool {
	if len(f.Pieces) == 0 || len(f.Pieces[0]) < packet.HeaderSize+ipv4Size+packet.TCPSize {
		return false
	}
	head := f.Pieces[0]
	ip := head[packet.HeaderSize:]
	total, whole := f.Len-packet.HeaderSize, f.Segment == ether.Whole // else cutting writes lengths and checksums
	switch kind := be.Uint16(head[12:]); {
	case kind == packet.TypeIPv4 && ip[0] == 0x45 && be.Uint16(ip[6:])&0x3FFF == 0 && (!whole || offload.IntactIPv4(ip)):
		if whole {
			total = int(be.Uint16(ip[2:]))
		}
		s.protocol = ip[9]
		s.summed = ip[12:]
		s.first = ip[ipv4Size:]
		s.length = total - ipv4Size
		s.setAddresses(ip[12:ipv4Size])
	case kind == packet.TypeIPv6 && ip[0]>>4 == 6 && len(ip) >= ipv6Size+packet.TCPSize:
		if whole {
			total = ipv6Size + int(be.Uint16(ip[4:]))
		}
		s.protocol = ip[6]
		s.summed = ip[8:]
		s.first = ip[ipv6Size:]
		s.length = total - ipv6Size
		s.setAddresses(ip[8:ipv6Size])
	default:
		return false
	}
	padding := f.Len - packet.HeaderSize - total
	if padding < 0 || s.length < packet.TCPSize {
		return false
	}
	s.ports, s.rest = be.Uint32(s.first), f.Pieces[1:]
	if padding > 0 {
		s.trim(padding)
	}
	return true
}

// trim drops the last n bytes.
func (s *segment) trim(n int) {
	s.rest = slices.Clone(s.rest)
	for i := len(s.rest) - 1; i >= 0; i-- {
		cut := min(n, len(s.rest[i]))
		s.rest[i], n = s.rest[i][:len(s.rest[i])-cut], n-cut
	}
	s.summed, s.first = s.summed[:len(s.summed)-n], s.first[:len(s.first)-n]
}

// intact verifies the checksum, which covers a pseudo-header.
func (s *segment) intact(f *ether.Frame) bool {
	return f.Checksum || f.Valid || offload.Verify(uint16(s.length)+uint16(s.protocol), s.summed, s.rest)
}

// parse reads the TCP header; false if it is malformed.
func (s *segment) parse() bool {
	h := s.first
	size := int(h[12]>>4) * 4
	if size < packet.TCPSize || size > len(h) {
		return false
	}
	s.seq = be.Uint32(h[4:])
	s.ack = be.Uint32(h[8:])
	s.flags = h[13]
	s.window = be.Uint16(h[14:])
	s.first = h[size:]
	s.length = s.length - size
	s.stamped = false
	s.sacks = nil
	o := h[packet.TCPSize:size]
	if len(o) >= timestampsSize && be.Uint32(o) == timestampsFirst {
		s.stamped = true
		s.tsVal = be.Uint32(o[4:])
		s.tsEcr = be.Uint32(o[8:])
		o = o[timestampsSize:]
	}
	s.offer = offer{}
	return len(o) == 0 || s.parseOptions(o)
}

func (s *segment) parseOptions(o []byte) bool {
	for len(o) > 0 && o[0] != optionEnd {
		if o[0] == optionNOP {
			o = o[1:]
			continue
		}
		if len(o) < 2 || o[1] < 2 || int(o[1]) > len(o) {
			return false
		}
		switch kind, v := o[0], o[2:o[1]]; {
		case kind == optionMSS && len(v) == 2:
			s.offer.mss = be.Uint16(v)
		case kind == optionScale && len(v) == 1:
			s.offer.scales, s.offer.scale = true, min(v[0], maxScale)
		case kind == optionSACKPermitted:
			s.offer.sack = true
		case kind == optionSACK && len(v)%8 == 0:
			s.sacks = v
		case kind == optionTimestamps && len(v) == 8:
			s.stamped, s.tsVal, s.tsEcr = true, be.Uint32(v), be.Uint32(v[4:])
		}
		o = o[o[1]:]
	}
	return true
}

// span is the sequence space that the segment takes.
func (s *segment) span() int64 { return int64(s.length) + int64(s.flags&flagFIN) }

// copyTo puts n bytes of the payload, after the first skip, into a ring.
func (s *segment) copyTo(r *ring, at int64, skip, n int) {
	if to := r.room(at); skip == 0 && n == s.length && n <= len(to) {
		to = to[copy(to, s.first):]
		for _, p := range s.rest {
			to = to[copy(to, p):]
		}
		return
	}
	for p, i := s.first, 0; ; p, i = s.rest[i], i+1 {
		if skip < len(p) {
			part := p[skip:min(len(p), skip+n)]
			r.put(at, part)
			at, n = at+int64(len(part)), n-len(part)
			if n == 0 {
				return
			}
		}
		skip = max(skip-len(p), 0)
	}
}

// offsetOf converts a sequence number to the offset that is closest to near. base is the sequence number of offset 0.
func offsetOf(seq, base uint32, near int64) int64 { return near + int64(int32(seq-base-uint32(near))) }

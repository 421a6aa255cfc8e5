package packet_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

func frame4(payload int) []byte {
	segment := nettest.Segment(ip4A, ip4B, 1, 0x18, make([]byte, payload))
	return nettest.Ethernet(macB, macA, packet.TypeIPv4, nettest.IP(ip4A, ip4B, 0, 6, nil, segment))
}

func TestOffloadIsMadeExact(t *testing.T) {
	var p packet.Packet
	cut := ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, HeaderLen: 200, SegmentSize: 1000}

	f := nettest.Frame(frame4(3000))
	f.Offload = cut
	require.NoError(t, p.Open(&f))
	require.EqualValues(t, 66, p.HeaderLen, "the sender's word is a hint only")
	require.Equal(t, 52+1000, p.Largest())
	p.Retag(5)
	require.EqualValues(t, 70, p.HeaderLen)
	require.EqualValues(t, 38, p.CsumStart)
	require.Equal(t, 52+1000, p.Largest())

	f = nettest.Frame(frame4(1000))
	f.Offload = cut
	require.NoError(t, p.Open(&f))
	require.Equal(t, ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16}, p.Offload, "nothing to cut")

	f.Offload = ether.Offload{Valid: true, CsumStart: 9999, HeaderLen: 9999}
	require.NoError(t, p.Open(&f))
	require.Equal(t, ether.Offload{Valid: true}, p.Offload, "nothing to do")
}

func TestOffloadThatIsNotTrueIsRefused(t *testing.T) {
	good := ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, SegmentSize: 100}
	for name, change := range map[string]func(o *ether.Offload, raw []byte){
		"no checksum":                func(o *ether.Offload, _ []byte) { o.Checksum = false },
		"start in Ethernet":          func(o *ether.Offload, _ []byte) { o.CsumStart = 13 },
		"field beyond the headers":   func(o *ether.Offload, _ []byte) { o.CsumOffset = 0xFFFF },
		"start beyond the end":       func(o *ether.Offload, _ []byte) { o.CsumStart = 0xFFFF },
		"start not at the transport": func(o *ether.Offload, _ []byte) { o.CsumStart = 30 },
		"other field":                func(o *ether.Offload, _ []byte) { o.CsumOffset = 6 },
		"segments of nothing":        func(o *ether.Offload, _ []byte) { o.SegmentSize = 0 },
		"too many segments":          func(o *ether.Offload, _ []byte) { o.SegmentSize = 1 },
		"IPv6":                       func(o *ether.Offload, _ []byte) { o.Segment = ether.TCP6 },
		"UDP":                        func(o *ether.Offload, _ []byte) { o.Segment, o.CsumOffset = ether.UDP, 6 },
		"unknown segmentation":       func(o *ether.Offload, _ []byte) { o.Segment = 77 },
		"a fragment":                 func(_ *ether.Offload, raw []byte) { raw[14+6] = 0x20 },
		"short TCP header":           func(_ *ether.Offload, raw []byte) { raw[34+12] = 4 << 4 },
		"other protocol":             func(_ *ether.Offload, raw []byte) { raw[14+9] = 17 },
	} {
		raw := frame4(3000)
		f := nettest.Frame(raw)
		f.Offload = good
		var p packet.Packet
		require.NoError(t, p.Open(&f))
		change(&f.Offload, raw)
		require.ErrorIs(t, p.Open(&f), packet.ErrMalformed, name)
	}
}

// TestChecksumsGoNowhereElse: only a TCP or UDP checksum may be left to be written. At
// another place it would change an address or a port after the switch has checked it.
func TestChecksumsGoNowhereElse(t *testing.T) {
	datagram := nettest.Ethernet(macB, macA, packet.TypeIPv4, nettest.IP(ip4A, ip4B, 0, 17, nil, nettest.Datagram(ip4A, ip4B, 68, 67, make([]byte, 300))))
	advert := nettest.Ethernet(macB, macA, packet.TypeIPv6, nettest.IP(ip6A, ip6B, 0, 58, nil, make([]byte, 300)))
	arp := nettest.Ethernet(macB, macA, packet.TypeARP, make([]byte, 300))
	for name, c := range map[string]struct {
		raw           []byte
		start, offset uint16
		ok            bool
	}{
		"TCP":                      {frame4(300), 34, 16, true},
		"UDP":                      {datagram, 34, 6, true},
		"the sender's address":     {datagram, 14, 12, false},
		"the sender's port":        {datagram, 34, 0, false},
		"the address in an advert": {advert, 54, 8, false},
		"the address in ARP":       {arp, 14, 14, false},
		"from IP on":               {frame4(300), 14, 36, false},
		"from behind TCP on":       {frame4(300), 54, 16, false},
	} {
		f := nettest.Frame(c.raw)
		f.Offload = ether.Offload{Checksum: true, CsumStart: c.start, CsumOffset: c.offset}
		var p packet.Packet
		err := p.Open(&f)
		if c.ok {
			require.NoError(t, err, name)
		} else {
			require.ErrorIs(t, err, packet.ErrMalformed, name)
		}
	}
}

// FuzzOpen takes any bytes, in pieces cut anywhere, with any offload words.
func FuzzOpen(f *testing.F) {
	f.Add(frame4(300), 20, uint16(34), uint16(16), uint16(100), byte(ether.TCP4))
	f.Add(nettest.Tag(frame4(10), 5), 0, uint16(38), uint16(16), uint16(0), byte(0))
	f.Fuzz(func(t *testing.T, raw []byte, cut int, start, offset, size uint16, segment byte) {
		frame := nettest.Frame(raw, cut)
		frame.Offload = ether.Offload{Checksum: true, CsumStart: start, CsumOffset: offset, SegmentSize: size, Segment: ether.Segmentation(segment)}
		var p packet.Packet
		if p.Open(&frame) != nil {
			return
		}
		require.Equal(t, raw, data(&p))
		p.Transport()
		p.Untag()
		p.Retag(1)
		require.LessOrEqual(t, int(p.CsumStart)+int(p.CsumOffset)+2, len(p.Head))
		require.LessOrEqual(t, int(p.HeaderLen), len(p.Head))
	})
}

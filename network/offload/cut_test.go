package offload

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// large is a frame that is to be cut.
type large struct {
	payload      []byte
	size         uint16
	v6, udp, tag bool
	options      []byte
	flags        byte
	cuts         []int
}

// frame builds it and says how long the headers are.
func (l large) frame() (ether.Frame, int) {
	from, to, etherType := ip4A, ip4B, uint16(packet.TypeIPv4)
	o := ether.Offload{Checksum: true, Segment: ether.TCP4, SegmentSize: l.size, CsumOffset: 16, CsumStart: 34}
	if l.v6 {
		from = ip6A
		to = ip6B
		etherType = packet.TypeIPv6
		o.Segment = ether.TCP6
		o.CsumStart = 54
	}
	o.CsumStart += uint16(len(l.options))
	header, protocol, transport := 32, byte(nettest.TCP), []byte(nil)
	if l.udp {
		header = 8
		protocol = nettest.UDP
		o.Segment = ether.UDP
		o.CsumOffset = 6
		transport = nettest.Datagram(from, to, 1000, 2000, l.payload)
	} else {
		transport = nettest.Segment(from, to, 0xFFFFF000, l.flags, l.payload)
	}
	raw := nettest.Ethernet(macB, macA, etherType, nettest.IP(from, to, 60, protocol, l.options, transport))
	if l.tag {
		raw = nettest.Tag(raw, 0x2007)
		o.CsumStart += 4
	}
	f := nettest.Frame(raw, l.cuts...)
	f.Offload = o
	return f, int(o.CsumStart) + header
}

func draw(t *rapid.T) large {
	l := large{
		payload: rapid.SliceOfN(rapid.Byte(), 0, 4000).Draw(t, "payload"),
		size:    rapid.Uint16Range(2, 1400).Draw(t, "size"),
		v6:      rapid.Bool().Draw(t, "v6"),
		udp:     rapid.Bool().Draw(t, "udp"),
		tag:     rapid.Bool().Draw(t, "tag"),
		flags:   rapid.Byte().Draw(t, "flags"),
		cuts:    rapid.SliceOfN(rapid.IntRange(0, 4200), 0, 10).Draw(t, "cuts"),
	}
	slices.Sort(l.cuts)
	if rapid.Bool().Draw(t, "options") {
		l.options = []byte{1, 1, 1, 0}
		if l.v6 {
			l.options = []byte{nettest.TCP, 0, 1, 4, 0, 0, 0, 0}
			if l.udp {
				l.options[0] = nettest.UDP
			}
		}
	}
	return l
}

// Whatever is cut is right by itself, and joined it is what it was.
func TestSegmentsJoined(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := draw(t)
		f, header := l.frame()
		to := &nettest.Sink{Takes: bare}
		r, err := send(t, to, f)
		require.NoError(t, err)
		got := to.Take()
		require.EqualValues(t, len(got), r.Frames)
		require.Len(t, got, max(1, (len(l.payload)+int(l.size)-1)/int(l.size)))
		joined := []byte{}
		for i, g := range got {
			require.Zero(t, g.Offload)
			require.LessOrEqual(t, len(g.Data), header+int(l.size))
			read, err := nettest.Parse(g.Data)
			require.NoError(t, err)
			require.Equal(t, l.tag, read.Tagged)
			if !l.v6 {
				require.Equal(t, uint16(0xFFFE+i), read.ID)
			}
			if !l.udp {
				require.Equal(t, 0xFFFFF000+uint32(len(joined)), binary.BigEndian.Uint32(read.Header[4:]))
				require.Equal(t, flagsOf(l.flags, i == 0, i == len(got)-1), read.Header[13])
				require.Equal(t, slices.Concat(f.Pieces...)[header-12:header], read.Header[20:], "options")
			}
			joined = append(joined, read.Payload...)
		}
		require.Equal(t, append([]byte{}, l.payload...), joined)
	})
}

// More segments than a batch holds.
func TestLargeFramesInManyPieces(t *testing.T) {
	payload := make([]byte, 60000)
	for i := range payload {
		payload[i] = byte(i * 7 >> 3)
	}
	for _, size := range []uint16{100, 1400, 30000} {
		l := large{payload: payload, size: size}
		for at := 60; at < 60000; at += 59 {
			l.cuts = append(l.cuts, at)
		}
		f, _ := l.frame()
		to := &nettest.Sink{Takes: ether.Features{MTU: 32000}}
		_, err := send(t, to, f)
		require.NoError(t, err)
		joined := []byte{}
		for _, g := range to.Take() {
			read, err := nettest.Parse(g.Data)
			require.NoError(t, err)
			joined = append(joined, read.Payload...)
		}
		require.Equal(t, payload, joined)
	}
}

// More pieces than a batch holds.
func TestManyPieces(t *testing.T) {
	raw := nettest.Ethernet(macB, macA, 0x1234, make([]byte, 1400))
	var cuts []int
	for at := range packet.MaxPieces - 1 {
		cuts = append(cuts, at)
	}
	f := nettest.Frame(raw, cuts...)
	var p packet.Packet
	require.NoError(t, p.Open(&f))
	to := &nettest.Sink{Takes: bare}
	b := new(Batch)
	b.Begin(to)
	for range 5 {
		require.NoError(t, b.Add(&p))
	}
	require.EqualValues(t, 5, b.End().Frames)
	for _, g := range to.Take() {
		require.Equal(t, raw, g.Data)
	}
}

// flagsOf: FIN and PSH belong to the end, CWR to the beginning.
func flagsOf(all byte, first, last bool) byte {
	if !last {
		all &= 0b1111_0110
	}
	if !first {
		all &= 0b0111_1111
	}
	return all
}

// FuzzBatch sends any bytes with any offload words to a port that takes nothing
// and to one that takes all.
func FuzzBatch(f *testing.F) {
	for _, l := range []large{{payload: make([]byte, 500), size: 100}, {payload: make([]byte, 500), size: 9, v6: true, udp: true, tag: true}} {
		frame, _ := l.frame()
		f.Add(slices.Concat(frame.Pieces...), 60, frame.CsumStart, frame.CsumOffset, frame.SegmentSize, byte(frame.Segment))
	}
	f.Fuzz(func(t *testing.T, raw []byte, cut int, start, offset, size uint16, segment byte) {
		frame := nettest.Frame(raw, cut)
		frame.Offload = ether.Offload{Checksum: true, CsumStart: start, CsumOffset: offset, SegmentSize: size, Segment: ether.Segmentation(segment)}
		for _, takes := range []ether.Features{bare, nettest.All} {
			to := &nettest.Sink{Takes: takes}
			r, err := send(t, to, frame)
			got := to.Take()
			require.EqualValues(t, len(got), r.Frames)
			require.LessOrEqual(t, len(got), packet.MaxSegments)
			require.Equal(t, err == nil, len(got) > 0)
			for _, g := range got {
				require.Equal(t, raw[:12], g.Data[:12])
				if g.Segment == ether.Whole {
					require.LessOrEqual(t, len(g.Data), 1518)
				}
			}
		}
	})
}

// TestPacketIsUsedAgain: a sender opens its next frame in the same Packet, while the segments of
// the last still wait in the batch.
func TestPacketIsUsedAgain(t *testing.T) {
	for _, size := range []uint16{50, 1000} {
		var b Batch
		var p packet.Packet
		var want, got []byte
		sink := &nettest.Sink{Takes: ether.Features{Checksum: true, MTU: 1500}}
		b.Begin(sink)
		for i := range byte(3) {
			payload := slices.Repeat([]byte{i}, 1200)
			f, _ := large{payload: payload, size: size}.frame()
			require.NoError(t, p.Open(&f))
			require.NoError(t, b.Add(&p))
			want = append(want, payload...)
		}
		b.End()
		for _, f := range sink.Take() {
			got = append(got, f.Data[66:]...)
		}
		require.True(t, slices.Equal(want, got), "segments of %d bytes", size)
	}
}

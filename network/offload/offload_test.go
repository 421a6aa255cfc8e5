package offload

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

var (
	macA = ether.MAC{0x52, 0x54, 0, 0, 0, 0xA}
	macB = ether.MAC{0x52, 0x54, 0, 0, 0, 0xB}
	ip4A = netip.MustParseAddr("192.0.2.10")
	ip4B = netip.MustParseAddr("192.0.2.11")
	ip6A = netip.MustParseAddr("2001:db8::a")
	ip6B = netip.MustParseAddr("2001:db8::b")
	// bare is what a card without any offload takes.
	bare = ether.Features{MTU: 1500}
)

// send puts one frame through a batch.
func send(t require.TestingT, to ether.Port, f ether.Frame) (Result, error) {
	var p packet.Packet
	if err := p.Open(&f); err != nil {
		return Result{}, err
	}
	b := new(Batch)
	b.Begin(to)
	err := b.Add(&p)
	return b.End(), err
}

func TestSumAgainstThePlainOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pieces := rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 70), 0, 6).Draw(t, "pieces")
		var s sum
		for _, piece := range pieces {
			s.add(piece)
		}
		require.Equal(t, nettest.Sum(slices.Concat(pieces...)), s.total())
	})
	var s sum
	s.add(bytes.Repeat([]byte{0xFF}, 65535))
	require.Equal(t, nettest.Sum(bytes.Repeat([]byte{0xFF}, 65535)), s.total())
}

// A datagram of DNS: IP and UDP checksums as computed by hand.
func TestChecksumOfAKnownDatagram(t *testing.T) {
	raw := nettest.Ethernet(macB, macA, packet.TypeIPv4, []byte{
		0x45, 0, 0, 32, 0, 1, 0, 0, 64, 17, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2,
		0x10, 0, 0, 53, 0, 12, 0x14, 0x20, // the pseudo-header's sum: 0A00+0001+0A00+0002+0011+000C
		'a', 'b', 'c', 'd',
	})
	f := nettest.Frame(raw)
	f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 6}
	to := &nettest.Sink{Takes: bare}
	_, err := send(t, to, f)
	require.NoError(t, err)
	// 1420 + 1000 + 0035 + 000C + 6162 + 6364 = E927
	require.Equal(t, []byte{0x16, 0xD8}, to.Take()[0].Data[40:42])
}

func TestChecksumIsNeverZero(t *testing.T) {
	datagram := nettest.Datagram(ip4A, ip4B, 1, 2, []byte{0, 0})
	binary.BigEndian.PutUint16(datagram[8:], ^nettest.Sum(datagram))
	f := nettest.Frame(nettest.Ethernet(macB, macA, packet.TypeIPv4, nettest.IP(ip4A, ip4B, 0, nettest.UDP, nil, datagram)))
	f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 6}
	to := &nettest.Sink{Takes: bare}
	_, err := send(t, to, f)
	require.NoError(t, err)
	require.Equal(t, []byte{0xFF, 0xFF}, to.Take()[0].Data[40:42])
}

func TestWhatThePortTakesIsPassedOn(t *testing.T) {
	f, _ := large{payload: make([]byte, 5000), size: 1000}.frame()
	to := &nettest.Sink{Takes: nettest.All}
	r, err := send(t, to, f)
	require.NoError(t, err)
	require.Equal(t, Result{Frames: 1, Bytes: uint64(f.Len)}, r)
	got := to.Take()
	require.Equal(t, slices.Concat(f.Pieces...), got[0].Data)
	require.EqualValues(t, 1000, got[0].SegmentSize)

	to.Takes.TCP4 = false
	_, err = send(t, to, f)
	require.NoError(t, err)
	got = to.Take()
	require.Len(t, got, 5)
	require.Equal(t, ether.Offload{Checksum: true, CsumStart: f.CsumStart, CsumOffset: 16}, got[0].Offload, "cut here, summed up there")
}

func TestTooLarge(t *testing.T) {
	f, _ := large{payload: make([]byte, 5000), size: 1449}.frame() // 20 of IP, 32 of TCP
	to := &nettest.Sink{Takes: nettest.All}
	_, err := send(t, to, f)
	require.ErrorIs(t, err, ErrTooLarge)
	f.SegmentSize--
	_, err = send(t, to, f)
	require.NoError(t, err)
	to.Take()
	_, err = send(t, to, nettest.Frame(make([]byte, 1515)))
	require.ErrorIs(t, err, ErrTooLarge)
	require.Empty(t, to.Take())
}

func TestNoRoom(t *testing.T) {
	f, _ := large{payload: make([]byte, 5000), size: 1000}.frame()
	r, err := send(t, &nettest.Sink{Takes: bare, Room: 2}, f)
	require.NoError(t, err)
	require.Equal(t, Result{Frames: 2, Bytes: 2 * (66 + 1000), NoRoom: 3}, r)
}

// TestEndWith: the port gets the same as by Add and End.
func TestEndWith(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		takes := rapid.SampledFrom([]ether.Features{bare, nettest.All, {Checksum: true, MTU: 600}}).Draw(t, "port")
		room := rapid.IntRange(0, 2).Draw(t, "room")
		plain, short := &nettest.Sink{Takes: takes, Room: room}, &nettest.Sink{Takes: takes, Room: room}
		a, b := new(Batch), new(Batch)
		a.Begin(plain)
		b.Begin(short)
		var p packet.Packet
		open := func() {
			payload := rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "payload")
			f, _ := large{payload: bytes.Repeat(payload, rapid.IntRange(1, 60).Draw(t, "times")), size: 1000}.frame()
			if rapid.Bool().Draw(t, "without offloads") {
				f.Offload = ether.Offload{}
			}
			require.NoError(t, p.Open(&f))
		}
		if rapid.Bool().Draw(t, "another comes first") {
			open()
			require.Equal(t, a.Add(&p), b.Add(&p))
		}
		open()
		wantErr := a.Add(&p)
		got, err := b.EndWith(&p)
		require.Equal(t, wantErr, err)
		require.Equal(t, a.End(), got)
		require.Equal(t, plain.Take(), short.Take())
	})
}

func TestNothingIsAllocated(t *testing.T) {
	f, _ := large{payload: make([]byte, 60000), size: 1448}.frame()
	var p packet.Packet
	b := new(Batch)
	var to ether.Port = null{}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		_ = p.Open(&f)
		b.Begin(to)
		_ = b.Add(&p)
		b.End()
	}))
}

type null struct{}

func (null) Send(batch []ether.Frame) int { return len(batch) }
func (null) Features() ether.Features     { return bare }

func BenchmarkCut64K(b *testing.B) {
	f, _ := large{payload: make([]byte, 60000), size: 1448}.frame()
	var p packet.Packet
	batch := new(Batch)
	b.SetBytes(int64(f.Len))
	b.ReportAllocs()
	for b.Loop() {
		_ = p.Open(&f)
		batch.Begin(null{})
		_ = batch.Add(&p)
		batch.End()
	}
}

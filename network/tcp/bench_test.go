package tcp

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/packet"
)

// direct is a link that delivers whole frames in the sender's call.
type direct struct {
	to     *Host
	frame  [1]ether.Frame
	pieces [2][]byte
	bytes  []byte
}

func (*direct) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, MTU: 1500}
}

func (d *direct) Send(frames []ether.Frame) int {
	for _, f := range frames {
		d.bytes = d.bytes[:0]
		for _, p := range f.Pieces {
			d.bytes = append(d.bytes, p...)
		}
		head := min(len(d.bytes), packet.HeadSize)
		d.pieces = [2][]byte{d.bytes[:head], d.bytes[head:]}
		d.frame[0] = f
		d.frame[0].Pieces = d.pieces[:]
		d.to.Input(d.frame[:], func(*ether.Frame) {})
	}
	return len(frames)
}

// cleanTransfer returns a function that moves so many bytes through a connection over direct links.
func cleanTransfer(t testing.TB, size int) func() {
	var links [2]direct
	var hosts [2]*Host
	for i := range hosts {
		hosts[i] = NewHost(Config{Link: &links[i], MAC: macs[i], Router: &router{own: ip4[i], mac: macs[1-i]}})
		links[1-i].to = hosts[i]
		t.Cleanup(hosts[i].Close)
	}
	l := hosts[1].Listen(port)
	a, err := hosts[0].Dial(t.Context(), ip4[0], netip.AddrPortFrom(ip4[1], port))
	require.NoError(t, err)
	b, err := l.Accept()
	require.NoError(t, err)
	data := make([]byte, size)
	return func() {
		_, err := a.Write(data)
		for got, n := 0, 0; got < size && err == nil; got += n {
			n, err = b.Read(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestTransferAllocatesNothing(t *testing.T) {
	transfer := cleanTransfer(t, 32<<10)
	for range 100 {
		transfer()
	}
	require.Zero(t, testing.AllocsPerRun(100, transfer))
}

func benchmarkTransfer(b *testing.B, size int) {
	transfer := cleanTransfer(b, size)
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for b.Loop() {
		transfer()
	}
}

func BenchmarkTransfer3K(b *testing.B)  { benchmarkTransfer(b, 2*1448) }
func BenchmarkTransfer32K(b *testing.B) { benchmarkTransfer(b, 32<<10) }

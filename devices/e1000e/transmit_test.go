package e1000e_test

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/nettest"
)

func TestTransmit(t *testing.T) {
	d := newDriver(t)
	octets := 0
	for i := range 2 * ringSize {
		frame := plain(other, own, 60+200*i)
		d.send(frame, uint32(i%2)*data, 0)
		require.Equal(t, [][]byte{frame}, d.sent())
		require.NotZero(t, d.get(ICR)&TXDW)
		octets += len(frame) + 4
	}
	require.EqualValues(t, 2*ringSize, d.get(GPTC))
	require.Equal(t, []uint32{uint32(octets), 0, 0}, []uint32{d.get(GOTCL), d.get(GOTCL + 4), d.get(GOTCL)})
}

func TestSecondQueue(t *testing.T) {
	d := newDriver(t)
	d.put(txBuffers, plain(other, own, 60))
	d.queue(txBuffers, EOP<<24|60, 0)
	d.set(TDBAL+0x100, txRing)
	d.set(TDLEN+0x100, 128)
	d.set(TDT+0x100, 1)
	require.Len(t, d.sent(), 1)
	require.Zero(t, d.get(ICR)&TXDW, "no report was asked for")
}

func TestTransmitChecksumsAndTag(t *testing.T) {
	d := newDriver(t)
	frame, tcp := ipFrame(other, own, ipv4, nettest.TCP, pattern(101))
	want := finished(frame, tcp, 16)
	d.send(frame, (IC|VLE)<<24|(tcp+16)<<16, tcp<<8|5<<16)
	d.set(CTRL, VME)
	clear(frame[24:26])
	d.context(tcp, 0, 0)
	d.send(frame, data|VLE<<24, (IXSM|TXSM)<<8|0x2005<<16)
	d.send(frame, data, 0)
	require.Equal(t, [][]byte{want, nettest.Tag(want, 0x2005), frame}, d.sent())
}

func TestSegmentation(t *testing.T) {
	const mss = 1000
	d := newDriver(t)
	d.set(CTRL, VME)
	for _, a := range [][2]netip.Addr{ipv4, ipv6} {
		for size, tagged := range map[int]uint32{1: 0, mss: VLE, mss + 1: 0, 65000: VLE} {
			frame, tcp := ipFrame(other, own, a, nettest.TCP, pattern(size))
			// The prototype has no lengths, also not in the sum of its pseudo-header.
			be.PutUint16(frame[tcp+16:], nettest.Sum(append(append(a[0].AsSlice(), a[1].AsSlice()...), 0, nettest.TCP)))
			if a[0].Is4() {
				clear(frame[16:18])
				clear(frame[24:26])
			} else {
				clear(frame[18:20])
			}
			d.context(tcp, TSE, mss)
			d.send(frame, data|(TSE|tagged)<<24, (IXSM|TXSM)<<8|5<<16)
			var payload []byte
			segments := d.sent()
			for _, s := range segments {
				r, err := nettest.Parse(s)
				require.NoError(t, err)
				require.Equal(t, tagged != 0, r.Tagged)
				require.EqualValues(t, 1000+len(payload), be.Uint32(r.Header[4:]))
				payload = append(payload, r.Payload...)
			}
			require.Equal(t, pattern(size), payload)
			require.Len(t, segments, (size+mss-1)/mss)
			require.Equal(t, []uint32{uint32(len(segments)), 1}, []uint32{d.get(GPTC), d.get(TSCTC)})
		}
	}
}

func TestImpossibleFramesAreDropped(t *testing.T) {
	d := newDriver(t)
	frame, tcp := ipFrame(other, own, ipv4, nettest.TCP, pattern(100))
	d.send(frame[:13], 0, 0)
	d.send(plain(other, own, 70000), data, 0)
	d.send(frame, data|TSE<<24, 0) // without an MSS
	d.context(tcp, TSE, 10)
	d.send(frame[:tcp+25], data|TSE<<24, 0)
	d.send(plain(other, own, 100), data|TSE<<24, 0)
	require.Empty(t, d.sent())
	require.Zero(t, d.get(GPTC))
}

// A full ring of the largest size is served in turns, whether its frames end or not.
func TestTurnsAreBounded(t *testing.T) {
	const size = 0xF_FF80 / 16
	for _, command := range []uint64{EOP, 0} {
		d := newDriver(t)
		d.put(txRing, plain(other, own, 60))
		var ring []byte
		for range size {
			ring = le.AppendUint64(le.AppendUint64(ring, txRing), command<<24|60)
		}
		d.put(txBuffers, ring)
		d.set(TDBAL, txBuffers)
		d.set(TDLEN, 16*size)
		d.set(TDT, 8192)
		require.EqualValues(t, 1024, d.get(TDH))
		d.clock.Advance(0)
		require.EqualValues(t, 8192, d.get(TDH))
		require.Len(t, d.sent(), 8192*int(command))
	}
}

// FreeBSD keeps its checksum context across TSO. A driver may also use the TSO context for plain TCP.
func TestChecksumsAfterSegmentationContext(t *testing.T) {
	d := newDriver(t)
	udp4, at4 := ipFrame(other, own, ipv4, nettest.UDP, pattern(101))
	tcp4, _ := ipFrame(other, own, ipv4, nettest.TCP, pattern(101))
	udp6, at6 := ipFrame(other, own, ipv6, nettest.UDP, pattern(101))
	want := [][]byte{finished(udp4, at4, 6), finished(tcp4, at4, 16), finished(udp6, at6, 6), udp6[:at6+7]}
	clear(tcp4[24:26])
	d.queue(uint64(at4)<<32|uint64(at4+6)<<40, DEXT<<24, 0)
	d.context(at4, TSE, 1000)
	d.send(udp4, data, TXSM<<8)
	d.send(tcp4, data, (IXSM|TXSM)<<8)
	d.send(udp6, data, TXSM<<8)
	d.send(udp6[:at6+7], data, (IXSM|TXSM)<<8)
	require.Equal(t, want, d.sent())
}

package ether

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// segment is a TCP segment from a port, with 100 bytes of payload. ports is where they begin.
func segment(v6, tagged bool, port uint16) (b []byte, ip, ports int) {
	b = []byte{2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2}
	if tagged {
		b = append(b, 0x81, 0, 0, 7)
	}
	ip = len(b) + 2
	if v6 {
		b = append(append(b, 0x86, 0xDD, 0x60, 0, 0, 0, 0, 120, 6, 64), make([]byte, 32)...)
	} else { // with one word of options
		b = append(b, 8, 0, 0x46, 0, 0, 144, 0, 0, 0x40, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2, 1, 1, 1, 1)
	}
	ports = len(b)
	return append(binary.BigEndian.AppendUint16(b, port), make([]byte, 118)...), ip, ports
}

func flipped(b []byte, at int) []byte {
	b = slices.Clone(b)
	b[at] ^= 1
	return b
}

func TestWhatIsHashed(t *testing.T) {
	for _, v6 := range []bool{false, true} {
		for _, tagged := range []bool{false, true} {
			b, ip, ports := segment(v6, tagged, 5000)
			first, end := ip+12, ip+20
			if v6 {
				first, end = ip+8, ip+40
			}
			for at := range b {
				mac, address, port := at < 12, at >= first && at < end, at >= ports && at < ports+4
				if !mac && !address && at < ports {
					continue // lengths and types
				}
				for l, counts := range map[Layers]bool{Layer2: mac, Layer23: mac || address, Layer34: address || port} {
					require.Equal(t, counts, l.Hash(b) != l.Hash(flipped(b, at)), "IPv6 %v, tag %v, layers %d, byte %d", v6, tagged, l, at)
				}
			}
		}
	}
}

func TestFragmentsStayTogether(t *testing.T) {
	first, ip, _ := segment(false, false, 1)
	last, _, _ := segment(false, false, 2)
	first[ip+6], last[ip+7] = 0x20, 185
	require.Equal(t, Layer34.Hash(first), Layer34.Hash(last))
	require.NotEqual(t, Layer34.Hash(first), Layer34.Hash(flipped(first, ip+19)))
}

func TestOtherFramesAreHashedByMAC(t *testing.T) {
	arp, _, _ := segment(false, false, 1)
	arp[13] = 6
	require.NotEqual(t, Layer34.Hash(arp), Layer34.Hash(flipped(arp, 11)))
	require.Equal(t, Layer34.Hash(arp), Layer34.Hash(flipped(arp, 29)))
}

func TestFlowHashTakesFlowAndAllocatesNothing(t *testing.T) {
	b, _, _ := segment(true, true, 1)
	f := Frame{Pieces: [][]byte{b[:18], b[18:]}, Len: len(b)}
	require.Zero(t, testing.AllocsPerRun(10, func() { f.FlowHash() }))
	f.Flow = 7
	require.EqualValues(t, 7, f.FlowHash())
}

func TestMemberAndQueueAreIndependent(t *testing.T) {
	const flows, members, queues = 4096, 2, 4
	var low, high, counted [members][queues]int
	for port := range uint16(flows) {
		b, _, _ := segment(false, false, 32768+port)
		h := Layer34.Hash(b)
		low[Member(h, members)][h%queues]++
		high[Member(h, members)][uint64(h)*queues>>32]++
		counted[Member(uint32(port), members)][port%queues]++ // a sender that counts its flows
	}
	for _, cells := range slices.Concat(low[:], high[:], counted[:]) {
		for _, n := range cells {
			require.InEpsilon(t, flows/members/queues, n, 0.2)
		}
	}
}

// How a sender cuts a frame into pieces does not change its hash.
func FuzzFlowHash(f *testing.F) {
	for cut := range uint8(90) {
		b, _, _ := segment(cut&1 != 0, cut&2 != 0, 1)
		f.Add(b, cut)
		f.Add(b[:cut], cut/2)
	}
	f.Fuzz(func(t *testing.T, b []byte, cut uint8) {
		at := min(int(cut), len(b))
		frame := Frame{Pieces: [][]byte{b[:at], b[at:]}, Len: len(b)}
		require.Equal(t, Layer34.Hash(b), frame.FlowHash())
	})
}

package offload

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// onWire returns frames as a wire has them.
func onWire(t require.TestingT, frames ...ether.Frame) (all [][]byte) {
	var b Batch
	sink := &nettest.Sink{Takes: ether.Features{MTU: 1500}}
	b.Begin(sink)
	for i := range frames {
		var p packet.Packet
		require.NoError(t, p.Open(&frames[i]))
		require.NoError(t, b.Add(&p))
	}
	b.End()
	for _, f := range sink.Take() {
		all = append(all, f.Data)
	}
	return all
}

// merged merges frames, and cuts them again.
func merged(t require.TestingT, wire [][]byte) (again [][]byte, count int) {
	var m Merger
	var frames []ether.Frame
	for _, b := range wire {
		frames = append(frames, nettest.Frame(b))
	}
	for ; len(frames) > 0; count++ {
		f, n := m.Next(frames)
		frames = frames[n:]
		if n == 1 {
			again = append(again, f.Pieces[0])
		} else {
			again = append(again, onWire(t, *f)...)
		}
	}
	return again, count
}

func TestSegmentsAreMerged(t *testing.T) {
	for _, l := range []large{{}, {v6: true}, {tag: true}} {
		l.payload, l.size, l.flags = bytes.Repeat([]byte("abcdefg"), 9000), 1400, tcpACK|tcpPSH
		f, _ := l.frame()
		wire := onWire(t, f, f, f)
		again, count := merged(t, wire)
		require.Equal(t, 3, count)
		require.True(t, slices.EqualFunc(wire, again, bytes.Equal))
	}
}

// TestMergingLosesNothing: whatever has happened to the segments, cutting gives them back, the damaged
// ones as they were.
func TestMergingLosesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := large{v6: rapid.Bool().Draw(t, "v6"), tag: rapid.Bool().Draw(t, "tag"), size: rapid.Uint16Range(100, 1400).Draw(t, "size")}
		l.payload, l.flags = bytes.Repeat([]byte("abcdefg"), rapid.IntRange(400, 2000).Draw(t, "length")), tcpACK|rapid.Byte().Draw(t, "flags")&0x89
		f, headers := l.frame()
		wire := onWire(t, f)
		for range rapid.IntRange(1, 3).Draw(t, "faults") {
			i := rapid.IntRange(0, len(wire)-1).Draw(t, "frame")
			b := wire[i]
			switch rapid.IntRange(0, 3).Draw(t, "fault") {
			case 0:
				wire[0], wire[i] = b, wire[0]
			case 1:
				wire[i] = append(b, 0, 0)
			case 2: // keeps the checksums
				at := rapid.IntRange(0, headers/2-2).Draw(t, "word") * 2
				b[at], b[at+2] = b[at+2], b[at]
			default:
				b[rapid.IntRange(0, min(len(b)-1, 2*headers)).Draw(t, "byte")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
			}
		}
		again, _ := merged(t, wire)
		require.Equal(t, wire, again)
	})
}

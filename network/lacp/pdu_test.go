package lacp

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

func frameOf(b []byte) *ether.Frame { return &ether.Frame{Pieces: [][]byte{b}, Len: len(b)} }

func TestSender(t *testing.T) {
	good := lacpdu(end(2, 9, 10, working), end(1, 1, 1, 0))
	with := func(at int, b byte) []byte {
		c := slices.Clone(good)
		c[at] = b
		return c
	}
	for name, b := range map[string][]byte{
		"version 1": good, "version 2": append(with(15, 2), make([]byte, 40)...), "reserved bytes": with(33, 1), "another TLV type": with(16, 7),
	} {
		actor, ok := Sender(frameOf(b))
		require.True(t, ok, name)
		require.Equal(t, Info{0x8000, ether.MAC{2, 0, 0, 0, 0, 2}, 9, 0xFF, 10, working}, actor)
		require.Equal(t, "active aggregatable in-sync collecting distributing", actor.Flags.String())
	}
	for name, b := range map[string][]byte{
		"short": good[:123], "LLDP's address": with(5, 0x0E), "EtherType": with(13, 0xCC), "OAM": with(14, 3),
		"actor's length": with(17, 19), "partner's length": with(37, 0), "marker": marker(1),
	} {
		_, ok := Sender(frameOf(b))
		require.False(t, ok, name)
	}
}

func TestLayoutOfLACPDU(t *testing.T) {
	inRig(t, true, make([]Link, 2), func(r *rig) {
		r.join(0, 1)
		r.pass(1)
		want := lacpdu(unhex("ffff 020000000001 0001 8000 0002 3f"), end(2, 9, 11, working))
		copy(want[6:], unhex("020000000101"))
		sent := r.take(1)
		require.Equal(t, want, sent[len(sent)-1])
	})
}

func TestMarkerResponder(t *testing.T) {
	inRig(t, false, make([]Link, 2), func(r *rig) {
		r.take(0)
		r.take(1)
		r.arrive(1, marker(2))
		require.Empty(t, r.take(1), "a response gets none")
		r.arrive(1, marker(1))
		want := marker(2)
		copy(want[6:], unhex("020000000101"))
		require.Equal(t, [][]byte{want}, r.take(1))
		require.Empty(t, r.take(0))
		for range 100 {
			r.arrive(0, marker(1))
		}
		require.Len(t, r.take(0), 7)
	})
}

// FuzzReceive plays any frames on two links. Each has a byte before it that chooses the link and a delay.
func FuzzReceive(f *testing.F) {
	own := func(port byte) []byte { return append(unhex("ffff 020000000001 0001 8000 00"), port, willing) }
	f.Add(slices.Concat([]byte{0}, lacpdu(end(2, 9, 1, working), own(1)), []byte{1}, lacpdu(end(2, 9, 2, working), own(2)),
		[]byte{60}, lacpdu(end(3, 9, 1, working), own(1)), []byte{61}, marker(1), []byte{255, 1, 0x80}))
	f.Fuzz(func(t *testing.T, data []byte) {
		link := Link{Up: func() bool { return true }, Send: func(b []byte) { require.Len(t, b, 124) }}
		g := New(Config{System: ether.MAC{2, 0, 0, 0, 0, 1}, Fast: true, Links: []Link{link, link}, Changed: func([]Status) {}})
		now := time.Unix(1, 0)
		for b := range slices.Chunk(data, 125) {
			now = now.Add(time.Duration(b[0]/2) * 100 * time.Millisecond)
			g.Receive(int(b[0]%2), frameOf(b[1:]))
			require.Positive(t, g.step(now))
			if s := g.Status(); s[0].Actor.Flags.Has(Collecting) && s[1].Actor.Flags.Has(Collecting) {
				s0, s1 := s[0].Partner, s[1].Partner
				require.True(t, s0.System == s1.System && s0.Key == s1.Key && (s0.Flags&s1.Flags).Has(Synchronization), "one bond to two LAGs")
			}
		}
	})
}

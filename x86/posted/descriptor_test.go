package posted

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestTarget: in xAPIC mode the ID has 8 bits, which are bits 15:8 of NDST.
func TestTarget(t *testing.T) {
	wide := TargetOf(0xF2, 0x12345, true)
	require.EqualValues(t, 0xF2, wide.Vector())
	require.EqualValues(t, 0x12345, wide.APICID(true))
	old := TargetOf(0xF2, 7, false)
	require.EqualValues(t, 0x700<<32|0xF2<<16, old)
	require.EqualValues(t, 7, old.APICID(false))
}

// TestNotify: the first one sends, the next ones do not, and nobody does while
// the descriptor is closed.
func TestNotify(t *testing.T) {
	var d Descriptor
	notice := func() Notice {
		_, n := d.Notify()
		return n
	}
	require.False(t, d.Open(), "no target yet")
	require.Equal(t, NoticeWake, notice())
	require.False(t, d.Clear())
	d.Admit(TargetOf(0xF2, 0, true))
	require.True(t, d.Open())
	require.Equal(t, NoticeSend, notice())
	require.Equal(t, NoticeNone, notice())
	require.True(t, d.Clear())
	require.False(t, d.Clear())
	require.Equal(t, NoticeSend, notice())
	require.True(t, d.Suppress())
	require.False(t, d.Open())
	require.Equal(t, NoticeWake, notice())
	require.Equal(t, NoticeWake, notice())
	require.False(t, d.Suppress(), "suppressed ones leave no ON")
}

// TestTake takes each request once.
func TestTake(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var d Descriptor
		var want [8]uint32
		for _, v := range rapid.SliceOf(rapid.Byte()).Draw(t, "vectors") {
			d.Request(v)
			want[v/32] |= 1 << (v % 32)
		}
		for i := range uint32(8) {
			if got := d.Take(i); got != want[i] || d.Take(i) != 0 {
				t.Fatalf("word %d: %#x, want %#x, and then none", i, got, want[i])
			}
		}
	})
}

package backlog

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/network/ether"
)

// TestBacklogIsAQueue: frames of any size come out as they went in, and one is
// refused only when many wait.
func TestBacklogIsAQueue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b Queue
		defer b.Drop()
		var want [][]byte
		size := 0
		for range rapid.IntRange(0, 300).Draw(t, "steps") {
			if len(want) != 0 && rapid.IntRange(0, 2).Draw(t, "pop") == 0 {
				f := b.Front()
				require.True(t, bytes.Equal(want[0], f.Pieces[0]))
				require.Equal(t, len(want[0]), f.Len)
				b.Pop()
				size -= len(want[0])
				want = want[1:]
				continue
			}
			n := rapid.SampledFrom([]int{1, 60, 1500, 9000, 65000}).Draw(t, "size")
			p := bytes.Repeat([]byte{byte(len(want) + n)}, n)
			if !b.Push(&ether.Frame{Pieces: [][]byte{p[:n/2], p[n/2:]}, Len: n}) {
				require.Greater(t, size, maxBytes-3*65000)
				continue
			}
			want, size = append(want, p), size+n
		}
		require.Equal(t, len(want) == 0, b.Empty())
	})
}

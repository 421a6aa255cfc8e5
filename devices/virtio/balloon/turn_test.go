package balloon_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/memory"
)

// A long chain takes several turns, and its end is reached.
func TestLongChains(t *testing.T) {
	const last = 14 << 20
	for _, queue := range []int{0, 3} {
		d, _ := newBalloon(t, ^uint64(0))
		require.NoError(t, d.Populate(last, 2<<20))
		var out, in []virtio.Buffer
		if queue == 0 {
			var list []memory.GPA
			for i := range memory.GPA(5000) {
				list = append(list, 8<<20+i%2<<13)
			}
			out = []virtio.Buffer{pages(d, append(list, last)...)}
		} else {
			for range 60 {
				in = append(in, virtio.Buffer{GPA: 4 << 20, Len: 10 << 20})
			}
			in = append(in, virtio.Buffer{GPA: last, Len: 4096})
		}
		d.Queues[queue].Add(out, in)
		d.Queues[queue].Kick()
		_, _, used := d.Queues[queue].Used()
		require.False(t, used, "the vCPU's turn ends first")
		d.Clock.Advance(0)
		_, _, used = d.Queues[queue].Used()
		require.True(t, used)
		state, _ := d.State(last)
		require.Equal(t, memory.Zero, state)
	}
}

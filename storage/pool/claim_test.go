package pool

import (
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// The fast path of a replay accepts the same records as the general one, and gives the same state.
func TestReplayFastPath(t *testing.T) {
	const extents = 2*leafSize + 40
	l := &layout{version: versionSnapshots, extent: minExtent, extents: 3000}
	random, accepted := rand.New(rand.NewPCG(1, 2)), 0
	for range 600 {
		var r records
		for id := range uint32(2) {
			r.volume(&volume{id: id, name: string(rune('a' + id)), size: extents * minExtent})
		}
		of := func(list ...uint32) uint32 { return list[random.IntN(len(list))] }
		id, first, extent := uint32(0), of(0, leafSize-12, extents-20), of(0, 50, l.extents-20)
		for range 6 {
			count := of(0, 1, 1, 2, 3, 4)
			r.mapped(byte(of(recordShare, recordShare, recordShare, recordShare, recordMap)), id, first, extent, count)
			id, first, extent = of(id, id, id, id, 1-id), first+count+of(0, 0, 0, 0, 1, 2, 1<<32-1), of(extent+count, extent+count, extent+count+3, 0)
		}
		fast, _ := newState(l, nil)
		general, _ := newState(l, nil)
		var want error
		for b := r.blocks[0]; len(b) > 0 && want == nil; b = b[recordSize(b):] {
			want = general.apply(b[0], b[1:recordSize(b)])
		}
		require.Equal(t, want, fast.replay(r.blocks[0]))
		if want == nil {
			accepted++
			require.NoError(t, fast.endReplay())
			require.NoError(t, general.endReplay())
			require.Equal(t, general.dump().blocks, fast.dump().blocks)
			fast.check(t)
		}
	}
	require.InDelta(t, 300, accepted, 200)
}

func TestPlainBlocks(t *testing.T) {
	s, _ := newState(&layout{extent: minExtent, extents: 1000}, nil)
	check := func() {
		w := s.openView(new(sync.Mutex))
		defer s.closeView()
		require.Equal(t, newStream(w.plain).length(), w.plainBlocks())
	}
	check()
	require.NoError(t, s.define(nil, 1, 1000*minExtent, 0, "a"))
	for n := range uint32(mapsPerBlock + 2) {
		require.NoError(t, s.claim(s.volumes[1], 2*n, n, 1, false))
		check()
		s.setPartial(n, partial{missing: 1})
		check()
	}
}

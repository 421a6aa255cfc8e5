package pool

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
)

func TestJudge(t *testing.T) {
	data, foreign := elasticKind.empty(t, small), elasticKind.empty(t, small)
	old := bytes.Clone(data)
	p, c := elasticKind.mustOpen(t, ram.NewBytes(data, false)), content{}
	c.apply(t, p, fresh("a", wide), write("a", 1, 512, 512))
	for p.grower.journalArea != 0 {
		c.apply(t, p, newJournal)
	}
	j := NewJudge(wide)
	rank := func(of []byte, at uint64) uint64 { return j.Rank(at, of[at:][:unit]) }
	for _, at := range []uint64{0, groupHead - unit, p.blockOffset(0, 0, 0), p.blockOffset(0, 1, 0)} {
		require.Greater(t, rank(data, at), rank(old, at), "at %d", at)
		require.NotZero(t, rank(old, at), "at %d", at)
		old[at+100] ^= 1
		require.Zero(t, rank(old, at), "at %d", at)
	}
	require.Zero(t, rank(foreign, unit))
	require.Zero(t, j.Rank(2*unit, data[unit:][:unit]), "a block in the wrong place")
	require.NotZero(t, rank(foreign, 0))
	require.Zero(t, rank(foreign, unit)|rank(data, unit), "it is open which pool is meant")

	group := p.groupBytes()
	for offset, want := range map[uint64]uint64{0: 0, groupHead - 1: 0, groupHead: group, group + groupHead - 1: group, group + groupHead: 2 * group} {
		start, end := j.Next(offset)
		require.Equal(t, [2]uint64{want, want + groupHead}, [2]uint64{start, end})
	}
	for n := range uint32(3 * shareBlocks) {
		area, got, ok := p.blockAt(p.blockOffset(1, int(n%2), n))
		require.Equal(t, []any{1, n, true}, []any{area, got, ok})
	}
}

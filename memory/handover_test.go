package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

// keeper hands out whatever it is asked for, unless it refuses all.
type keeper struct {
	memory.Keeper
	refuses bool
}

func (k keeper) ClaimPages(pages *memory.PageFrames) (claimed int, ok bool) {
	for _, h := range pages {
		if h != 0 {
			claimed++
		}
	}
	return claimed, !k.refuses
}

// keptPages returns a chunk at 0 in which each of some pages has a content of its own.
func keptPages(t *testing.T, m *machine, alloc func(memory.PageSize) (memory.HPA, error), pages ...int) *memory.ChunkFrames {
	var c memory.ChunkFrames
	for _, i := range pages {
		h, err := alloc(memory.Page4K)
		require.NoError(t, err)
		copy(m.arena.Bytes(h, memory.Page4K), filled(byte(1+i%100)))
		c.Pages[i] = h
	}
	return &c
}

func TestAdoptedPagesCanBeEvicted(t *testing.T) {
	all := make([]int, 512)
	for i := range all {
		all[i] = i
	}
	for _, pages := range [][]int{{1, 7, 300}, all} {
		p := newPager(t, ram(0, 2*mib))
		require.NoError(t, p.Adopt(keeper{}, keptPages(t, p.machine, p.Frames.Alloc, pages...)))
		require.EqualValues(t, len(pages)*pageSize, p.Used())
		require.Equal(t, len(pages), p.evictAll(memory.Compress))
		for _, i := range pages {
			p.has(t, memory.GPA(i*pageSize), byte(1+i%100))
		}
		p.end(t)
	}
}

func TestRefusedPagesAreNotAdopted(t *testing.T) {
	m := newMachine(t, 16*mib, 0, ram(0, mib))
	require.ErrorIs(t, m.Adopt(keeper{}, keptPages(t, m, m.arena.Alloc, 1, 256)), memory.ErrNotRAM)
	require.ErrorIs(t, m.Adopt(keeper{refuses: true}, keptPages(t, m, m.arena.Alloc, 1)), memory.ErrNotKept)
	require.Zero(t, m.Used())
}

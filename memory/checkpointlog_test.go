package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

func TestCheckpointLog(t *testing.T) {
	for _, g := range []*guest{newGuest(t, 16*mib, ram(0, 4*mib)), newLoggedGuest(t, 16*mib, ram(0, 4*mib))} {
		hot, over := memory.GPA(4096), 0
		log := g.NewCheckpointLog("secondary", memory.CheckpointPolicy{
			IsHot: func(at memory.GPA) bool { return at == hot }, Limit: 1, OnLimit: func() { over++ },
		})
		other, err := g.NewDirtyLog("snapshot")
		require.NoError(t, err)
		harvest := func(l memory.DirtyLog, writes ...memory.GPA) (got []memory.GPA) {
			for _, at := range writes {
				g.write(t, at)
			}
			require.NoError(t, l.Harvest(func(at memory.GPA) { got = append(got, at) }))
			return got
		}
		require.NoError(t, log.Start())
		for range 2 {
			require.Equal(t, []memory.GPA{4096, 8192}, harvest(log, 4096, 8192, 8192))
			require.Equal(t, 1, over, "a page counts once, and not while it is hot")
		}
		m, _ := g.table.Lookup(hot)
		require.Equal(t, memory.RWX, m.Prot)
		require.NoError(t, other.Start())
		require.Equal(t, []memory.GPA{4096}, harvest(other, 4096))
		hot = 0
		require.Equal(t, []memory.GPA{4096}, harvest(log))
		require.Empty(t, harvest(log))
		require.Equal(t, []memory.GPA{4096}, harvest(log, 4096))
		require.NoError(t, other.Stop())
		require.NoError(t, log.Stop())
		g.end(t)
	}
}

package node_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// TestPoolFills shows in problems and log, first at 85 %.
func TestPoolFills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Destination)
		p, name, err := n.Pools.Volume("main/big")
		require.NoError(t, err)
		require.NoError(t, p.Create(name, 64*mib))
		d, err := p.Volume(name)
		require.NoError(t, err)
		var kinds []health.Kind
		for at := uint64(0); err == nil; at += 4096 {
			err = block.WriteAt(d, bytes.Repeat([]byte{1}, 4096), at)
			time.Sleep(time.Second)
			size, free := p.Space()
			problems := n.Problems()
			require.Equal(t, free*100 < size*15, len(problems) > 0, "%d of %d bytes are free", free, size)
			if len(problems) > 0 && (kinds == nil || kinds[len(kinds)-1] != problems[0].Kind) {
				kinds = append(kinds, problems[0].Kind)
			}
		}
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.Equal(t, []health.Kind{health.PoolAlmostFull, health.PoolFull}, kinds)
		time.Sleep(time.Minute)
		require.NoError(t, d.Close())
		require.NoError(t, p.Delete(name))
		time.Sleep(time.Minute)
		require.Empty(t, n.Problems())
		require.Regexp(t, `warn pool main: is more than 85 % full\nwarn pool main: is full: .*\ninfo pool main: has enough space again$`, strings.Join(nodetest.Logged(n), "\n"))
	})
}

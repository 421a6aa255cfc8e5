package nvmetcp

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// testPool has a volume of a cluster pool outlast a restart of the target and the loss of its node.
func testPool(t *testing.T, a *array) {
	a.resize(64 << 20)
	nodes := pooltest.New(pooltest.Config{Logf: t.Logf, Open: func(ctx context.Context, node string, _ *catalog.LUN, instance int) (block.Registry, func() error, error) {
		c := a.config
		c.Host, c.Instance = "nqn.2026-01.org.example:"+node, instance
		g, err := OpenRegistry(ctx, c)
		if err != nil {
			return nil, nil, err
		}
		return g, g.Close, nil
	}})
	defer nodes.Close()
	one, two := nodes.Start("one", ""), nodes.Start("two", "")
	require.NoError(t, one.CreatePool(t.Context(), "p", 1))
	require.NoError(t, one.AddLUN(t.Context(), "p", clusterpool.NewLUN{Name: "array/1"}))
	require.NoError(t, one.Pool("p").Create("v", 4<<20))
	vm := catalog.Holder{Kind: catalog.HAVM, Name: "vm"}
	lost, err := one.Pool("p").OpenForVM("v", vm, clusterpool.Definition{})
	require.NoError(t, err)
	require.NoError(t, write(lost, 1))
	a.restart()
	require.NoError(t, write(lost, 2))
	require.NoError(t, block.Sync(lost))

	nodes.Log.SetCut("one", true)
	nodes.Log.Lose("one")
	nodes.Log.MoveVMs(map[string]string{"vm": "two"}, false)
	taken, err := two.Pool("p").OpenForVM("v", vm, clusterpool.Definition{})
	require.NoError(t, err)
	late := begin(lost, 9)
	require.NoError(t, block.Sync(taken))
	one.Stop()
	require.Error(t, <-late)
	_ = lost.Close() // it cannot reach the log
	requireContent(t, taken, 2)
	require.NoError(t, taken.Close())
	report, err := two.Check(t.Context(), "p", true)
	require.NoError(t, err)
	require.Empty(t, report.Problems)
}

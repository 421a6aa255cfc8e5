package console_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory/pagingtest"
)

func TestInputNeverWaitsForSwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vm := pagingtest.NewVM(t, virtiotest.Size, 0)
		g := virtiotest.NewOn(t, vm.Space)
		c, err := console.New(g.Host(), "console")
		require.NoError(t, err)
		d := g.Plug(1, c.Device)
		d.Start(^uint64(0), 16)
		g.Alloc(1 << 16)
		room := g.Put([]byte("....."))
		d.Queues[0].Add(nil, []virtio.Buffer{room})
		vm.Churn()
		require.Equal(t, 5, c.Input([]byte("hello")))
		require.Zero(t, vm.Swap.Pending())
		g.Clock.Advance(0)
		require.Equal(t, "hello", string(g.Get(room)))
		require.Empty(t, g.Logged())
	})
}

package vsock_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/devices/virtio/vsock"
	"ringo/memory/pagingtest"
)

// pagedConn is a connection of a dynamic VM, each of whose receive buffers has a page of its own.
func pagedConn(t *testing.T) (*pagingtest.VM, *guest, *vsock.Conn) {
	vm := pagingtest.NewVM(t, virtiotest.Size, 0)
	g := plug(t, virtiotest.NewOn(t, vm.Space), 0)
	for range 30 {
		b := g.Put(bytes.Repeat([]byte{1}, 4096))
		g.rooms[g.Queues[0].Add(nil, []virtio.Buffer{b})] = b
	}
	l, err := g.device.Listen(22)
	require.NoError(t, err)
	return vm, g, g.accepted(t, l, 5).(*vsock.Conn)
}

func TestNodeNeverWaitsForSwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vm, g, c := pagedConn(t)
		vm.SwapOut()
		for range 2 { // the second time a turn of the guest waits
			require.NoError(t, c.SetWriteDeadline(time.Now().Add(time.Second)))
			_, err := c.Write([]byte("late"))
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			if vm.Swap.Pending() == 0 {
				go g.Clock.Advance(0)
				synctest.Wait()
			}
		}
		require.NoError(t, c.Close())
		vm.Swap.Hold(false)
		synctest.Wait()
		g.expect(t, shutdown)
	})
}

func TestStreamUnderEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vm, g, c := pagedConn(t)
		vm.Churn()
		for i := range 20 {
			text := fmt.Sprint("line ", i)
			g.send(packet{op: data, from: 5, to: 22, data: text})
			go func() { _, _ = io.CopyN(c, c, int64(len(text))) }()
			p, ok := g.next()
			for ; !ok; p, ok = g.next() {
				time.Sleep(time.Millisecond)
				g.Clock.Advance(0)
			}
			require.Equal(t, text, p.data)
		}
		require.Empty(t, g.Logged())
	})
}

package cable

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeldDataArrivesAfterItsSenderHasGone(t *testing.T) {
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	seen := make(chan int, 8)
	c, err := New(server.Addr().String(), func(n int) { seen <- n })
	require.NoError(t, err)
	defer c.Close()
	near, err := net.Dial("tcp4", fmt.Sprint("127.0.0.1:", c.Port()))
	require.NoError(t, err)
	far, err := server.Accept()
	require.NoError(t, err)
	defer far.Close()

	c.SetCut(true)
	var whole atomic.Bool
	got := make(chan string)
	go func() {
		data, _ := io.ReadAll(far)
		got <- fmt.Sprint(string(data), " ", whole.Load())
	}()
	_, err = near.Write([]byte("late"))
	require.NoError(t, err)
	require.NoError(t, near.Close())
	<-seen
	whole.Store(true)
	c.SetCut(false)
	require.Equal(t, "late true", <-got)
}

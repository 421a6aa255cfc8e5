package cable

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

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

func TestDelay(t *testing.T) {
	const delay = 10 * time.Millisecond
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()
	c, err := New(server.Addr().String(), nil)
	require.NoError(t, err)
	defer c.Close()
	c.SetDelay(delay)
	near, err := net.Dial("tcp4", fmt.Sprint("127.0.0.1:", c.Port()))
	require.NoError(t, err)
	defer near.Close()
	far, err := server.Accept()
	require.NoError(t, err)
	defer far.Close()
	go func() { _, _ = io.Copy(far, far) }()

	sent := time.Now()
	_, err = near.Write([]byte{1})
	require.NoError(t, err)
	_, err = near.Read(make([]byte, 1))
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(sent), 2*delay)
}

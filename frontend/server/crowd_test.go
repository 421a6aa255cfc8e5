package server_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// TestACrowd: a thousand strangers who say nothing, nonsense, or half of something keep
// nobody out who has a key, and the VMs run on.
func TestACrowd(t *testing.T) {
	s := servertest.New(t)
	vm := s.FindVM("other")
	require.NoError(t, vm.Start())
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	const strangers, friends, asks = 1000, 20, 10
	var inside atomic.Int64
	var crowd, known sync.WaitGroup
	for i := range strangers {
		crowd.Go(func() {
			for ctx.Err() == nil {
				c := come(ctx, s.Address, i)
				inside.Add(1)
				<-c
				inside.Add(-1)
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	require.Eventually(t, func() bool { return inside.Load() > strangers/5 }, time.Minute, time.Millisecond)
	for range friends {
		c := s.As("vic")
		known.Go(func() {
			for range asks {
				list, err := client.Get[[]v1.VM](ctx, c, "/v1/vms")
				for again := 0; err != nil && again < 10; again++ { // it can be crowded out, but not for long
					time.Sleep(20 * time.Millisecond)
					list, err = client.Get[[]v1.VM](ctx, c, "/v1/vms")
				}
				if err != nil || len(list) != 2 || list[1].State != v1.StateRunning {
					t.Errorf("among %d strangers: %v, %v", inside.Load(), list, err)
				}
			}
		})
	}
	known.Wait()
	cancel()
	crowd.Wait()
}

// come connects from an address of its own and misbehaves in one of several ways. What it
// gives is closed when the node has had enough, or the test is over.
func come(ctx context.Context, to string, i int) <-chan struct{} {
	gone := make(chan struct{})
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1+byte(i/200), 1+byte(i%200))}}
	c, err := from.DialContext(ctx, "tcp", to)
	if err != nil {
		close(gone)
		return gone
	}
	go func() {
		defer close(gone)
		defer c.Close()
		defer context.AfterFunc(ctx, func() { _ = c.Close() })()
		switch i % 4 {
		case 1:
			fmt.Fprint(c, "GET / HTTP/1.0\r\n\r\n") // without TLS
		case 2:
			_, _ = c.Write([]byte{22, 3, 1, 2, 0, 1}) // the head of a client's hello
		case 3:
			c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
			fmt.Fprint(c, "POST /v1/login HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{")
		}
		b := make([]byte, 256)
		for err := error(nil); err == nil; {
			_, err = c.Read(b)
		}
	}()
	return gone
}

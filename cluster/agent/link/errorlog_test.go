package link_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/link"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/core"
)

func TestAnOutageDoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		var dials, lines atomic.Int32
		var up atomic.Bool
		a := link.New(link.Config{
			Keys: all.Node(t, "a"), Receive: func(*core.Message) {}, Log: func(string, ...any) { lines.Add(1) },
			Dial: func(ctx context.Context, to string) (net.Conn, error) {
				if up.Load() {
					return n.Dial(ctx, to)
				}
				return nil, []error{errors.New("no route to host"), context.DeadlineExceeded}[dials.Add(1)%2]
			},
		})
		defer a.Close()
		send := func() {
			for range 20 {
				a.Send(&core.Message{To: "b"})
				time.Sleep(time.Second)
			}
		}
		send()
		require.EqualValues(t, 2, lines.Load())

		b := join(all.Node(t, "b"), "b", n)
		up.Store(true)
		send()
		up.Store(false)
		b.Links.Close()
		send()
		require.EqualValues(t, 5, lines.Load(), "the broken connection, and both errors of the next outage")
	})
}

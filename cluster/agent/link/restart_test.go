package link_test

import (
	"context"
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

// severed is a hole that passes on the end of the connection in neither direction.
type severed struct {
	hole
	open  context.Context
	close context.CancelFunc
}

func (s severed) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if s.dark.Load() {
		<-s.open.Done()
	}
	return n, err
}

func (s severed) Close() error {
	s.close()
	if s.dark.Load() {
		return nil
	}
	return s.Conn.Close()
}

// TestRestartAfterLongOutage is TestRestart for a node that was off for so long that its
// connection to the other one has timed out there.
func TestRestartAfterLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		var dark atomic.Bool
		start := func(name string) (*link.Links, *atomic.Int64) {
			var heard atomic.Int64
			l := link.New(link.Config{
				Keys: all.Node(t, name), Receive: func(*core.Message) { heard.Add(1) }, Log: t.Logf,
				Dial: func(ctx context.Context, to string) (net.Conn, error) {
					c, err := n.Dial(ctx, to)
					if err != nil || dark.Load() { // only those from before the outage are severed
						return c, err
					}
					open, end := context.WithCancel(context.Background())
					return severed{hole{c, &dark}, open, end}, nil
				},
			})
			listener := n.Listen(name)
			go func() { _ = l.Serve(listener) }()
			t.Cleanup(l.Close)
			return l, &heard
		}
		old, _ := start("b")
		a, fromOld := start("a")
		talk := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				a.Send(&core.Message{To: "b"})
			}
		}
		old.Send(&core.Message{To: "a"})
		talk(time.Second)
		require.EqualValues(t, 1, fromOld.Load())

		dark.Store(true)
		go old.Close()
		talk(time.Minute)
		b, heard := start("b")
		b.Send(&core.Message{To: "a"})
		talk(time.Second)
		require.Positive(t, heard.Load())
	})
}

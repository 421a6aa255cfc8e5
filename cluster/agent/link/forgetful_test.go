package link_test

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/core"
)

// forgetful is a connection as a node's own TCP has it: without an address when it has ended,
// and with its own kind of error when time is up.
type forgetful struct {
	net.Conn
	ended bool
}

type late struct{}

func (late) Error() string   { return "i/o timeout" }
func (late) Timeout() bool   { return true }
func (late) Temporary() bool { return true }

func (f *forgetful) RemoteAddr() net.Addr {
	if f.ended {
		return nil
	}
	return f.Conn.RemoteAddr()
}

func (f *forgetful) Read(b []byte) (int, error) {
	n, err := f.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		f.ended, err = true, late{}
	}
	return n, err
}

type forgetfulListener struct {
	net.Listener
	ended int // so many connections have ended when they are accepted
}

func (l *forgetfulListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	l.ended--
	return &forgetful{c, l.ended >= 0}, err
}

// TestForgottenAddresses: a connection that ends at any time costs nothing but itself.
func TestForgottenAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		a, b := join(all.Node(t, "a"), "a", n), join(all.Node(t, "b"), "b", n)
		second := n.Listen("b")
		go func() { _ = b.Serve(&forgetfulListener{second, 100}) }()
		for range 100 {
			conn, err := n.Dial(t.Context(), second.Addr().String())
			require.NoError(t, err)
			require.NoError(t, conn.Close())
		}
		a.Connect("b")
		time.Sleep(time.Second)
		a.Send(&core.Message{To: "b"})
		time.Sleep(5 * time.Minute)
		require.Len(t, b.heard(), 1)
		require.Empty(t, b.log(), "a connection that is not needed ends in silence")
		a.Links.Close()
		b.Links.Close()
	})
}

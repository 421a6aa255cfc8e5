package link_test

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/link"
	"ringo/cluster/agent/link/linktest"
)

// TestSetKeys: a stream and a heartbeat secret last as long as the trust in the certificate that its peer
// has shown.
func TestSetKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next, n := linktest.New(t), linktest.New(t), &linktest.Network{}
		secrets, revoked, ended := make(chan []byte, 10), make(chan []byte, 10), make(chan error, 10)
		a := link.New(link.Config{
			Keys: old.Node(t, "a"), Dial: n.Dial, DialStream: n.Dial, Log: t.Logf, Connected: func(string, []byte, bool) {},
		})
		defer a.Close()
		own := old.Node(t, "b")
		b := link.New(link.Config{
			Keys: own, Dial: n.Dial, Log: t.Logf,
			Connected: func(_ string, secret []byte, _ bool) { secrets <- secret },
			Revoked:   func(_ string, secret []byte) { revoked <- secret },
			Stream: func(_ string, conn net.Conn) {
				_, err := io.Copy(io.Discard, conn)
				ended <- err
			},
		})
		defer b.Close()
		l := n.Listen("b")
		go func() { _ = b.Serve(l) }()
		a.Connect("b")
		_, err := a.OpenStream(t.Context(), "b")
		require.NoError(t, err)
		_, err = a.OpenKeyUpdate(t.Context(), "b")
		require.ErrorIs(t, err, link.ErrNoKeyUpdate)
		time.Sleep(time.Second) // Connect works in the background, and a trusts only the old CA

		both := next.Node(t, "b")
		both.OtherAuthority = own.Authority
		b.SetKeys(both)
		time.Sleep(time.Second)
		require.Equal(t, []int{1, 0, 0}, []int{len(secrets), len(revoked), len(ended)})
		b.SetKeys(next.Node(t, "b"))
		time.Sleep(time.Second)
		require.Equal(t, []int{1, 1, 1}, []int{len(secrets), len(revoked), len(ended)})
		require.Equal(t, <-secrets, <-revoked)
	})
}

package stack_test

import (
	"context"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
)

var (
	macA = ether.MAC{0x52, 0x54, 0, 0, 0, 0xA}
	macB = ether.MAC{0x52, 0x54, 0, 0, 0, 0xB}
)

func newSwitch(t *testing.T, mtu int) *vswitch.Switch {
	sw, err := vswitch.New(vswitch.Config{MTU: mtu})
	require.NoError(t, err)
	return sw
}

// join puts a stack on a switch.
func join(t *testing.T, sw *vswitch.Switch, mac ether.MAC, c stack.Config) *stack.Stack {
	p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac})
	require.NoError(t, err)
	c.Link, c.MAC, c.Log = p, mac, t.Logf
	s, err := stack.New(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func static(list ...string) stack.Config {
	var c stack.Config
	for _, a := range list {
		c.Addresses = append(c.Addresses, netip.MustParsePrefix(a))
	}
	return c
}

// TestTransfer sends data both ways at once, over IPv4 and IPv6.
func TestTransfer(t *testing.T) {
	sw := newSwitch(t, 1500)
	a := join(t, sw, macA, static("10.0.0.1/24", "fd00::1/64"))
	b := join(t, sw, macB, static("10.0.0.2/24", "fd00::2/64"))
	l, err := b.Listen(0)
	require.NoError(t, err)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(c, c)
				_ = c.Close()
			}()
		}
	}()
	port := l.Addr().(*net.TCPAddr).AddrPort().Port()
	for _, to := range []string{"10.0.0.2", "fd00::2"} {
		c := dial(t, a, netip.AddrPortFrom(netip.MustParseAddr(to), port).String())
		echo(t, c, 20<<20)
	}
	require.NoError(t, l.Close())
	_, err = l.Accept()
	require.ErrorIs(t, err, net.ErrClosed)
	require.Zero(t, a.Stats().Malformed+b.Stats().Malformed+a.Stats().NoRoom+b.Stats().NoRoom)
}

// dial waits until the address is there: IPv6 looks for doubles first.
func dial(t *testing.T, s *stack.Stack, to string) net.Conn {
	var c net.Conn
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		var err error
		c, err = s.Dial(ctx, "tcp", to)
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	return c
}

// echo sends random bytes and compares what comes back.
func echo(t *testing.T, c net.Conn, size int64) {
	sent, got := sha256.New(), sha256.New()
	go func() {
		random := rand.NewChaCha8([32]byte{1})
		_, _ = io.Copy(io.MultiWriter(c, sent), io.LimitReader(random, size))
		_ = c.(interface{ CloseWrite() error }).CloseWrite()
	}()
	n, err := io.Copy(got, c)
	require.NoError(t, err)
	require.Equal(t, size, n)
	require.Equal(t, sent.Sum(nil), got.Sum(nil))
	require.NoError(t, c.Close())
}

// TestLinger closes a connection so that nothing of it is sent any more: the other side
// sees it break instead of end.
func TestLinger(t *testing.T) {
	sw := newSwitch(t, 1500)
	a, b := join(t, sw, macA, static("10.0.0.1/24")), join(t, sw, macB, static("10.0.0.2/24"))
	l, err := b.Listen(0)
	require.NoError(t, err)
	for _, breaks := range []bool{false, true} {
		c := dial(t, a, netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), l.Addr().(*net.TCPAddr).AddrPort().Port()).String())
		other, err := l.Accept()
		require.NoError(t, err)
		if breaks {
			require.NoError(t, c.(interface{ SetLinger(int) error }).SetLinger(0))
		}
		require.NoError(t, c.Close())
		_, err = other.Read(make([]byte, 1))
		require.Equal(t, breaks, err != io.EOF, "%v", err)
		require.NoError(t, other.Close())
	}
	require.NoError(t, l.Close())
}

// TestListenAgain: a connection of the last listener does not keep its port, but an open listener does.
func TestListenAgain(t *testing.T) {
	sw := newSwitch(t, 1500)
	a, b := join(t, sw, macA, static("10.0.0.1/24")), join(t, sw, macB, static("10.0.0.2/24"))
	for range 2 {
		l, err := b.Listen(443)
		require.NoError(t, err)
		_, err = b.Listen(443)
		require.ErrorContains(t, err, "in use")
		dial(t, a, "10.0.0.2:443")
		_, err = l.Accept()
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}

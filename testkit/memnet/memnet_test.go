package memnet

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// pair is a connection from host a to port 1 of host b.
type pair struct {
	*testing.T
	*Network
	a, b           *Host
	client, server net.Conn
}

func connected(t *testing.T, name string, window int, test func(*pair)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := &Network{Window: window}
			p := &pair{T: t, Network: n, a: n.PowerOn("a", 0), b: n.PowerOn("b", 0)}
			l := p.b.Listen(1)
			var err error
			p.client, err = p.a.Dial(t.Context(), "tcp", "b:1")
			require.NoError(t, err)
			p.server, err = l.Accept()
			require.NoError(t, err)
			test(p)
		})
	})
}

func (p *pair) write(text string) {
	_, err := io.WriteString(p.client, text)
	require.NoError(p, err)
}

// expect reads for an hour, and checks what the server gets and the error that ends it.
func (p *pair) expect(text string, end error) {
	p.Helper()
	require.NoError(p, p.server.SetReadDeadline(time.Now().Add(time.Hour)))
	got, err := io.ReadAll(p.server)
	require.Equal(p, text, string(got))
	require.ErrorIs(p, err, end)
}

func TestFlowControl(t *testing.T) {
	for name, window := range map[string]int{"unbuffered": 0, "buffered": 4} {
		connected(t, name+": a Write that times out sends only what was read", window, func(p *pair) {
			go func() { _, _ = p.server.Read(make([]byte, 2)) }()
			require.NoError(p, p.client.SetWriteDeadline(time.Now().Add(time.Second)))
			n, err := io.WriteString(p.client, "0123456789")
			require.ErrorIs(p, err, os.ErrDeadlineExceeded)
			require.Equal(p, 2, n)
			p.expect("", os.ErrDeadlineExceeded)
		})
		connected(t, name+": Close ends a Write", window, func(p *pair) {
			time.AfterFunc(time.Second, func() { _ = p.client.Close() })
			_, err := io.WriteString(p.client, "0123456789")
			require.ErrorIs(p, err, net.ErrClosed)
			p.expect("", nil)
		})
		connected(t, name+": the peer's Close ends a Write", window, func(p *pair) {
			time.AfterFunc(time.Second, func() { _ = p.server.Close() })
			_, err := io.WriteString(p.client, "0123456789")
			require.ErrorIs(p, err, syscall.EPIPE)
			<-p.client.(*Conn).PeerClosed()
		})
	}
	connected(t, "Write does not keep its argument", 4, func(p *pair) {
		go func() { _, _ = p.server.Read(make([]byte, 2)) }()
		data := []byte("012345")
		_, err := p.client.Write(data)
		require.NoError(p, err)
		clear(data)
		require.NoError(p, p.client.Close())
		p.expect("2345", nil)
	})
}

func TestFaults(t *testing.T) {
	connected(t, "cut", Unlimited, func(p *pair) {
		first, second := p.Cut("a", "b"), p.Cut("a", "b")
		p.write("held")
		first()
		p.expect("", os.ErrDeadlineExceeded)
		_, err := p.a.Dial(p.Context(), "tcp", "b:1")
		require.ErrorIs(p, err, context.DeadlineExceeded)
		second()
		p.expect("held", os.ErrDeadlineExceeded)
	})
	connected(t, "power cut", Unlimited, func(p *pair) {
		p.write("lost")
		p.a.PowerOff()
		p.expect("", os.ErrDeadlineExceeded)
		p.PowerOn("a", 0)
		p.expect("", syscall.ECONNRESET)
	})
	connected(t, "halt", Unlimited, func(p *pair) {
		p.write("before")
		p.a.Halt()
		p.write("after")
		p.PowerOn("a", 0)
		p.expect("before", os.ErrDeadlineExceeded)
	})
	connected(t, "reset", Unlimited, func(p *pair) {
		_, _ = io.WriteString(p.server, "reply")
		require.Equal(p, 1, p.Replies("a", "b:1"))
		p.Reset("a", "b:1")
		p.expect("", syscall.ECONNRESET)
	})
	connected(t, "delay and rate", Unlimited, func(p *pair) {
		start := time.Now()
		p.SetDelay("a", "b", time.Minute)
		p.Rate.Store(segmentSize)
		p.write(string(make([]byte, 3*segmentSize)))
		_, err := io.ReadFull(p.server, make([]byte, 3*segmentSize))
		require.NoError(p, err)
		require.Equal(p, time.Minute+2*time.Second, time.Since(start))
	})
}

func TestListeners(t *testing.T) {
	var n Network
	l := n.Listen("10.0.0.1:443")
	n.Alias("10.0.0.1:443", "10.0.1.1:443")
	c, err := n.Dial(t.Context(), "tcp", "10.0.1.1:443")
	require.NoError(t, err)
	require.Equal(t, "10.0.1.1", c.RemoteAddr().(*net.TCPAddr).IP.String())

	require.NoError(t, l.Close())
	_, err = c.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF, "Close ends the connections that were not accepted")
	for _, address := range []string{"10.0.0.1:443", "10.0.0.2:443"} {
		_, err = n.Dial(t.Context(), "tcp", address)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	}
}

package server_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/node"
	"ringo/node/vm"
	"ringo/testkit/memnet"
)

// long is several times the longest timeout of a request, which is 2 minutes.
const long = 10 * time.Minute

// rig is a node on a fake clock and an in-memory network, reached either directly or
// through another member of its cluster.
type rig struct {
	*site                // the node that answers
	entry  *site         // the node that clients connect to
	prefix string        // of the paths that lead to the answering node
	guests chan net.Conn // the guest's end of each vsock connection
}

// install makes an installation on an in-memory network.
func install(t *testing.T) *servertest.Installation {
	i := servertest.Install(t)
	i.Network = servertest.NewNetwork()
	return i
}

// onFakeClock runs a test under synctest, in parallel with others.
func onFakeClock(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The clock stops with the test. Dials and tasks that outlive the servers need it to end.
		t.Cleanup(func() { time.Sleep(long) })
		test(t)
	})
}

// bothWays runs a test against a node directly, and through another node. change
// alters the machine of the node that answers.
func bothWays(t *testing.T, test func(*testing.T, *rig), change ...func(*node.Host)) {
	t.Parallel()
	for _, way := range []string{"direct", "proxied"} {
		t.Run(way, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) { test(t, newRig(t, way == "proxied", change...)) })
		})
	}
}

func newRig(t *testing.T, proxied bool, change ...func(*node.Host)) *rig {
	i, r := install(t), &rig{prefix: "/v1/", guests: make(chan net.Conn, 1)}
	i.Customize = func(h *node.Host) {
		for _, f := range change {
			f(h)
		}
	}
	r.site = clustered(t, i, "target", func(c *server.Config) {
		c.DialGuest = func(*vm.VM, context.Context, uint32) (hv.Stream, error) {
			host, guest := net.Pipe()
			r.guests <- guest
			return pipeStream{host}, nil
		}
	})
	r.entry, i.Customize = r.site, nil
	if proxied {
		r.entry, r.prefix = clustered(t, i, "entry"), "/v1/nodes/target/"
		r.entry.FormCluster(r.Site)
	}
	return r
}

// client is the administrator's client. The channel receives each connection it opens.
func (r *rig) client() (*client.Client, chan *memnet.Conn) {
	conns := make(chan *memnet.Conn, 100)
	return r.entry.As("ann", func(k *client.Config) {
		if r.entry != r.site {
			k.Via = r.Name
		}
		k.Dial = client.DialWith(func(context.Context, string, string) (net.Conn, error) {
			c := r.entry.dial()
			conns <- c
			return c, nil
		})
	}), conns
}

// dial opens a connection without TLS.
func (s *site) dial() *memnet.Conn {
	c, err := s.Network.Dial(s.t.Context(), "tcp", s.Address)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c.(*memnet.Conn)
}

// dialTLS opens a connection for requests that a test writes itself.
func (s *site) dialTLS() (*tls.Conn, *memnet.Conn) {
	raw := s.dial()
	c := tls.Client(raw, &tls.Config{InsecureSkipVerify: true})
	require.NoError(s.t, c.Handshake())
	return c, raw
}

// head is the head of an administrator's request, with further header lines.
func (r *rig) head(method, path, lines string) string {
	made := r.entry.token("ann", v1.NewToken{})
	return method + " " + r.prefix + path + " HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer " + made.Token + "\r\n" + lines + "\r\n"
}

// start starts a VM of the answering node.
func (r *rig) start(name string) *vm.VM {
	v := r.FindVM(name)
	require.NoError(r.t, v.Start())
	return v
}

// pipeStream stands in for a vsock connection.
type pipeStream struct{ net.Conn }

func (pipeStream) CloseWrite() error { return nil }

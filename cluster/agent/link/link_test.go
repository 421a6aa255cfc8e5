package link_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ringo/cluster/agent/link"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/core"
)

// party is one node with all that it has heard and logged.
type party struct {
	*link.Links
	net.Listener
	mu   sync.Mutex
	got  []*core.Message
	said []string
}

func join(keys link.Keys, at string, n *linktest.Network) *party {
	p := &party{Listener: n.Listen(at)}
	p.Links = link.New(link.Config{
		Keys: keys,
		Dial: n.Dial,
		Receive: func(m *core.Message) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.got = append(p.got, m)
		},
		Log: func(format string, args ...any) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.said = append(p.said, fmt.Sprintf(format, args...))
		},
	})
	go func() { _ = p.Serve(p.Listener) }()
	return p
}

func (p *party) heard() []*core.Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.got
}

func (p *party) log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.said, "\n")
}

func TestMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		a, b := join(all.Node(t, "a"), "a", n), join(all.Node(t, "b"), "b", n)
		sent := []*core.Message{
			{Generation: 3},
			{Generation: 1, Raft: &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)), Entries: []*raftpb.Entry{{Index: new(uint64(5)), Data: []byte("text")}}}},
			{Renew: &core.Renew{ID: 1, Boot: 2, Memory: 3, CPUs: 4, Sent: 5, Heard: core.Mark{Term: 6, At: 7}}},
			{Grant: &core.Grant{Boot: 1, Sent: 2, Lease: time.Second, Index: 9, Gone: true}},
			{Join: &core.Join{Boot: 1, Not: 2}},
			{Welcome: &core.Welcome{Boot: 1, ID: 2, Refused: "no"}},
			{Ask: []byte{1, 2, 0}},
		}
		for _, m := range sent {
			m.From, m.To = "somebody else", "b"
			a.Send(m)
		}
		synctest.Wait()
		require.Len(t, b.heard(), len(sent))
		for i, m := range sent {
			m.From = "a" // as its keys say
			got := *b.heard()[i]
			require.True(t, proto.Equal(m.Raft, got.Raft))
			got.Raft, m.Raft = nil, nil
			require.Equal(t, *m, got)
		}

		// A peer that is away costs messages, and nothing else.
		b.Links.Close()
		for range 10_000 {
			a.Send(&core.Message{To: "b", Generation: 1})
		}
		a.Send(&core.Message{To: "nobody"})
		time.Sleep(time.Second)
		b = join(all.Node(t, "b"), "b", n)
		time.Sleep(time.Second)
		a.Send(&core.Message{To: "b", Generation: 7})
		time.Sleep(time.Second)
		require.NotEmpty(t, b.heard())
		require.Equal(t, uint64(7), b.heard()[len(b.heard())-1].Generation)
		require.Contains(t, a.log(), "dial nobody: connection refused")
		require.Less(t, len(a.said), 10)
		a.Links.Close()
		b.Links.Close()
	})
}

func TestStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, others := linktest.New(t), linktest.New(t)
		for name, keys := range map[string]link.Keys{
			"another installation": others.Node(t, "a"),
			"another node's name":  all.Claims(t, "a", "c"),
			"any node's name":      all.Claims(t, "a", "localhost"),
		} {
			n := &linktest.Network{}
			a, b := join(keys, "a", n), join(all.Node(t, "b"), "b", n)
			a.Send(&core.Message{To: "b", Generation: 1})
			time.Sleep(time.Second)
			require.Empty(t, b.heard(), name)
			require.Contains(t, a.log()+b.log(), "not a node of this installation", name)
			b.Send(&core.Message{To: "a", Generation: 1})
			time.Sleep(time.Second)
			require.Empty(t, a.heard(), name)
			a.Links.Close()
			b.Links.Close()
		}

		// The right node at another one's address.
		n := &linktest.Network{}
		a, b := join(all.Node(t, "a"), "a", n), join(all.Node(t, "b"), "c", n)
		a.Send(&core.Message{To: "c"})
		time.Sleep(time.Second)
		require.Empty(t, b.heard())
		require.Contains(t, a.log(), "expected c, found b")

		// Somebody without keys, and more of them than there is room for.
		crowded := join(all.Node(t, "d"), "d", n)
		for range 200 {
			_, err := n.Dial(t.Context(), crowded.Addr().String())
			require.NoError(t, err)
		}
		conn, err := n.Dial(t.Context(), b.Addr().String())
		require.NoError(t, err)
		_, err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Read(make([]byte, 1))
		require.ErrorContains(t, err, "certificate required")
		time.Sleep(3 * time.Second)
		a.Send(&core.Message{To: "d"})
		time.Sleep(time.Second)
		require.Len(t, crowded.heard(), 1, "they go away by themselves")
		for _, p := range []*party{a, b, crowded} {
			p.Links.Close()
		}
	})
}

// placed is a listener all of whose connections come from an address.
type placed struct {
	net.Listener
	at *net.TCPAddr
}

type placedConn struct {
	net.Conn
	at *net.TCPAddr
}

func (c placedConn) RemoteAddr() net.Addr { return c.at }

func (l placed) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return placedConn{c, l.at}, err
}

// TestACrowd: one machine that opens connections all the time, and says nothing on them, keeps no
// node out.
func TestACrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		a, b := join(all.Node(t, "a"), "a", n), join(all.Node(t, "b"), "b", n)
		second := n.Listen("b2")
		go func() { _ = b.Serve(placed{second, &net.TCPAddr{IP: net.IP{10, 0, 0, 9}, Port: 1}}) }()
		for range 200 {
			_, err := n.Dial(t.Context(), second.Addr().String())
			require.NoError(t, err)
		}
		a.Send(&core.Message{To: "b"})
		time.Sleep(100 * time.Millisecond)
		require.Len(t, b.heard(), 1)
		a.Links.Close()
		b.Links.Close()
	})
}

// hole is a connection to a machine that has lost its power: what is written goes nowhere, and
// nothing comes.
type hole struct {
	net.Conn
	dark *atomic.Bool
}

func (h hole) Write(b []byte) (int, error) {
	if h.dark.Load() {
		return len(b), nil
	}
	return h.Conn.Write(b)
}

// TestRestart: a node that has lost its power hears the others as soon as it is there again.
func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		var dark atomic.Bool
		keys := all.Node(t, "b")
		old := join(keys, "b", n)
		a := &party{Listener: n.Listen("a")}
		a.Links = link.New(link.Config{Keys: all.Node(t, "a"), Receive: func(*core.Message) {}, Log: t.Logf, Dial: func(ctx context.Context, to string) (net.Conn, error) {
			c, err := n.Dial(ctx, to)
			return hole{c, map[bool]*atomic.Bool{false: &dark, true: {}}[dark.Load()]}, err
		}})
		go func() { _ = a.Serve(a.Listener) }()
		a.Send(&core.Message{To: "b"})
		old.Send(&core.Message{To: "a"})
		time.Sleep(time.Second)
		require.Len(t, old.heard(), 1)

		dark.Store(true)
		b := join(keys, "b", n)
		b.Send(&core.Message{To: "a"})
		for range 20 {
			a.Send(&core.Message{To: "b"})
			time.Sleep(100 * time.Millisecond)
		}
		require.NotEmpty(t, b.heard())
		for _, p := range []*party{a, b, old} {
			p.Links.Close()
		}
	})
}

// TestOtherClusters: members of two clusters may have the same names.
func TestOtherClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		a, b := join(all.Node(t, "a"), "a", n), join(all.Node(t, "b"), "b", n)
		c := link.New(link.Config{Keys: all.Node(t, "c"), Cluster: 7, Dial: n.Dial, Receive: func(*core.Message) {}, Log: t.Logf})
		c.Send(&core.Message{To: "b"})
		a.Send(&core.Message{To: "b"})
		time.Sleep(time.Second)
		require.Len(t, b.heard(), 1)
		require.Contains(t, b.log(), "c: it belongs to another cluster")
		a.Links.Close()
		b.Links.Close()
		c.Close()
	})
}

// TestWays: each message takes all ways to a member, so a lost one costs nothing.
func TestWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		b := join(all.Node(t, "b"), "10.0.0.2", n)
		second := n.Listen("10.1.0.2")
		go func() { _ = b.Serve(second) }()
		var from []string
		a := link.New(link.Config{
			Keys: all.Node(t, "a"), Dial: n.Dial, Receive: func(*core.Message) {}, Log: t.Logf,
			Addresses: func(string) []string { return []string{"10.0.0.2", "10.1.0.2"} },
		})
		c := link.New(link.Config{Keys: all.Node(t, "c"), Dial: n.Dial, Receive: func(*core.Message) {}, Log: t.Logf,
			SawAddress: func(member string, at net.Addr) { from = append(from, member+" "+at.Network()) }})
		third := n.Listen("c")
		go func() { _ = c.Serve(third) }()
		a.Send(&core.Message{To: "b"})
		time.Sleep(time.Second)
		require.Len(t, b.heard(), 2)
		require.NoError(t, second.Close())
		time.Sleep(2 * time.Minute) // nobody speaks, so all connections end
		a.Send(&core.Message{To: "b"})
		b.Send(&core.Message{To: "c"})
		time.Sleep(time.Second)
		require.Len(t, b.heard(), 3)
		a.Close()
		b.Links.Close()
		c.Close()
		require.Equal(t, []string{"b tcp"}, from)
	})
}

// FuzzRead takes anything as a message.
func FuzzRead(f *testing.F) {
	for _, m := range []*core.Message{{}, {Renew: &core.Renew{}}, {Raft: &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum()}}} {
		b, err := link.Encode(0, m)
		require.NoError(f, err)
		f.Add(b)
	}
	f.Add(binary.LittleEndian.AppendUint32(nil, 1<<31))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := link.Read(bytes.NewReader(b), 0)
		if err != nil {
			return
		}
		if _, err := link.Encode(0, m); err != nil {
			t.Fatal(err)
		}
	})
}

// TestSecrets: both sides of a connection get the same secret, and a node of a version
// without heartbeats none.
func TestSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, n := linktest.New(t), &linktest.Network{}
		var mu sync.Mutex
		met := map[string][]byte{}
		node := func(name string, cluster uint64, knows bool) *link.Links {
			c := link.Config{Keys: all.Node(t, name), Cluster: cluster, Dial: n.Dial, Receive: func(*core.Message) {}, Log: t.Logf}
			if knows {
				c.Connected = func(member string, secret []byte, opened bool) {
					mu.Lock()
					defer mu.Unlock()
					met[fmt.Sprintf("%s %s %t", name, member, opened)] = secret
				}
			}
			l := link.New(c)
			listener := n.Listen(name)
			go func() { _ = l.Serve(listener) }()
			return l
		}
		a := node("a", 1, true)
		b := node("b", 1, true)
		old := node("old", 1, false)
		other := node("other", 2, true)
		for _, m := range []struct {
			from *link.Links
			to   string
		}{{a, "b"}, {b, "a"}, {a, "old"}, {old, "b"}, {other, "a"}} {
			m.from.Send(&core.Message{To: m.to})
		}
		time.Sleep(time.Second)
		for _, l := range []*link.Links{a, b, old, other} {
			l.Close()
		}
		require.Len(t, met["a b true"], 32)
		require.Equal(t, met["a b true"], met["b a false"])
		require.Equal(t, met["b a true"], met["a b false"])
		require.NotEqual(t, met["a b true"], met["b a true"])
		require.NotEqual(t, met["other a true"], met["a other false"], "it is in another cluster")
		for _, name := range []string{"a old true", "b old false"} {
			secret, ok := met[name]
			require.True(t, ok, name)
			require.Nil(t, secret)
		}
	})
}

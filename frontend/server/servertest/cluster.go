package servertest

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/frontend/server"
)

// AddMember serves one more node, which can be in a cluster.
func (i *Installation) AddMember(name string, change ...func(*server.Config)) (s *Site) {
	i.t.Helper()
	if i.Network != nil {
		return i.addMemberInMemory(name, change)
	}
	return i.add(name, !i.Stateless, append(change, i.memberOnLoopback(func() string { return s.Address })))
}

// memberOnLoopback gives a server its member. api is the server's address.
func (i *Installation) memberOnLoopback(api func() string) func(*server.Config) {
	tcp, udp := ports(i.t.Fatal)
	at := tcp.Addr().String()
	i.t.Cleanup(func() { // nobody has used them
		if tcp != nil {
			_ = tcp.Close()
		}
		if udp != nil {
			_ = udp.Close()
		}
	})
	return func(c *server.Config) {
		var err error
		c.Cluster, err = member.New(member.Config{
			Node: c.Node, Keys: c.Keys, CPUs: cmp.Or(i.CPUs, c.Node.VMs.CPUs()),
			Listen: func() (net.Listener, error) {
				if l := tcp; l != nil {
					tcp = nil
					return l, nil
				}
				return net.Listen("tcp", at) // it has left a cluster
			},
			Packets: func() (heartbeat.Socket, error) {
				if p := udp; p != nil {
					udp = nil
					return ownPorts{p}, nil
				}
				p, err := net.ListenPacket("udp", at)
				return ownPorts{p}, err
			},
			Dial: func(ctx context.Context, address string) (net.Conn, error) {
				if isGuessed(address) {
					return nil, syscall.ECONNREFUSED
				}
				return new(net.Dialer).DialContext(ctx, "tcp", address)
			},
			Endpoints: func() state.Endpoints { return state.Endpoints{Addresses: []string{at}, API: []string{api()}} },
		})
		require.NoError(i.t, err)
	}
}

// isGuessed reports whether an address has the members' default port, which they try at any address that
// they have seen. No test listens there, so another program may.
func isGuessed(address string) bool { return strings.HasSuffix(address, ":"+strconv.Itoa(member.Port)) }

// ownPorts is a socket that drops packets to such an address.
type ownPorts struct{ net.PacketConn }

// WriteTo implements heartbeat.Socket.
func (s ownPorts) WriteTo(b []byte, to net.Addr) (int, error) {
	if isGuessed(to.String()) {
		return len(b), nil
	}
	return s.PacketConn.WriteTo(b, to)
}

// addMemberInMemory implements AddMember for an installation that has a
// Network.
func (i *Installation) addMemberInMemory(name string, change []func(*server.Config)) (s *Site) {
	i.members++
	at := &net.UDPAddr{IP: net.IP{127, 0, 0, 1}, Port: member.Port + i.members}
	return i.add(name, !i.Stateless, append(change, func(c *server.Config) {
		var err error
		c.Cluster, err = member.New(member.Config{
			Node: c.Node, Keys: c.Keys, CPUs: cmp.Or(i.CPUs, c.Node.VMs.CPUs()),
			Listen:  func() (net.Listener, error) { return i.links.Listen(at.String()), nil },
			Packets: func() (heartbeat.Socket, error) { return delayedSocket{i.packets.Listen(at)}, nil },
			Dial:    i.links.Dial,
			Endpoints: func() state.Endpoints {
				return state.Endpoints{Addresses: []string{at.String()}, API: []string{s.Address}}
			},
		})
		require.NoError(i.t, err)
	}))
}

// DelayLinks sets the one-way delay of the cluster's own connections in a
// Network. Connections to the API are not delayed.
func (i *Installation) DelayLinks(d time.Duration) { i.links.SetDelay("anonymous", "127.0.0.1", d) }

// delayedSocket gives heartbeats a round-trip time above zero on a fake clock.
type delayedSocket struct{ heartbeat.Socket }

// WriteTo sends a packet after a delay.
func (s delayedSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	packet := bytes.Clone(b)
	time.AfterFunc(100*time.Microsecond, func() { _, _ = s.Socket.WriteTo(packet, to) })
	return len(b), nil
}

// ports opens a port of this machine that is free for TCP and UDP.
func ports(fail func(...any)) (net.Listener, net.PacketConn) {
	for range 100 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			fail(err)
		}
		if p, err := net.ListenPacket("udp", l.Addr().String()); err == nil {
			return l, p
		}
		_ = l.Close()
	}
	fail("no port is free for TCP and UDP")
	return nil, nil
}

// FormCluster creates the cluster "office" on the node, and has others join it.
func (s *Site) FormCluster(others ...*Site) {
	s.t.Helper()
	require.NoError(s.t, s.As("ann").Cluster().Create(s.t.Context(), "office"))
	for _, o := range others {
		require.NoError(s.t, o.As("ann").Cluster().Join(s.t.Context(), s.Address))
	}
}

// AwaitRecord waits until the node has a record of a VM without HA that runs on
// owner. The node can then list the VM even if owner is lost.
func (s *Site) AwaitRecord(owner *Site, vm string) {
	s.t.Helper()
	holders := []*Site{s}
	if !owner.Node.VMs.HasIDs() { // otherwise the request that changed the VM has waited for its report
		holders = []*Site{owner, s} // the owner first, since the other node's record may be outdated
	}
	for _, holder := range holders {
		require.Eventually(s.t, func() bool {
			return slices.ContainsFunc(holder.server.Locator().Recorded(owner.Name), func(v v1.VM) bool { return v.Name == vm })
		}, time.Minute, 20*time.Millisecond)
	}
}

// Cluster is the node's cluster as it answers.
func (s *Site) Cluster(t testing.TB) v1.Cluster {
	t.Helper()
	c, err := client.Get[v1.Cluster](t.Context(), s.As("vic"), "/v1/cluster")
	require.NoError(t, err)
	return c
}

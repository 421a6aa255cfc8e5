package stack

import (
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"

	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// connected returns both ends of a connection, and the switch port of the end that dialed.
func connected(t *testing.T, k keepalive) (dialed, accepted net.Conn, port *vswitch.Port) {
	connect, port := serverAndClient(t, func(c *core) { c.keepalive = k })
	dialed, accepted = connect()
	return dialed, accepted, port
}

// serverAndClient makes two stacks, and gives a function that connects them and the client's port.
func serverAndClient(t *testing.T, change func(*core)) (connect func() (dialed, accepted net.Conn), port *vswitch.Port) {
	sw, err := vswitch.New(vswitch.Config{MTU: 1500})
	require.NoError(t, err)
	join := func(host byte) (*Stack, *vswitch.Port) {
		mac := ether.MAC{0x52, 0x54, 0, 0, 0, host}
		p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac})
		require.NoError(t, err)
		s, err := New(Config{Link: p, MAC: mac, Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 24)}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() })
		change(s.now())
		return s, p
	}
	a, port := join(1)
	b, _ := join(2)
	l, err := b.Listen(80)
	require.NoError(t, err)
	return func() (dialed, accepted net.Conn) {
		dialed, err := a.Dial(t.Context(), "tcp", "10.0.0.2:80")
		require.NoError(t, err)
		accepted, err = l.Accept()
		require.NoError(t, err)
		return dialed, accepted
	}, port
}

// TestKeepalive: an idle connection stays while its peer answers probes, and ends on both
// sides when the link is gone.
func TestKeepalive(t *testing.T) {
	t.Parallel()
	dialed, accepted, port := connected(t, keepalive{idle: 50 * time.Millisecond, interval: 100 * time.Millisecond, probes: 10})
	time.Sleep(1500 * time.Millisecond) // longer than all probes take
	buf := make([]byte, 1)
	for _, c := range []net.Conn{dialed, accepted} {
		require.NoError(t, c.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
		_, err := c.Read(buf)
		require.True(t, os.IsTimeout(err), "%v", err)
	}
	require.NoError(t, port.Close())
	for _, c := range []net.Conn{dialed, accepted} {
		require.NoError(t, c.SetReadDeadline(time.Now().Add(time30)))
		_, err := c.Read(buf)
		require.ErrorContains(t, err, "timed out")
	}
}

// TestClosedConnectionExpires: a peer that answers window probes but never reads does not
// keep the send buffer of a closed connection.
func TestClosedConnectionExpires(t *testing.T) {
	t.Parallel()
	k := defaultKeepalive
	k.orphan = 100 * time.Millisecond
	_, accepted, _ := connected(t, k)
	for written := 0; written <= receiveBuffer; { // more than the peer's window
		require.NoError(t, accepted.SetWriteDeadline(time.Now().Add(100*time.Millisecond)))
		n, err := accepted.Write(make([]byte, 8*maxBuffer))
		require.True(t, os.IsTimeout(err), "%v", err)
		written += n
	}
	require.NoError(t, accepted.Close())
	require.Eventually(t, func() bool {
		return tcp.EndpointState(accepted.(*conn).endpoint.State()) == tcp.StateError
	}, time.Minute, 10*time.Millisecond)
}

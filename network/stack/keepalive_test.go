package stack

import (
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// TestKeepalive: an idle connection stays while its peer answers probes, and ends on both
// sides when the link is gone.
func TestKeepalive(t *testing.T) {
	t.Parallel()
	sw, err := vswitch.New(vswitch.Config{MTU: 1500})
	require.NoError(t, err)
	join := func(host byte) (*Stack, *vswitch.Port) {
		mac := ether.MAC{0x52, 0x54, 0, 0, 0, host}
		p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac})
		require.NoError(t, err)
		s, err := New(Config{Link: p, MAC: mac, Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 24)}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() })
		s.now().keepalive = keepalive{idle: 50 * time.Millisecond, interval: 100 * time.Millisecond, probes: 10}
		return s, p
	}
	a, port := join(1)
	b, _ := join(2)
	l, err := b.Listen(80)
	require.NoError(t, err)
	dialed, err := a.Dial(t.Context(), "tcp", "10.0.0.2:80")
	require.NoError(t, err)
	accepted, err := l.Accept()
	require.NoError(t, err)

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

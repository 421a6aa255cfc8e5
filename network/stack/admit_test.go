package stack

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"gvisor.dev/gvisor/pkg/tcpip/checksum"
	"pgregory.net/rapid"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

var (
	mine   = ether.MAC{0x52, 0x54, 0, 0, 0, 1}
	theirs = ether.MAC{0x52, 0x54, 0, 0, 0, 2}
	ip4    = [2]netip.Addr{netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("10.0.0.1")}
	ip6    = [2]netip.Addr{netip.MustParseAddr("fd00::2"), netip.MustParseAddr("fd00::1")}
)

// summed completes the checksum that nettest leaves to the card.
func summed(segment []byte, at int) []byte {
	c := ^checksum.Checksum(segment, 0)
	segment[at], segment[at+1] = byte(c>>8), byte(c)
	return segment
}

func frame(ip [2]netip.Addr, protocol byte, payload []byte) []byte {
	kind := uint16(packet.TypeIPv4)
	if ip[0].Is6() {
		kind = packet.TypeIPv6
	}
	return nettest.Ethernet(mine, theirs, kind, nettest.IP(ip[0], ip[1], 0, protocol, nil, payload))
}

func TestAdmit(t *testing.T) {
	segment := func(ip [2]netip.Addr, flags byte) []byte {
		return summed(nettest.Segment(ip[0], ip[1], 1, flags, []byte("hello")), 16)
	}
	datagram := func(port uint16) []byte {
		return summed(nettest.Datagram(ip4[0], ip4[1], 67, port, []byte("hello")), 6)
	}
	tcp := frame(ip4, nettest.TCP, segment(ip4, 0x10))
	with := func(f []byte, at int, v byte) []byte {
		f = slices.Clone(f)
		f[at] = v
		if at >= 14 && at < 34 {
			f[24], f[25] = 0, 0
			copy(f[14:], summed(f[14:34], 10))
		}
		return f
	}
	for name, c := range map[string]struct {
		frame []byte
		want  verdict
	}{
		"TCP over IPv4":        {tcp, admitted},
		"TCP over IPv6":        {frame(ip6, nettest.TCP, segment(ip6, 0x10)), admitted},
		"padding":              {append(slices.Clone(tcp), 0, 0, 0), admitted},
		"UDP":                  {frame(ip4, nettest.UDP, datagram(53)), admitted},
		"DHCP":                 {frame(ip4, nettest.UDP, datagram(68)), forDHCP},
		"for somebody else":    {with(tcp, 5, 9), notCarried},
		"from a group":         {with(tcp, 6, 1), notCarried},
		"LLDP":                 {nettest.Ethernet(mine, theirs, 0x88CC, make([]byte, 46)), notCarried},
		"fragment":             {with(tcp, 20, 0x20), notCarried},
		"from loopback":        {with(tcp, 26, 127), notCarried},
		"SCTP":                 {with(tcp, 23, 132), notCarried},
		"IPv6 routing header":  {frame(ip6, 43, make([]byte, 40)), notCarried},
		"longer than it is":    {with(tcp, 17, 200), malformed},
		"IPv4 checksum":        {append(slices.Clone(tcp[:24]), slices.Concat([]byte{1, 1}, tcp[26:])...), malformed},
		"TCP checksum":         {with(tcp, len(tcp)-1, 'x'), malformed},
		"SYN and FIN":          {frame(ip4, nettest.TCP, segment(ip4, 3)), malformed},
		"no flags":             {frame(ip4, nettest.TCP, segment(ip4, 0)), malformed},
		"ARP cut short":        {nettest.Ethernet(mine, theirs, packet.TypeARP, make([]byte, 27)), malformed},
		"no Ethernet":          {tcp[:13], malformed},
		"UDP of another size":  {frame(ip4, nettest.UDP, datagram(53)[:12]), malformed},
		"TCP header cut short": {frame(ip4, nettest.TCP, segment(ip4, 2)[:30]), malformed},
	} {
		_, got := admit(c.frame, mine, false)
		require.Equal(t, c.want, got, name)
	}
	_, got := admit(with(tcp, len(tcp)-1, 'x'), mine, true)
	require.Equal(t, admitted, got, "the sender vouches for the checksum")
}

// FuzzAdmit takes any frame. What is admitted has sound lengths, so nothing here or
// later reads beyond the end.
func FuzzAdmit(f *testing.F) {
	f.Add(frame(ip4, nettest.TCP, nettest.Segment(ip4[0], ip4[1], 1, 2, nil)), true)
	f.Add(frame(ip6, nettest.UDP, nettest.Datagram(ip6[0], ip6[1], 1, 2, nil)), false)
	f.Fuzz(func(_ *testing.T, b []byte, sound bool) {
		if len(b) >= 12 {
			copy(b, mine[:])
		}
		admit(b, mine, sound)
	})
}

// TestHostilePeer sends segments to open and closed ports that are in order as far as
// admit looks, and random beyond. The stack answers all the time; a panic of the
// goroutines of netstack that have no boundary ends the test.
func TestHostilePeer(t *testing.T) {
	s, port := alone(t)
	l, err := s.Listen(443)
	require.NoError(t, err)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Write([]byte("hello"))
		}
	}()
	rapid.Check(t, func(t *rapid.T) {
		ip := rapid.SampledFrom([][2]netip.Addr{ip4, ip6}).Draw(t, "ip")
		for range rapid.IntRange(1, 20).Draw(t, "segments") {
			b := nettest.Segment(ip[0], ip[1], rapid.Uint32Range(0, 8).Draw(t, "sequence"), rapid.Byte().Draw(t, "flags"), rapid.SliceOfN(rapid.Byte(), 0, 30).Draw(t, "payload"))
			copy(b[20:32], rapid.SliceOfN(rapid.ByteRange(0, 12), 12, 12).Draw(t, "options"))
			copy(b[8:12], port.acknowledge())
			f := nettest.Frame(frame(ip, nettest.TCP, b))
			f.Valid = true
			port.to.Send([]ether.Frame{f})
		}
	})
	require.Eventually(t, func() bool { return s.now().intake.bytes.Load() == 0 }, time30, tick)
	require.Zero(t, s.Stats().Restarts)
	require.NotZero(t, s.Stats().Received.Frames)
}

package vswitch

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// lan is a switch whose clock stands still until a test moves it.
type lan struct {
	*Switch
	t     testing.TB
	now   time.Duration
	asked int // how often the switch looked at it
}

func newLAN(t testing.TB, c Config) *lan {
	l := &lan{t: t}
	c.Now = func() time.Duration {
		l.asked++
		return l.now
	}
	s, err := New(c)
	require.NoError(t, err)
	l.Switch = s
	return l
}

// plug adds a port and who receives there.
func (l *lan) plug(c PortConfig) (*Port, *nettest.Sink) {
	p, err := l.Add(c)
	require.NoError(l.t, err)
	to := &nettest.Sink{Takes: nettest.All}
	p.Connect(to)
	return p, to
}

// mac and ip4 are the addresses of a test's nth host.
func mac(n byte) ether.MAC  { return ether.MAC{0x52, 0x54, 0, 0, 0, n} }
func ip4(n byte) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, n}) }

func hello(from, to ether.MAC) []byte {
	return nettest.Ethernet(to, from, 0x88B5, make([]byte, 50))
}

func send(p ether.Port, frames ...[]byte) {
	for _, data := range frames {
		p.Send([]ether.Frame{nettest.Frame(data, 3, 20)})
	}
}

func TestLearning(t *testing.T) {
	l := newLAN(t, Config{Age: time.Minute})
	a, toA := l.plug(PortConfig{Name: "a"})
	b, toB := l.plug(PortConfig{Name: "b"})
	c, toC := l.plug(PortConfig{Name: "c"})
	arrive := func(atA, atB, atC int) {
		t.Helper()
		require.Equal(t, []int{atA, atB, atC}, []int{len(toA.Take()), len(toB.Take()), len(toC.Take())})
	}
	send(a, hello(mac(1), mac(2)))
	arrive(0, 1, 1) // nobody knows where 2 is
	send(b, hello(mac(2), mac(1)))
	arrive(1, 0, 0)
	send(a, hello(mac(1), mac(2)))
	arrive(0, 1, 0)
	send(a, hello(mac(1), ether.Broadcast), hello(mac(1), ether.MAC{0x33, 0x33, 0, 0, 0, 1}))
	arrive(0, 2, 2)
	send(c, hello(mac(2), mac(1))) // it has moved
	arrive(1, 0, 0)
	send(a, hello(mac(1), mac(2)))
	arrive(0, 0, 1)
	send(a, hello(mac(1), mac(1)))
	arrive(0, 0, 0)
	require.EqualValues(t, 1, a.Stats().Sent.Drops[Unreachable])
	l.now += time.Minute + 1
	send(a, hello(mac(1), mac(2)))
	arrive(0, 1, 1) // forgotten
	require.NoError(t, c.Close())
	require.Len(t, l.Ports(), 2)
}

// TestTimeIsAskedForWhereItCounts: ports with their own addresses and no rate need no
// clock, and those that do look at it once for all frames.
func TestTimeIsAskedForWhereItCounts(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	l.plug(PortConfig{MAC: mac(2)})
	limited, _ := l.plug(PortConfig{MAC: mac(3), Send: Rate{Bytes: 1 << 30, Burst: 1 << 30}})
	learns, _ := l.plug(PortConfig{})
	for _, c := range []struct {
		from  *Port
		mac   ether.MAC
		asked int
	}{{a, mac(1), 0}, {limited, mac(3), 1}, {learns, mac(4), 1}} {
		l.asked = 0
		frame := nettest.Frame(hello(c.mac, mac(2)), 60)
		require.Equal(t, 3, c.from.Send([]ether.Frame{frame, frame, frame}))
		require.Equal(t, c.asked, l.asked, "from %v", c.mac)
	}
}

func TestOnePortCannotFillTheTable(t *testing.T) {
	l := newLAN(t, Config{Age: time.Minute})
	hostile, toHostile := l.plug(PortConfig{Name: "hostile", Learned: 10})
	honest, _ := l.plug(PortConfig{Name: "honest"})
	for i := range 1000 {
		send(hostile, hello(ether.MAC{2, 0, 0, 0, byte(i >> 8), byte(i)}, mac(9)))
	}
	require.EqualValues(t, 10, hostile.learned.Load())
	send(honest, hello(mac(1), mac(9)))
	require.Equal(t, honest, l.table.port(keyOf(0, mac(1)), func() int64 { return 0 }))
	toHostile.Take()

	l.now += time.Minute + 1
	send(hostile, hello(mac(3), mac(9)))
	require.Equal(t, hostile, l.table.port(keyOf(0, mac(3)), func() int64 { return int64(l.now) }), "old ones make room")
	require.EqualValues(t, 1, hostile.learned.Load())
}

func TestReservedAddresses(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{})
	_, toB := l.plug(PortConfig{})
	send(a, hello(mac(1), ether.MAC{1, 0x80, 0xC2, 0, 0, 0}), hello(mac(1), ether.MAC{1, 0x80, 0xC2, 0, 0, 0xF}))
	require.Empty(t, toB.Take())
	require.EqualValues(t, 2, a.Stats().Sent.Drops[Reserved])
	send(a, hello(mac(1), ether.MAC{1, 0x80, 0xC2, 0, 0, 0x10}), hello(mac(1), ether.MAC{1, 0x80, 0xC2, 0, 1, 0}))
	require.Len(t, toB.Take(), 2)
}

func TestIsolatedPorts(t *testing.T) {
	l := newLAN(t, Config{})
	a, toA := l.plug(PortConfig{MAC: mac(1), Isolated: true})
	_, toB := l.plug(PortConfig{MAC: mac(2), Isolated: true})
	c, toC := l.plug(PortConfig{MAC: mac(3)})
	send(a, hello(mac(1), ether.Broadcast), hello(mac(1), mac(2)), hello(mac(1), mac(3)))
	require.Empty(t, toB.Take())
	require.Len(t, toC.Take(), 2)
	require.EqualValues(t, 1, a.Stats().Sent.Drops[Unreachable])
	send(c, hello(mac(3), ether.Broadcast), hello(mac(3), mac(1)))
	require.Len(t, toA.Take(), 2)
	require.Len(t, toB.Take(), 1)
}

func TestSizesAndOffload(t *testing.T) {
	l := newLAN(t, Config{MTU: 9000})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	_, toB := l.plug(PortConfig{MAC: mac(2)})
	toB.Takes = ether.Features{MTU: 1500}
	_, toC := l.plug(PortConfig{MAC: mac(3)})
	toC.Takes.MTU = 9000

	plain := func(to ether.MAC, size int) []byte { return nettest.Ethernet(to, mac(1), 0x88B5, make([]byte, size)) }
	send(a, plain(mac(3), 9000), plain(mac(3), 9001), plain(mac(2), 1501))
	require.Len(t, toC.Take(), 1)
	require.EqualValues(t, 1, a.Stats().Sent.Drops[TooLarge])
	require.Empty(t, toB.Take())

	segment := nettest.Segment(ip4(1), ip4(2), 1, 0, make([]byte, 5000))
	for _, to := range []ether.MAC{mac(2), mac(3)} {
		f := nettest.Frame(nettest.Ethernet(to, mac(1), packet.TypeIPv4, nettest.IP(ip4(1), ip4(2), 0, 6, nil, segment)), 70)
		f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, SegmentSize: 1000}
		require.Equal(t, 1, a.Send([]ether.Frame{f}))
	}
	cut := toB.Take()
	require.Len(t, cut, 5)
	for _, g := range cut {
		_, err := nettest.Parse(g.Data)
		require.NoError(t, err)
	}
	whole := toC.Take()
	require.Len(t, whole, 1)
	require.Equal(t, ether.TCP4, whole[0].Segment)
}

func TestCounters(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1)})
	b, toB := l.plug(PortConfig{MAC: mac(2)})
	toB.Room = 1
	f := nettest.Frame(hello(mac(1), mac(2)))
	require.Equal(t, 3, a.Send([]ether.Frame{f, f, {Len: 5}}))
	b.Connect(nil)
	a.Send([]ether.Frame{f})
	sent, received := Flow{Frames: 3, Bytes: 3 * 64}, Flow{Frames: 1, Bytes: 64}
	sent.Drops[Malformed] = 1
	received.Drops[NoRoom], received.Drops[NoReceiver] = 1, 1
	require.Equal(t, sent, a.Stats().Sent)
	require.Equal(t, received, b.Stats().Received)
	for d := range drops {
		require.NotEmpty(t, d.String())
	}
}

func TestRates(t *testing.T) {
	l := newLAN(t, Config{})
	a, _ := l.plug(PortConfig{MAC: mac(1), Send: Rate{Bytes: 6400, Burst: 640}})
	b, toB := l.plug(PortConfig{MAC: mac(2), Receive: Rate{Bytes: 640}})
	c, toC := l.plug(PortConfig{MAC: mac(3)})
	burst := func(p *Port, from, to ether.MAC) {
		for range 50 {
			send(p, hello(from, to))
		}
	}
	burst(a, mac(1), mac(3))
	require.Len(t, toC.Take(), 11, "the burst, and one that is paid for later")
	require.EqualValues(t, 39, a.Stats().Sent.Drops[OverRate])
	l.now += 50 * time.Millisecond
	burst(a, mac(1), mac(3))
	require.Len(t, toC.Take(), 5)
	l.now += time.Hour
	burst(a, mac(1), mac(3))
	require.Len(t, toC.Take(), 11, "a pause gives no more than the burst")
	burst(c, mac(3), mac(2))
	require.Len(t, toB.Take(), 1)
	require.EqualValues(t, 49, b.Stats().Received.Drops[OverRate])
}

func TestConfigIsChecked(t *testing.T) {
	for _, c := range []Config{{MTU: 100}, {MTU: 70000}, {Age: -1}, {UplinkVLAN: 4095}} {
		_, err := New(c)
		require.Error(t, err)
	}
	l := newLAN(t, Config{})
	net4 := []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
	for _, c := range []PortConfig{
		{MAC: ether.Broadcast}, {Addresses: net4}, {MAC: mac(1), Addresses: make([]netip.Prefix, 1)},
		{VLAN: 4095}, {Tagged: []uint16{0}}, {Tagged: []uint16{5}, VLAN: 5}, {Tagged: []uint16{4095}}, {Learned: -1},
	} {
		_, err := l.Add(c)
		require.ErrorContains(t, err, "give ")
	}
	require.Empty(t, l.Ports())
}

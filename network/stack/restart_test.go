package stack

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	vswitch "ringo/network/switch"
)

const (
	time30 = 30 * time.Second
	tick   = 5 * time.Millisecond
)

// peer is the other end of a stack's cable, played by the test.
type peer struct {
	to ether.Port

	mu   sync.Mutex
	last [4]byte // sequence number of the last SYN-ACK, plus 1
}

func (p *peer) Features() ether.Features { return nettest.All }
func (p *peer) Connect(to ether.Port)    { p.to = to }
func (p *peer) Up() bool                 { return true }
func (p *peer) OnChange(func())          {}
func (p *peer) Close() error             { return nil }

// Send answers who asks for the addresses of the test, and remembers what a segment
// must acknowledge to be taken.
func (p *peer) Send(batch []ether.Frame) int {
	for _, f := range batch {
		var b []byte
		for _, piece := range f.Pieces {
			b = append(b, piece...)
		}
		if len(b) >= 54 && b[12] == 8 && b[13] == 0 && b[23] == nettest.TCP {
			p.mu.Lock()
			p.last = [4]byte(b[38:42])
			p.last[3]++
			p.mu.Unlock()
		}
		if len(b) >= 42 && b[12] == 8 && b[13] == 6 && b[21] == 1 && netip.AddrFrom4([4]byte(b[38:42])) == ip4[0] {
			reply := append([]byte{0, 1, 8, 0, 6, 4, 0, 2}, theirs[:]...)
			reply = append(append(append(reply, b[38:42]...), mine[:]...), b[28:32]...)
			answer := nettest.Frame(nettest.Ethernet(mine, theirs, packet.TypeARP, reply))
			p.to.Send([]ether.Frame{answer})
		}
	}
	return len(batch)
}

func (p *peer) acknowledge() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last[:]
}

// alone is a stack without a switch.
func alone(t *testing.T) (*Stack, *peer) {
	p := &peer{}
	s, err := New(Config{Link: p, MAC: mine, Log: t.Logf, Addresses: []netip.Prefix{
		netip.PrefixFrom(ip4[1], 24), netip.PrefixFrom(ip6[1], 64),
	}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s, p
}

// TestPanic: after a panic of netstack the node has its addresses again, and who listens
// goes on listening.
func TestPanic(t *testing.T) {
	s, _ := alone(t)
	l, err := s.Listen(80)
	require.NoError(t, err)
	first := s.now()
	first.guard(func() { panic("a test") })
	first.guard(func() { panic("once more; it is failing already") })
	require.Eventually(t, func() bool { return s.now() != first }, time30, tick)
	require.EqualValues(t, 1, s.Stats().Restarts)
	require.Contains(t, s.Addresses(), netip.PrefixFrom(ip4[1], 24))
	go func() { _, _ = s.Dial(t.Context(), "tcp", "10.0.0.1:80") }()
	c, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, c.Close())
}

// faultyInterceptor panics at its first frames.
type faultyInterceptor struct{ panicked atomic.Bool }

func (f *faultyInterceptor) Input(frames []ether.Frame, stack ether.Port) int {
	if !f.panicked.Swap(true) {
		panic("a test")
	}
	return stack.Send(frames)
}

// The switch catches such a panic, and disconnects the stack.
func TestAfterAPanicOnTheWayInTheStackIsReachedAgain(t *testing.T) {
	t.Parallel()
	sw, err := vswitch.New(vswitch.Config{MTU: 1500})
	require.NoError(t, err)
	join := func(host byte) *Stack {
		mac := ether.MAC{0x52, 0x54, 0, 0, 0, host}
		p, err := sw.Add(vswitch.PortConfig{Name: mac.String(), MAC: mac, Failed: func(any, []byte) {}})
		require.NoError(t, err)
		address := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 24)
		s, err := New(Config{Link: p, MAC: mac, Addresses: []netip.Prefix{address}})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	client, server := join(1), join(2)
	_, err = server.Listen(80)
	require.NoError(t, err)
	server.Intercept(new(faultyInterceptor))
	require.Eventually(t, func() bool {
		_, err := client.Dial(t.Context(), "tcp", "10.0.0.2:80")
		return err == nil
	}, time30, tick)
	require.EqualValues(t, 1, server.Stats().Restarts)
}

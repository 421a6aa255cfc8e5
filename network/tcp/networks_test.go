package tcp

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/nettest"
)

// These tests have networks that deliver, but badly.

// megabytesPerSecond is the rate at which so many bytes are sent.
func megabytesPerSecond(t *testing.T, a, b *Conn, size int) float64 {
	began := time.Now()
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		p := make([]byte, 64<<10)
		for left := size; left > 0; left -= len(p) {
			_, _ = a.Write(p[:min(left, len(p))])
		}
	})
	_, err := io.CopyN(io.Discard, b, int64(size))
	require.NoError(t, err)
	return float64(size) / time.Since(began).Seconds() / 1e6
}

func (p *pair) setMTU(mtu int) {
	for i := range p.hosts {
		p.hosts[i].mtu, p.wires[i].mtu = mtu, mtu
	}
}

func TestManyHolesWithoutSACK(t *testing.T) {
	onPair(t, faults{delay: 2500 * time.Microsecond, bytesPerSecond: 125e6, queue: 2500 * time.Microsecond}, func(t *testing.T, p *pair) {
		a, b := p.connect()
		rest(time.Second)
		a.snd.sack, b.rcv.sack = false, false
		require.Greater(t, megabytesPerSecond(t, a, b, 8<<20), 8.0)
	})
}

// TestSpoiledSACKBlocks has a firewall change sequence numbers, except those in the blocks.
func TestSpoiledSACKBlocks(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		rest(time.Second)
		p.wires[0].set(dropping(1))
		p.wires[1].set(faults{delay: lan.delay, drop: func(frame []byte) bool {
			if h := frame[34:]; len(h) > 36 && h[34] == optionSACK {
				for at := 36; at < len(h); at += 4 {
					h[at] += 0x40
				}
				be.PutUint16(h[16:], 0)
				be.PutUint16(h[16:], ^nettest.Sum(slices.Concat(frame[26:34], []byte{0, 6, 0, byte(len(h))}, h)))
			}
			return false
		}})
		require.Less(t, timed(t, a, b, 100_000), probeDelay)
	})
}

func TestWindowFollowsALongerRoundTrip(t *testing.T) {
	link := faults{delay: 25 * time.Microsecond, bytesPerSecond: 125e6, queue: time.Second}
	onPair(t, link, func(t *testing.T, p *pair) {
		p.setMTU(9000)
		a, b := p.connect()
		megabytesPerSecond(t, a, b, 48<<20)
		rest(0)
		require.LessOrEqual(t, b.rcv.buffer.size, int64(512<<10), "its own queue is no reason to grow")
		link.delay = 20 * time.Millisecond
		p.wires[0].set(link)
		megabytesPerSecond(t, a, b, 16<<20)
		require.Greater(t, megabytesPerSecond(t, a, b, 16<<20), 80.0)
	})
}

func TestReorderingIsUndone(t *testing.T) {
	link := faults{delay: 50 * time.Microsecond, bytesPerSecond: 1250e6, queue: 50 * time.Millisecond}
	onPair(t, link, func(t *testing.T, p *pair) {
		a, b := p.connect()
		link.reorder = 0.001
		p.wires[0].set(link)
		require.Greater(t, megabytesPerSecond(t, a, b, 32<<20), 800.0)
	})
}

func TestIncast(t *testing.T) {
	const senders, size, rounds = 16, 256 << 10, 10
	for _, mtu := range []int{1500, 9000} {
		onPair(t, faults{delay: 25 * time.Microsecond, bytesPerSecond: 1250e6, queue: 210 * time.Microsecond}, func(t *testing.T, p *pair) {
			p.setMTU(mtu)
			var from, to [senders]*Conn
			for i := range senders {
				from[i], to[i] = p.connect()
			}
			took := make([]time.Duration, rounds)
			for round := range took {
				var all sync.WaitGroup
				began := time.Now()
				for i := range senders {
					all.Go(func() { megabytesPerSecond(t, from[i], to[i], size) })
				}
				all.Wait()
				took[round] = time.Since(began)
			}
			slices.Sort(took)
			require.Less(t, took[rounds/2], probeDelay, "MTU %d; the link needs 3.4 ms", mtu)
		})
	}
}

func TestIdleTimeDoesNotGrowTheWindow(t *testing.T) {
	const mss, rtt = 1448, 5 * time.Millisecond
	c := newCubic(mss)
	c.window, c.rtt = 400*mss, rtt
	c.reduce(mss)
	for i := range 20 {
		c.grow(c.window, mss, time.Duration(i)*500*time.Millisecond)
	}
	require.Less(t, c.window, int64(330*mss))
}

func TestMTUBlackHole(t *testing.T) {
	for _, c := range []struct{ own, path, want int }{{9000, 1500, 1500}, {9000, 1400, 1280}, {1500, 1000, 576}} {
		onPair(t, faults{delay: lan.delay, drop: func(frame []byte) bool { return len(frame) > 14+c.path }}, func(t *testing.T, p *pair) {
			p.setMTU(c.own)
			warnings := make(chan string, 4)
			p.hosts[0].config.Warn = func(format string, args ...any) { warnings <- fmt.Sprintf(format, args...) }
			a, b := p.connect()
			require.Less(t, timed(t, a, b, 200_000), 5*time.Second)
			rest(time.Second)
			require.EqualValues(t, mssOf(c.want, false)-timestampsSize, a.snd.mss)
			require.Len(t, warnings, 1)
			require.Contains(t, <-warnings, "do not reach 10.0.0.2:443")
		})
	}
}

func TestOutageIsNoBlackHole(t *testing.T) {
	for direction := range 2 {
		onPair(t, lan, func(t *testing.T, p *pair) {
			p.setMTU(9000)
			a, b := p.connect()
			rest(time.Second)
			before := a.snd.mss
			p.wires[direction].set(faults{lose: 1})
			_, _ = a.Write(make([]byte, 20_000))
			_, _ = b.Write(make([]byte, 100))
			rest(10 * time.Second)
			require.Greater(t, a.Stalled(), 9*time.Second)
			p.wires[direction].set(lan)
			rest(time.Minute)
			require.Zero(t, a.Stalled())
			require.Equal(t, before, a.snd.mss)
		})
	}
}

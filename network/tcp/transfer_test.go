package tcp

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/testkit/tier"
)

var lan = faults{delay: 50 * time.Microsecond}

func onPair(t *testing.T, f faults, run func(t *testing.T, p *pair)) {
	synctest.Test(t, func(t *testing.T) { run(t, newPair(t, 1, ip4, f)) })
}

// TestSeeds streams both ways over wires with random faults.
func TestSeeds(t *testing.T) {
	for seed := range tier.Pick[uint64](36, 1000, 50_000) {
		ok := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 0))
				some := func(most float64) float64 { return float64(r.IntN(2)) * r.Float64() * most }
				f := faults{
					delay: time.Microsecond << r.IntN(17), bytesPerSecond: int64(some(1)*10) << 22, queue: time.Millisecond << r.IntN(6),
					lose: some(0.1), reorder: some(0.3), repeat: some(0.1), spoil: some(0.02),
				}
				p := newPair(t, seed, ip4, f)
				if seed%4 == 0 {
					p = newPair(t, seed, ip6, f)
				}
				a, b := p.connect()
				if seed%3 == 0 {
					for _, c := range []*Conn{a, b} {
						c.do(func(time.Duration) { c.snd.sack, c.rcv.sack = false, false })
					}
				}
				exchange(t, a, b, seed, 1+r.IntN(1<<20))
			})
		})
		if !ok {
			break
		}
	}
}

// timed is how long a stream takes.
func timed(t *testing.T, a, b *Conn, size int) time.Duration {
	began := time.Now()
	stream(t, a, b, 1, size)
	return time.Since(began)
}

// TestLinkIsFilled: windows grow as far as the round trip needs, and the losses at a full queue cost no timeout.
func TestLinkIsFilled(t *testing.T) {
	for _, c := range []struct {
		delay time.Duration
		rate  int64
		size  int
	}{{50 * time.Microsecond, 1200e6, 24 << 20}, {2500 * time.Microsecond, 120e6, 32 << 20}, {75 * time.Millisecond, 6e6, 48 << 20}} {
		onPair(t, faults{delay: c.delay, bytesPerSecond: c.rate, queue: 2 * c.delay}, func(t *testing.T, p *pair) {
			a, b := p.connect()
			share := float64(c.size) / timed(t, a, b, c.size).Seconds() / float64(c.rate)
			t.Logf("%v: %.0f %%, window %d KiB, %+v", c.delay, 100*share, b.rcv.buffer.size>>10, p.hosts[0].Stats())
			require.Greater(t, share, 0.72)
			require.Zero(t, p.hosts[0].Stats().Timeouts)
			require.LessOrEqual(t, b.rcv.buffer.size, 16*int64(float64(c.rate)*2*c.delay.Seconds()))
		})
	}
}

// dropping loses the frames with data that have these numbers.
func dropping(numbers ...int) faults {
	f, n := lan, 0
	f.drop = func(frame []byte) bool {
		if len(frame) < 200 {
			return false
		}
		n++
		for _, lost := range numbers {
			if n == lost {
				return true
			}
		}
		return false
	}
	return f
}

func TestLossesAreRepairedWithoutATimeout(t *testing.T) {
	for name, c := range map[string]struct {
		lost   []int
		noSACK bool
	}{
		"one": {lost: []int{2}}, "several": {lost: []int{1, 3, 4, 7}}, "the last": {lost: []int{10}}, "the tail": {lost: []int{7, 8, 9, 10}},
		"a retransmission too": {lost: []int{2, 5, 11}}, "without SACK": {lost: []int{2, 5}, noSACK: true},
	} {
		t.Run(name, func(t *testing.T) {
			onPair(t, lan, func(t *testing.T, p *pair) {
				a, b := p.connect()
				rest(time.Second)
				a.snd.sack, b.rcv.sack = !c.noSACK, !c.noSACK
				p.wires[0].set(dropping(c.lost...))
				data := make([]byte, 10*a.snd.mss)
				_, err := a.Write(data)
				require.NoError(t, err)
				_, err = io.ReadFull(b, data)
				require.NoError(t, err)
				require.Zero(t, p.hosts[0].Stats().Timeouts)
				require.EqualValues(t, int64(len(c.lost))*a.snd.mss, p.hosts[0].Stats().Retransmitted)
			})
		})
	}
}

func TestSpuriousTimeoutIsUndone(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		go func() { _, _ = io.Copy(io.Discard, b) }()
		_, _ = a.Write(make([]byte, 1<<20))
		rest(time.Second)
		before := a.snd.cubic.window
		p.wires[0].set(faults{delay: 300 * time.Millisecond})
		_, _ = a.Write(make([]byte, 40_000))
		rest(time.Second)
		require.EqualValues(t, 1, p.hosts[0].Stats().Timeouts)
		require.GreaterOrEqual(t, a.snd.cubic.window, before)
		require.LessOrEqual(t, p.hosts[0].Stats().Retransmitted, uint64(4*a.snd.mss), "of 28 segments")
	})
}

// TestZeroWindow: both ends write more than fits before they read, for longer than every timeout, and
// the window update is lost.
func TestZeroWindow(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		var all sync.WaitGroup
		for _, c := range []*Conn{a, b} {
			all.Go(func() {
				if _, err := c.Write(make([]byte, 1<<20)); err != nil {
					t.Error(err)
				}
			})
			all.Go(func() {
				time.Sleep(time.Hour)
				if _, err := io.ReadFull(c, make([]byte, 1<<20)); err != nil {
					t.Error(err)
				}
			})
		}
		rest(time.Hour - time.Millisecond)
		require.Less(t, p.wires[0].frames, 600)
		for _, f := range []faults{{lose: 1}, lan} {
			p.wires[0].set(f)
			p.wires[1].set(f)
			rest(time.Second)
		}
		all.Wait()
	})
}

func TestPeerVanishes(t *testing.T) {
	for _, sending := range []bool{false, true} {
		onPair(t, lan, func(t *testing.T, p *pair) {
			a, _ := p.connect()
			time.Sleep(time.Hour + 30*time.Second) // keep-alives are answered
			p.wires[1].set(faults{lose: 1})
			if sending {
				_, _ = a.Write([]byte("anybody?"))
			}
			began := time.Now()
			_, err := a.Read(make([]byte, 1))
			require.ErrorIs(t, err, ErrTimeout)
			require.InDelta(t, maxSilence, time.Since(began), float64(keepaliveIdle))
		})
	}
}

func TestPeerMovesToAnotherNIC(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, b := p.connect()
		rest(time.Second)
		p.hosts[1].config.MAC, p.routers[0].mac = ether.MAC{2, 9}, ether.MAC{2, 9}
		require.Less(t, timed(t, a, b, 1000), 2*minTimeout)
	})
}

func TestEnds(t *testing.T) {
	one := make([]byte, 1)
	t.Run("close sends the rest", func(t *testing.T) {
		onPair(t, faults{delay: time.Millisecond, lose: 0.05}, func(t *testing.T, p *pair) {
			a, b := p.connect()
			_, _ = a.Write(make([]byte, 60_000))
			require.NoError(t, a.Close())
			got, err := io.ReadAll(b)
			require.NoError(t, err)
			require.Len(t, got, 60_000)
			_, err = a.Read(one)
			require.ErrorIs(t, err, net.ErrClosed)
		})
	})
	t.Run("linger 0 sends nothing any more", func(t *testing.T) {
		onPair(t, lan, func(t *testing.T, p *pair) {
			a, b := p.connect()
			p.wires[0].set(faults{lose: 1})
			_, _ = a.Write([]byte("a stale write"))
			p.wires[0].set(lan)
			require.NoError(t, a.SetLinger(0))
			require.NoError(t, a.Close())
			n, err := b.Read(one)
			require.Zero(t, n)
			require.Error(t, err)
		})
	})
	t.Run("unread data resets", func(t *testing.T) {
		onPair(t, lan, func(t *testing.T, p *pair) {
			a, b := p.connect()
			_, _ = a.Write(one)
			rest(time.Second)
			require.NoError(t, b.Close())
			_, err := a.Read(one)
			require.ErrorIs(t, err, ErrReset)
			_, err = a.Write(one)
			require.ErrorIs(t, err, ErrReset)
		})
	})
	t.Run("close ends waits", func(t *testing.T) {
		onPair(t, lan, func(t *testing.T, p *pair) {
			a, _ := p.connect()
			errs := make(chan error)
			go func() {
				_, err := a.Read(one)
				errs <- err
			}()
			for range 2 {
				go func() {
					_, err := a.Write(make([]byte, 1<<20))
					errs <- err
				}()
			}
			rest(time.Second)
			require.NoError(t, a.Close())
			for range 3 {
				require.ErrorIs(t, <-errs, net.ErrClosed)
			}
		})
	})
	t.Run("deadlines", func(t *testing.T) {
		onPair(t, lan, func(t *testing.T, p *pair) {
			a, b := p.connect()
			require.NoError(t, a.SetDeadline(time.Now().Add(time.Second)))
			_, err := a.Read(one)
			require.ErrorIs(t, err, os.ErrDeadlineExceeded)
			require.NoError(t, a.SetDeadline(time.Now().Add(time.Second)))
			n, err := a.Write(make([]byte, 1<<20))
			require.True(t, os.IsTimeout(err))
			require.NoError(t, a.SetDeadline(time.Time{}))
			_, err = io.ReadFull(b, make([]byte, n))
			require.NoError(t, err)
			exchange(t, a, b, 1, 1000)
		})
	})
	t.Run("nobody answers", func(t *testing.T) {
		onPair(t, faults{lose: 1}, func(t *testing.T, p *pair) {
			_, err := p.dial()
			require.ErrorIs(t, err, ErrTimeout)
		})
	})
}

func TestBuffersFollowUseAndBudget(t *testing.T) {
	onPair(t, faults{delay: 5 * time.Millisecond}, func(t *testing.T, p *pair) {
		const conns, first = 5, connBytes + sendBuffer + receiveBuffer
		for range conns {
			a, b := p.connect()
			go func() { _, _ = io.Copy(io.Discard, b) }()
			_, err := a.Write(make([]byte, 24<<20))
			require.NoError(t, err)
		}
		require.InDelta(t, sharedBudget+conns*first-maxBuffer/2, p.accounts[1].Used(), maxBuffer/2)
		time.Sleep(4 * shrinkInterval)
		for _, a := range p.accounts {
			require.EqualValues(t, conns*first, a.Used())
		}
	})
}

// TestOrphansAreBounded: clients that never read cannot keep closed connections beyond the budget.
func TestOrphansAreBounded(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		held := sharedBudget - 1<<20
		require.True(t, p.hosts[1].config.Accepted.Take(uint64(held)))
		defer p.hosts[1].config.Accepted.Give(uint64(held))
		for range 40 {
			_, b := p.connect()
			_, _ = b.Write(make([]byte, receiveBuffer+sendBuffer/2))
			require.NoError(t, b.Close())
		}
		time.Sleep(2 * orphanGrace)
		require.LessOrEqual(t, p.accounts[1].Used(), uint64(sharedBudget))
		require.NotZero(t, p.hosts[1].Stats().Open)
	})
}

// TestConnectionsShareNoLock: four of them transfer while a fifth is locked, and never take the host's lock.
func TestConnectionsShareNoLock(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		var ends [5][2]*Conn
		for i := range ends {
			ends[i][0], ends[i][1] = p.connect()
		}
		rest(time.Second)
		before := p.hosts[0].Stats().SharedLocks + p.hosts[1].Stats().SharedLocks
		var all sync.WaitGroup
		for _, c := range ends[4] {
			c.mu.Lock()
			defer c.mu.Unlock()
		}
		for _, e := range ends[:4] {
			all.Go(func() { stream(t, e[0], e[1], 1, 2<<20) })
		}
		all.Wait()
		require.Equal(t, before, p.hosts[0].Stats().SharedLocks+p.hosts[1].Stats().SharedLocks)
	})
}

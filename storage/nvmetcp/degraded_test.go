package nvmetcp

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

// These tests have paths and targets that are impaired, but not dead.

// wrapConns passes each new connection through f.
func (a *array) wrapConns(f func(c net.Conn, portal string) net.Conn) {
	dial := a.config.Dial
	a.config.Dial = func(ctx context.Context, network, portal string) (net.Conn, error) {
		c, err := dial(ctx, network, portal)
		if err != nil {
			return nil, err
		}
		return f(c, portal), nil
	}
}

// smallFrames delivers nothing from its first large write on.
type smallFrames struct {
	net.Conn
	since atomic.Pointer[time.Time]
}

func (c *smallFrames) Write(p []byte) (int, error) {
	if len(p) > 1460 {
		c.since.CompareAndSwap(nil, new(time.Now()))
	}
	if c.since.Load() != nil {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

type reportsStalls struct{ *smallFrames }

func (c reportsStalls) Stalled() time.Duration {
	if since := c.since.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

func TestPathWithWrongMTU(t *testing.T) {
	for name, limit := range map[string]time.Duration{"command timeout": 40 * time.Second, "TCP reports it": 15 * time.Second} {
		simulate(t, name, func(t *testing.T) {
			a := newFake(t)
			a.wrapConns(func(c net.Conn, portal string) net.Conn {
				switch {
				case portal != a.config.Portals[0]:
					return c
				case limit < defaultTimeouts.command:
					return reportsStalls{&smallFrames{Conn: c}}
				}
				return &smallFrames{Conn: c}
			})
			a.config.Host = "nqn.a"
			d, err := Open(t.Context(), a.config)
			require.NoError(t, err)
			defer d.Close()
			began := time.Now()
			for range 8 {
				require.NoError(t, write(d, 1))
			}
			require.Less(t, time.Since(began), limit)
			require.Equal(t, "slower", d.Paths()[0].State)
			require.Contains(t, d.Paths()[0].Why, "answers Keep Alive")
			time.Sleep(stuckPenalty)
			require.Equal(t, "active", d.Paths()[0].State)
		})
	}
}

func TestRetryableStatuses(t *testing.T) {
	const internalError, notReady, pathError = 0x006, 0x082, 0x300
	for name, c := range map[string]struct {
		status         uint16
		lasts          time.Duration
		disk, registry error
	}{
		"internal error":         {internalError, 200 * time.Millisecond, nil, nil},
		"lasting internal error": {internalError, time.Minute, block.ErrMedium, block.ErrMedium},
		"not ready":              {notReady, 20 * time.Second, nil, nil},
		"not ready for long":     {notReady, time.Minute, nil, block.ErrMedium},
		"path error":             {pathError, time.Millisecond, nil, block.ErrUnanswered},
		"lasting path error":     {pathError, time.Hour, block.ErrMedium, block.ErrUnanswered},
	} {
		simulate(t, name, func(t *testing.T) {
			var until atomic.Pointer[time.Time]
			a := newFake(t, func(f *memtarget.Target) {
				f.Inject = func(opcode byte) uint16 {
					if opcode == memtarget.OpWrite && ahead(*until.Load()) {
						return c.status
					}
					return 0
				}
			})
			d, _ := a.disk(t, 1)
			first := []*controller{d.current(d.paths[0]), d.current(d.paths[1])}
			until.Store(new(time.Now().Add(c.lasts)))
			require.ErrorIs(t, write(d, 1), c.disk)
			require.True(t, first[0].alive() && first[1].alive(), "a status ends no controller")
			g, _ := a.registry(t, 2, 10)
			until.Store(new(time.Now().Add(c.lasts)))
			require.ErrorIs(t, write(g, 1), c.registry)
		})
	}
}

func TestRaisedKeepAliveTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t, func(f *memtarget.Target) { f.MinKeepAlive = 10 * time.Second })
		d, w := a.disk(t, 1)
		require.Equal(t, 20*time.Second, d.current(d.paths[0]).quiesce)
		a.setState(1, memtarget.NonOptimized)
		a.awaitPaths(t, &d.multipath, "active", "slower")
		w.hold(func(x *wire) bool { return x.portal == a.config.Portals[0] })
		require.NoError(t, write(d, 1))
		require.NoError(t, write(d, 2))
		w.deliver()
		synctest.Wait()
		requireContent(t, d, 2)
	})
}

func TestLateAnswerKeepsTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t, slowTimer)
		d, w := a.disk(t, 1)
		w.hold(allWires)
		done := begin(d, 1)
		time.Sleep(5 * time.Second)
		w.release()
		resumed := time.Now()
		require.NoError(t, <-done)
		require.Less(t, time.Since(resumed), time.Second)
		a.awaitPaths(t, &d.multipath, "active", "active")
	})
}

// distant delays each write.
type distant struct {
	net.Conn
	delay time.Duration
}

func (c distant) Write(p []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(p)
}

func TestDistantTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t)
		a.wrapConns(func(c net.Conn, _ string) net.Conn { return distant{c, 400 * time.Millisecond} })
		c := a.config
		c.Host = "nqn.a"
		d, err := Open(t.Context(), c)
		require.NoError(t, err)
		require.NoError(t, d.Fence(t.Context(), 1))
		require.NoError(t, write(d, 1))
		require.NoError(t, d.Close())
	})
}

func TestControllerReadyTimeout(t *testing.T) {
	for ready, ok := range map[time.Duration]bool{9 * time.Second: true, 11 * time.Second: false} {
		simulate(t, ready.String(), func(t *testing.T) {
			c, _ := newFake(t, func(f *memtarget.Target) { f.ReadyAfter, f.MinKeepAlive = ready, time.Minute }).node(t, 1)
			d, err := Open(t.Context(), c)
			if !ok {
				require.ErrorContains(t, err, "not ready after 10s")
				return
			}
			require.NoError(t, err)
			require.NoError(t, d.Close())
		})
	}
}

func TestTruncatedReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newFake(t, func(f *memtarget.Target) {
			f.ShortReports = true
			f.Tamper = func(h, data []byte) ([]byte, []byte) {
				if h[0] == pduC2HData && len(data) == 128 {
					data[5]++ // registrants
				}
				return h, data
			}
		}).registry(t, 1, 0)
		require.ErrorContains(t, g.Register(t.Context(), 1), "before its last registrant")
	})
}

// TestFailedAbortWithoutMarker has a target refuse the marker, so that only the node remembers.
func TestFailedAbortWithoutMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t, func(f *memtarget.Target) { f.AbortLimit, f.MaxRegistrants = time.Second, 2 })
		old, _ := a.disk(t, 1)
		require.NoError(t, old.Fence(t.Context(), 10))
		a.fake.StallWrite()
		defer a.fake.FinishWrite()
		begin(old, 9)
		synctest.Wait()
		a.config.Aborts = new(block.AbortRecord)
		d, _ := a.disk(t, 2)
		require.ErrorIs(t, d.Fence(t.Context(), 20, 10), block.ErrUnproven)
		require.NoError(t, d.Close())
		d, _ = a.disk(t, 2)
		require.ErrorIs(t, d.Fence(t.Context(), 20), block.ErrUnproven)
		waived, err := d.WaiveAborts(t.Context())
		require.NoError(t, err)
		require.True(t, waived)
		require.NoError(t, d.Fence(t.Context(), 20))
	})
}

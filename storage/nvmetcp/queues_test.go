package nvmetcp

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/nvmetcp/memtarget"
)

// deepFake has one portal, and queues as deep as Linux's queues.
func deepFake(t *testing.T, queues int) *array {
	a := newFake(t, func(f *memtarget.Target) { f.Size, f.Entries, f.Queues = 64<<10, 128, queues })
	a.config.Portals = a.config.Portals[:1]
	return a
}

// flood submits n writes of the first sector.
func flood(d block.Disk, n int, b byte) result {
	done, data := make(result, n), [][]byte{filled(b)[:512]}
	for range n {
		d.Submit(0, []*block.Request{{Op: block.Write, Length: 512, Pieces: data, Done: done}})
	}
	return done
}

func (c result) succeed(t testing.TB) {
	t.Helper()
	for range cap(c) {
		require.NoError(t, <-c)
	}
}

// crowdPath has the only path open all queues that it can, and returns its controller.
func crowdPath(t *testing.T, m *multipath, d block.Disk, w *wires) *controller {
	for range maxQueues {
		w.hold(ioQueues)
		done := flood(d, crowd*len(inFlight(m.current(m.paths[0])))+1, 1)
		synctest.Wait()
		w.deliver()
		done.succeed(t)
	}
	synctest.Wait()
	return m.current(m.paths[0])
}

// inFlight counts the commands of each I/O queue.
func inFlight(c *controller) (all []int) {
	for q := range c.ioQueues() {
		q.mu.Lock()
		all = append(all, len(q.slots)-len(q.free))
		q.mu.Unlock()
	}
	return all
}

func TestQueuesOpenUnderLoad(t *testing.T) {
	for granted, want := range map[int][]int{1: {127}, 2: {127, 127}, 64: {103, 103, 102, 102, 102}} {
		synctest.Test(t, func(t *testing.T) {
			d, w := deepFake(t, granted).disk(t, 1)
			flood(d, crowd, 1).succeed(t)
			synctest.Wait()
			require.Len(t, inFlight(d.current(d.paths[0])), 1, "a light load needs no more")
			c := crowdPath(t, &d.multipath, d, w)
			w.hold(ioQueues)
			done := flood(d, pathDepth, 2)
			synctest.Wait()
			require.Equal(t, want, inFlight(c))
			w.deliver()
			done.succeed(t)
		})
	}
}

// testSeveralQueues fills all queues of one path: first with writes that arrive, then with writes of a node
// that is evicted meanwhile.
func testSeveralQueues(t *testing.T, a *array) {
	if a.fake != nil {
		a.fake.Entries, a.fake.Queues = 128, 64
	}
	next, _ := a.registry(t, 2, 2)
	c, w := a.node(t, 1)
	c.Portals = c.Portals[:1]
	g, err := OpenRegistry(t.Context(), c)
	require.NoError(t, err)
	defer g.Close()
	require.NoError(t, g.Register(t.Context(), 1))
	path, sector := g.current(g.paths[0]), int(g.Info().Sector)
	fill := func(content []byte) result {
		w.hold(ioQueues)
		done := make(result, len(content)/sector)
		for at := 0; at < len(content); at += sector {
			g.Submit(0, []*block.Request{{Op: block.Write, Offset: uint64(at), Length: uint64(sector), Pieces: [][]byte{content[at:][:sector]}, Done: done}})
		}
		return done
	}
	want := make([]byte, pathDepth*sector)
	a.await(t, "queues for all commands", func() bool {
		done := fill(want[:sector*(crowd*len(inFlight(path))+1)])
		w.deliver()
		done.succeed(t)
		return len(inFlight(path))*path.depth >= pathDepth
	})
	allInFlight := func() bool {
		sum := 0
		for _, n := range inFlight(path) {
			sum += n
		}
		return sum == pathDepth
	}

	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	done := fill(want)
	a.await(t, "all commands in flight", allInFlight)
	t.Log("in flight:", inFlight(path))
	require.Greater(t, len(inFlight(path)), 1)
	require.NotContains(t, inFlight(path), 0)
	w.deliver()
	done.succeed(t)

	late := fill(make([]byte, len(want)))
	a.await(t, "all late commands in flight", allInFlight)
	require.NoError(t, next.Evict(t.Context(), 1))
	w.deliver()
	for range cap(late) {
		require.Error(t, <-late)
	}
	got := make([]byte, len(want))
	require.NoError(t, block.ReadAt(next, got, 0))
	require.True(t, bytes.Equal(want, got))
}

func TestPathOutlivesARefusedQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := deepFake(t, 64)
		var refuse atomic.Bool
		dial := a.config.Dial
		a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			if err == nil && refuse.Load() {
				_ = c.Close()
			}
			return c, err
		}
		d, w := a.disk(t, 1)
		first := d.current(d.paths[0])
		refuse.Store(true)
		require.Len(t, inFlight(crowdPath(t, &d.multipath, d, w)), 1)
		refuse.Store(false)
		time.Sleep(queuePause + time.Second)
		require.Len(t, inFlight(crowdPath(t, &d.multipath, d, w)), 5)
		require.True(t, first.alive())
	})
}

// lastWire matches the connection that was made last.
func lastWire(w *wires) func(*wire) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := w.all[len(w.all)-1]
	return func(x *wire) bool { return x == last }
}

func TestWritesOfAllQueuesAreFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := deepFake(t, 64)
		old, w := a.registry(t, 1, 1)
		next, _ := a.registry(t, 2, 2)
		c := crowdPath(t, &old.multipath, old, w)
		w.hold(ioQueues)
		late := flood(old, 5*crowd, 2)
		synctest.Wait()
		require.Equal(t, []int{crowd, crowd, crowd, crowd, crowd}, inFlight(c))
		require.NoError(t, next.Evict(t.Context(), 1))
		require.NoError(t, write(next, 3))
		w.deliver()
		for range cap(late) {
			require.Error(t, <-late)
		}
		requireContent(t, next, 3)
	})
}

func TestOneQueueEndsItsController(t *testing.T) {
	for name, fault := range map[string]func(*Registry, *wires){
		"Disconnect": func(g *Registry, _ *wires) { g.Disconnect() },
		"stuck":      func(*Registry, *wires) { time.Sleep(defaultTimeouts.command + 2*time.Second) },
		"closed": func(_ *Registry, w *wires) {
			last := lastWire(w)
			w.each(func(x *wire) {
				if last(x) {
					_ = x.Close()
				}
			})
		},
	} {
		simulate(t, name, func(t *testing.T) {
			g, w := deepFake(t, 2).registry(t, 1, 1)
			c := crowdPath(t, &g.multipath, g, w)
			w.hold(ioQueues)
			first, second := flood(g, crowd, 1), flood(g, 1, 2)
			synctest.Wait()
			last := lastWire(w)
			w.each(func(x *wire) {
				if !last(x) && len(x.kept) > 0 {
					_, _ = x.Write(x.kept)
					x.held, x.kept = false, nil
				}
			})
			first.succeed(t)
			require.Equal(t, []int{0, 1}, inFlight(c))
			fault(g, w)
			synctest.Wait()
			require.False(t, c.alive())
			require.ErrorIs(t, <-second, block.ErrUnanswered)
		})
	}
}

func TestAnswersThatArriveTogetherAreOneBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := deepFake(t, 1)
		dial := a.config.Dial
		a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			return disktest.Moderated{Conn: c}, err
		}
		d, _ := a.disk(t, 1)
		var guest disktest.Signals
		for range 16 {
			d.Submit(0, []*block.Request{{Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: &guest}})
		}
		time.Sleep(10 * time.Millisecond)
		requests, signals := guest.Count()
		require.Equal(t, 16, requests)
		require.LessOrEqual(t, signals, 2)
	})
}

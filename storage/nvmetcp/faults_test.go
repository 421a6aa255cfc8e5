package nvmetcp

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/nvmetcp/memtarget"
)

func TestModel(t *testing.T) {
	disktest.Model(t, func(r *rapid.T) disktest.Subject {
		a := newFake(t, func(f *memtarget.Target) {
			f.Size, f.Sector = 512<<10, rapid.SampledFrom([]int{512, 4096}).Draw(r, "sector")
			f.MDTS, f.Capsule = rapid.ByteRange(0, 3).Draw(r, "MDTS"), 2048*rapid.IntRange(0, 4).Draw(r, "capsule")
			f.Align, f.NoSuccessFlag = 4*rapid.IntRange(1, 32).Draw(r, "align"), rapid.Bool().Draw(r, "responses")
		})
		c := a.config
		c.Host, c.WithoutDigests, c.Log = "nqn.a", rapid.Bool().Draw(r, "plain"), nil
		d, err := Open(t.Context(), c)
		require.NoError(r, err)
		r.Cleanup(func() { require.NoError(r, d.Close()) })
		return disktest.Subject{Disk: d}
	})
}

// slowTimer has a target keep a silent controller for 10 s, as SPDK does.
func slowTimer(f *memtarget.Target) { f.Granularity = 10 * time.Second }

func TestSilentPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, w := newFake(t).registry(t, 1, 10)
		time.Sleep(time.Minute + time.Millisecond)
		require.Equal(t, 2, g.State().Registered, "Keep Alive keeps the controllers")
		w.hold(allWires)
		began := time.Now()
		require.ErrorIs(t, write(g, 1), block.ErrUnanswered)
		require.LessOrEqual(t, time.Since(began), 3*time.Second)
	})
}

func TestStuckCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, w := newFake(t).registry(t, 1, 10)
		w.hold(ioQueues)
		began := time.Now()
		require.ErrorIs(t, write(g, 1), block.ErrUnanswered)
		require.InDelta(t, 31, time.Since(began).Seconds(), 1)
	})
}

// TestLateWrite lets a lost write arrive as late as its controller takes it.
func TestLateWrite(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, *array, *Disk, result) *Disk{
		"repeated": func(t *testing.T, _ *array, d *Disk, lost result) *Disk {
			require.NoError(t, <-lost)
			return d
		},
		"aborted": func(t *testing.T, _ *array, d *Disk, lost result) *Disk {
			began := time.Now()
			d.Abort(anyRequest)
			require.ErrorIs(t, <-lost, block.ErrAborted)
			require.LessOrEqual(t, time.Since(began), defaultTimeouts.abort)
			return d
		},
		"closed": func(t *testing.T, a *array, d *Disk, lost result) *Disk {
			require.NoError(t, d.Close())
			require.ErrorIs(t, <-lost, block.ErrGone)
			a.setState(1, memtarget.Optimized)
			d, _ = a.disk(t, 1)
			return d
		},
	} {
		simulate(t, name, func(t *testing.T) {
			a := newFake(t, slowTimer)
			d, w := a.disk(t, 1)
			a.setState(1, memtarget.NonOptimized)
			a.awaitPaths(t, &d.multipath, "active", "slower")
			w.hold(func(x *wire) bool { return x.portal == a.config.Portals[0] })
			d = lose(t, a, d, begin(d, 1))
			require.NoError(t, write(d, 2))
			w.deliver()
			synctest.Wait()
			requireContent(t, d, 2)
		})
	}
}

func TestQuiesceTime(t *testing.T) {
	b := [identifyBytes]byte{320: 10}
	require.Equal(t, 6*time.Second, quiesceTime(3*time.Second, b[:]))
	b[96], b[320], b[386] = 1<<6, 100, 250
	require.Equal(t, 30250*time.Millisecond, quiesceTime(3*time.Second, b[:]))
}

func TestNoPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t)
		d, _ := a.disk(t, 1)
		a.setPort(0, false)
		a.setPort(1, false)
		a.awaitPaths(t, &d.multipath, "down", "down")
		aborted := begin(d, 1)
		d.Abort(anyRequest)
		require.ErrorIs(t, <-aborted, block.ErrAborted)
		began := time.Now()
		for range 2 { // the second fails at once
			require.ErrorIs(t, write(d, 1), ErrNoPath)
			require.InDelta(t, 120, time.Since(began).Seconds(), 1)
		}
		a.setPort(1, true)
		a.awaitPaths(t, &d.multipath, "down", "active")
		require.NoError(t, write(d, 2))
		a.setPort(1, false)
		a.awaitPaths(t, &d.multipath, "down", "down")
		held := begin(d, 3)
		time.Sleep(time.Minute)
		a.setPort(0, true)
		require.NoError(t, <-held)
	})
}

func TestStatuses(t *testing.T) {
	const doNotRetry = 1 << 14
	for name, c := range map[string]struct {
		status, times  int64
		registry, disk error
	}{
		"medium":        {0x280, 1, block.ErrMedium, block.ErrMedium},
		"full":          {0x081, 1, block.ErrNoSpace, block.ErrNoSpace},
		"not ready":     {0x082, 5, nil, nil},
		"never ready":   {0x082, 1000, block.ErrMedium, block.ErrMedium},
		"do not retry":  {0x082 | doNotRetry, 1, block.ErrMedium, block.ErrMedium},
		"ANA":           {0x303, 1, block.ErrNotSent, nil},
		"ANA for ever":  {0x303, 1 << 40, block.ErrNotSent, ErrNoPath},
		"path error":    {0x300, 1, block.ErrUnanswered, nil},
		"preempt abort": {0x01b, 1, block.ErrFenced, block.ErrFenced},
	} {
		simulate(t, name, func(t *testing.T) {
			var left atomic.Int64
			a := newFake(t, func(f *memtarget.Target) {
				f.Inject = func(opcode byte) uint16 {
					if opcode == memtarget.OpWrite && left.Add(-1) >= 0 {
						return uint16(c.status)
					}
					return 0
				}
			})
			d, _ := a.disk(t, 1)
			left.Store(c.times)
			require.ErrorIs(t, write(d, 1), c.disk)
			g, _ := a.registry(t, 2, 10)
			left.Store(c.times)
			require.ErrorIs(t, write(g, 1), c.registry)
		})
	}
}

// TestHalfWritten fails the second command of a request: it is wrong to call that unsent.
func TestHalfWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := 0
		g, _ := newFake(t, func(f *memtarget.Target) {
			f.Inject = func(opcode byte) uint16 {
				if opcode == memtarget.OpWrite {
					writes++
				}
				return map[int]uint16{2: 0x302}[writes]
			}
		}).registry(t, 1, 10)
		require.ErrorIs(t, block.WriteAt(g, make([]byte, 128<<10), 0), block.ErrUnanswered)
	})
}

func TestCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t)
		d, _ := a.disk(t, 1)
		for range 2 {
			require.NoError(t, block.Do(d, &block.Request{Op: block.Write, Length: 128 << 10, FUA: true, Pieces: [][]byte{make([]byte, 128<<10)}}))
		}
		for range 2 {
			require.NoError(t, block.Sync(d))
		}
		for port := range 2 {
			writes, fua := a.fake.Commands(port, memtarget.OpWrite)
			flushes, _ := a.fake.Commands(port, memtarget.OpFlush)
			require.Equal(t, []int{2, 2, 1}, []int{writes, fua, flushes})
		}
	})
}

func TestUnusableTargets(t *testing.T) {
	for want, option := range map[string]func(*memtarget.Target){
		"has no CRC-32C digests":  func(f *memtarget.Target) { f.NoDigests = true },
		"does not admit the host": func(f *memtarget.Target) { f.Hosts = []string{"nqn.other"} },
		"blocks of 2^10 bytes":    func(f *memtarget.Target) { f.Sector = 1024 },
		"give only one portal":    func(f *memtarget.Target) { f.NGUID = [16]byte{} },
	} {
		simulate(t, want, func(t *testing.T) {
			c, _ := newFake(t, option).node(t, 1)
			_, err := Open(t.Context(), c)
			require.ErrorContains(t, err, want)
			require.False(t, Transient(err))
		})
	}
	simulate(t, "no reservations", func(t *testing.T) {
		g, _ := newFake(t, func(f *memtarget.Target) { f.NoReservations = true }).registry(t, 1, 0)
		require.ErrorIs(t, g.Register(t.Context(), 1), block.ErrUnsupported)
	})
}

func TestOtherNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, other := newFake(t), newFake(t, func(f *memtarget.Target) { f.NGUID[0]++ })
		var swapped atomic.Bool
		dial := a.config.Dial
		a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if swapped.Load() {
				return other.config.Dial(ctx, network, address)
			}
			return dial(ctx, network, address)
		}
		d, _ := a.disk(t, 1)
		swapped.Store(true)
		a.setPort(1, false)
		a.await(t, "the refusal", func() bool { return strings.Contains(d.Paths()[1].Why, "another namespace") })
	})
}

// meddler changes a guest's memory before each write.
type meddler struct {
	net.Conn
	memory *atomic.Pointer[[]byte]
}

func (m meddler) Write(p []byte) (int, error) {
	if memory := m.memory.Load(); memory != nil {
		for i := range *memory {
			(*memory)[i]++
		}
	}
	return m.Conn.Write(p)
}

func TestGuestChangesData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t)
		var memory atomic.Pointer[[]byte]
		dial := a.config.Dial
		a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			return meddler{c, &memory}, err
		}
		g, _ := a.registry(t, 1, 10)
		synctest.Wait()
		data := make([]byte, 256<<10)
		memory.Store(&data)
		require.NoError(t, block.WriteAt(g, data, 0), "the digests are those of what was sent")
		memory.Store(nil)
	})
}

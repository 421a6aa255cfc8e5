package qos

import (
	"cmp"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

// medium is a device that serves requests in order, on some channels at once. It keeps no data.
type medium struct {
	block.Forward
	small time.Duration // that a request of 4 KiB takes; others take in proportion to their cost
	mu    sync.Mutex
	free  []time.Time // when each channel is
	next  int
}

func newMedium(channels int, small time.Duration) *medium {
	return &medium{Below: ram.NewBytes(make([]byte, 8<<20), false), small: small, free: make([]time.Time, channels)}
}

func (m *medium) takes(r *block.Request) time.Duration {
	return m.small * time.Duration(requestCost+r.Length) / smallCost
}

func (m *medium) Submit(_ int, batch []*block.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range batch {
		free := &m.free[m.next]
		m.next = (m.next + 1) % len(m.free)
		*free = time.Now().Add(max(time.Until(*free), 0) + m.takes(r))
		time.AfterFunc(time.Until(*free), func() { r.Finish(nil, false) })
	}
}

func (*medium) Close() error { return nil }

// load keeps reads of one size under way.
type load struct {
	disk       block.Disk
	done       atomic.Int64
	stopped    atomic.Bool
	unfinished sync.WaitGroup
}

func startLoad(t *testing.T, d block.Disk, depth int, size uint64) *load {
	l, data := &load{disk: d}, [][]byte{make([]byte, size)}
	l.unfinished.Add(depth)
	for range depth {
		d.Submit(0, []*block.Request{{Length: size, Pieces: data, Done: l}})
	}
	t.Cleanup(l.stop)
	return l
}

func (l *load) Complete(r *block.Request, _ bool) {
	if l.stopped.Load() || r.Err != nil {
		l.unfinished.Done()
		return
	}
	l.done.Add(1)
	go l.disk.Submit(0, []*block.Request{r})
}

func (l *load) stop() {
	l.stopped.Store(true)
	l.unfinished.Wait()
}

// during counts what loads complete in a time.
func during(d time.Duration, loads ...*load) (counts []float64) {
	for _, l := range loads {
		l.done.Store(0)
	}
	time.Sleep(d)
	for _, l := range loads {
		counts = append(counts, float64(l.done.Load()))
	}
	return counts
}

func TestEqualShares(t *testing.T) {
	for name, greedy := range map[string]struct {
		disks, depth int
		size         uint64
	}{"deep queue": {1, 1024, 4 << 10}, "large requests": {1, 16, 4 << 20}, "many disks": {16, 8, 4 << 10}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, d := newMedium(1, time.Millisecond), NewDevice()
				loads := []*load{startLoad(t, d.Join("modest", m), 8, 4<<10)}
				for range greedy.disks {
					loads = append(loads, startLoad(t, d.Join("greedy", m), greedy.depth, greedy.size))
				}
				time.Sleep(2 * time.Second)
				before := d.Throttled("greedy")
				require.InDelta(t, 1000, during(2*time.Second, loads...)[0], 100, "half of the device's 2000 turns")
				require.Equal(t, 2*time.Second, d.Throttled("greedy")-before)
				require.Zero(t, d.Throttled("modest"))
			})
		})
	}
}

func TestWorkConserving(t *testing.T) {
	const turn = 500 * time.Microsecond
	for name, neighbour := range map[string]func(*testing.T, *Device, *medium) *load{
		"idle":  func(t *testing.T, d *Device, m *medium) *load { return startLoad(t, d.Join("b", m), 0, 4<<10) },
		"light": func(t *testing.T, d *Device, m *medium) *load { return startLoad(t, d.Join("b", m), 1, 4<<10) },
		"held up above the device": func(t *testing.T, d *Device, _ *medium) *load {
			return startLoad(t, d.Join("b", newMedium(1, 10*time.Millisecond)), 300, 4<<10)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, d := newMedium(32, turn), NewDevice()
				b := neighbour(t, d, m)
				counts := during(200*turn, startLoad(t, d.Join("a", m), 64, 4<<10), b)
				require.InEpsilon(t, 200*32, counts[0]+counts[1], 0.01)
			})
		})
	}
}

func TestWindowGrowsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := newMedium(1, time.Millisecond), NewDevice()
		startLoad(t, d.Join("a", m), 64, 4<<10)
		b := startLoad(t, d.Join("b", m), 64, 4<<10)
		time.Sleep(time.Second)
		require.EqualValues(t, minWindow, d.window.Load())
		b.stop()
		time.Sleep(time.Second)
		require.EqualValues(t, maxWindow, d.window.Load())
	})
}

// results receives the requests' results, in the order of completion.
type results chan error

func (c results) Complete(r *block.Request, _ bool) { c <- r.Err }

// stuck is a disk whose requests complete only by Abort.
type stuck struct {
	block.Forward
	held []*block.Request
}

func (s *stuck) Submit(_ int, batch []*block.Request) { s.held = append(s.held, batch...) }
func (*stuck) Close() error                           { return nil }

func (s *stuck) Abort(mine func(*block.Request) bool) {
	list := s.held
	s.held = nil
	for _, r := range list {
		if mine(r) {
			r.Finish(block.ErrAborted, false)
		} else {
			s.held = append(s.held, r)
		}
	}
}

func TestAbortAndClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, d := &stuck{Forward: newMedium(1, 0).Forward}, NewDevice()
		a, got := d.Join("a", disk), make(results, 8)
		read := func(s *Share, size uint64) {
			s.Submit(0, []*block.Request{{Length: size, Pieces: [][]byte{make([]byte, size)}, Done: got}})
		}
		read(a, 4<<10) // while it is alone
		b := d.Join("b", disk)
		read(b, 4<<10)
		read(a, 8<<20) // in part below
		read(a, 4<<10) // behind that
		read(a, 9<<20)
		require.ErrorIs(t, <-got, block.ErrRange)
		a.Abort(func(*block.Request) bool { return false })
		require.Empty(t, got)
		a.Abort(func(r *block.Request) bool { return r.Done == got })
		require.Len(t, got, 3)
		for range 3 {
			require.ErrorIs(t, <-got, block.ErrAborted)
		}
		require.Len(t, disk.held, 1, "the other party's")

		go b.Close()
		synctest.Wait()
		require.True(t, d.shared.Load(), "Close waits")
		b.Abort(func(*block.Request) bool { return true })
		synctest.Wait()
		require.False(t, d.shared.Load())
		require.ErrorIs(t, <-got, block.ErrAborted)
		read(b, 4<<10)
		require.ErrorIs(t, <-got, block.ErrGone)
	})
}

// join gives a share of a device with so many parties.
func join(parties int, disk block.Disk) (s *Share) {
	d := NewDevice()
	for i := range parties {
		s = d.Join(string(rune('a'+i)), disk)
	}
	return s
}

// TestSplitRequestsKeepTheirData cuts requests and their pieces at any place.
func TestSplitRequestsKeepTheirData(t *testing.T) {
	pattern := make([]byte, 1<<20)
	for i := range pattern {
		pattern[i] = byte(i ^ i>>8 ^ i>>16)
	}
	rapid.Check(t, func(t *rapid.T) {
		data := make([]byte, 2<<20)
		s := join(2, ram.NewBytes(data, false))
		s.party.device.window.Store(minWindow)
		s.party.device.growAt.Store(int64(time.Hour))
		at, n := rapid.IntRange(0, 2048).Draw(t, "at")*512, rapid.IntRange(1, 2048).Draw(t, "sectors")*512
		r := &block.Request{Op: block.Write, Offset: uint64(at), Length: uint64(n)}
		for rest := pattern[:n]; len(rest) > 0; {
			k := min(len(rest), rapid.IntRange(0, 300).Draw(t, "piece")*1001)
			if len(r.Pieces) > 20 {
				k = cmp.Or(k, len(rest))
			}
			r.Pieces, rest = append(r.Pieces, rest[:k]), rest[k:]
		}
		require.NoError(t, block.Do(s, r))
		want := make([]byte, len(data))
		copy(want[at:], pattern[:n])
		require.True(t, string(want) == string(data))
	})
}

func TestStress(t *testing.T) {
	disktest.Stress(t, join(2, ram.NewBytes(make([]byte, 4<<20), false)), 200)
}

func TestAloneGoesStraightThrough(t *testing.T) {
	disk := &stuck{}
	batch := make([]*block.Request, 1000)
	for i := range batch {
		batch[i] = &block.Request{Length: 4 << 20}
	}
	s := join(1, disk)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		disk.held = disk.held[:0]
		s.Submit(0, batch)
	}))
	require.Len(t, disk.held, len(batch))
	require.Same(t, batch[0], disk.held[0])
}

func BenchmarkRead(b *testing.B) {
	disk := ram.NewBytes(make([]byte, 256<<10), false)
	b.Run("bare", func(b *testing.B) { disktest.Benchmark(b, disk) })
	b.Run("alone", func(b *testing.B) { disktest.Benchmark(b, join(1, disk)) })
	b.Run("shared", func(b *testing.B) { disktest.Benchmark(b, join(2, disk)) })
	b.Run("limited", func(b *testing.B) { disktest.Benchmark(b, NewLimiter(disk, Limits{IOPS: 1e9, Burst: time.Second})) })
}

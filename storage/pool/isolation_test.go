package pool

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/internal/panics"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

const latency = time.Millisecond

// interleave writes two ranges of so many extents so that they take turns in the pool.
func interleave(t *testing.T, a, b *Disk, offset, extents uint64) {
	for i := range extents {
		require.NoError(t, block.WriteAt(a, fill(1, 512), i*minExtent))
		require.NoError(t, block.WriteAt(b, fill(2, 512), offset+i*minExtent))
	}
	require.NoError(t, block.Sync(a))
}

// TestLogWaitsForNoGuest: a volume that is written in place, as the cluster's log is, waits for the
// disk alone. There it finds at most one request of the other user and one discard.
func TestLogWaitsForNoGuest(t *testing.T) {
	const extents, half = 100, 100 * minExtent
	write := func(d *Disk, at uint64) (err error) {
		for i := uint64(0); i < extents && err == nil; i++ {
			err = block.Do(d, &block.Request{Op: block.Write, Offset: at + i*minExtent, Length: 512, Pieces: [][]byte{fill(3, 512)}, FUA: i%8 == 7})
		}
		return err
	}
	for name, load := range map[string]func(*Pool, *Disk) error{
		"discards": func(_ *Pool, d *Disk) error {
			return block.Do(d, &block.Request{Op: block.Discard, Length: half, FUA: true})
		},
		"allocation": func(_ *Pool, d *Disk) error { return write(d, 2*half) },
		"copies on write": func(p *Pool, d *Disk) error {
			assert.NoError(t, p.Snapshot(Pair{"guest", "guest@1"}))
			assert.NoError(t, write(d, 0))
			return p.Delete("guest@1")
		},
		"deletion": func(p *Pool, d *Disk) error {
			assert.NoError(t, d.Close())
			return p.Delete("guest")
		},
		"the whole state": func(p *Pool, _ *Disk) (err error) {
			for i, area := 0, p.commits.journal.area; area == p.commits.journal.area && err == nil; i++ {
				err = p.Create(fmt.Sprint("v", i), 512)
			}
			return err
		},
	} {
		for serial, most := range map[bool]time.Duration{false: 2 * latency, true: 6 * latency} {
			t.Run(fmt.Sprint(name, ", serial ", serial), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					p := create(t, &faulty.Injector{Disk: ram.NewBytes(make([]byte, 4*small), false), Delay: latency, Serial: serial})
					require.NoError(t, p.Create("log", minExtent))
					require.NoError(t, p.Create("guest", 3*half))
					log, guest := use(t, p, "log"), use(t, p, "guest")
					require.NoError(t, block.WriteAt(log, fill(1, minExtent), 0))
					interleave(t, guest, guest, half, extents)
					var done atomic.Bool
					go func() {
						defer done.Store(true)
						assert.NoError(t, load(p, guest))
						p.trimmed()
					}()
					for !done.Load() {
						begin := time.Now()
						assert.NoError(t, block.WriteAt(log, fill(2, 512), 0))
						assert.NoError(t, block.Sync(log))
						assert.LessOrEqual(t, time.Since(begin), most)
					}
				})
			})
		}
	}
}

// TestTrimInTheBackground: neither a deletion nor a flush that writes the journal waits for it.
func TestTrimInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const extents = 100
		below := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 2*small), false), Delay: latency}
		p := create(t, below)
		require.NoError(t, p.Create("a", small))
		require.NoError(t, p.Create("b", small))
		a, b := use(t, p, "a"), use(t, p, "b")
		interleave(t, a, b, 0, extents)
		require.NoError(t, a.Close())
		require.NoError(t, p.Delete("a"))
		require.NoError(t, block.WriteAt(b, fill(1, 512), small-512))
		require.NoError(t, block.Sync(b))
		require.Less(t, below.Count(block.Discard).Requests, uint64(extents/5))
		all, free := p.Space()
		require.EqualValues(t, (extents+1)*minExtent, all-free)
		p.trimmed()
		require.EqualValues(t, extents, below.Count(block.Discard).Requests)
	})
}

// holding is a disk that holds back requests of one kind while hold is not nil.
type holding struct {
	*faulty.Disk
	op   block.Op
	hold atomic.Pointer[chan struct{}]
}

func newHolding(size int, op block.Op) *holding {
	h := &holding{op: op}
	h.Disk = faulty.New(make([]byte, size), faulty.Options{Fail: func(r *block.Request) error {
		if c := h.hold.Load(); c != nil && r.Op == h.op {
			<-*c
		}
		return nil
	}})
	return h
}

func (h *holding) stall() (release func()) {
	c := make(chan struct{})
	h.hold.Store(&c)
	return func() { close(c) }
}

// TestTrimSparesWhatIsUsedAgain: a write needs an extent while it is being discarded, and others
// that have not had their turn.
func TestTrimSparesWhatIsUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := newHolding(small, block.Discard)
		p := full(t, below)
		require.NoError(t, p.Resize("b", 3*minExtent))
		a, b := use(t, p, "a"), use(t, p, "b")
		release := below.stall()
		for i := range uint64(3) {
			require.NoError(t, block.Do(a, &block.Request{Op: block.Discard, Offset: 2 * i * minExtent, Length: minExtent}))
		}
		require.NoError(t, block.Sync(a))
		synctest.Wait()
		require.NoError(t, block.WriteAt(b, fill(2, 2*minExtent), 0))
		var writer sync.WaitGroup
		writer.Go(func() { assert.NoError(t, block.WriteAt(b, fill(2, minExtent), 2*minExtent)) })
		synctest.Wait()
		release()
		writer.Wait()
		p.check(t)
		got := make([]byte, 3*minExtent)
		require.NoError(t, block.ReadAt(b, got, 0))
		require.Equal(t, fill(2, 3*minExtent), got)
	})
}

// TestStateIsWrittenAsItWas: volumes change between the moment of a new journal and its writing.
// Their new extents are not stable, so it must not name them. A capture waits for none of this.
func TestStateIsWrittenAsItWas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := newHolding(small, block.Flush)
		p := create(t, below)
		before := content{}
		for _, s := range []step{fresh("a", 3*leafSize*minExtent), put("a", 1, 0, 8192, block.Write), put("a", 2, leafSize*minExtent, 8192, block.Write)} {
			require.NoError(t, s(p, before))
		}
		a := use(t, p, "a")
		release := below.stall()
		p.commits.rewriteJournal = true
		var admin sync.WaitGroup
		admin.Go(func() { assert.NoError(t, p.Create("b", 512)) })
		before["b"] = make([]byte, 512)
		synctest.Wait()
		after := maps.Clone(before)
		after["a"] = append([]byte(nil), before["a"]...)
		for _, at := range []uint64{16384, 2 * leafSize * minExtent} {
			require.NoError(t, block.WriteAt(a, fill(3, 4096), at))
			copy(after["a"][at:], fill(3, 4096))
		}
		require.NoError(t, block.Do(a, &block.Request{Op: block.Discard, Offset: leafSize * minExtent, Length: 8192}))
		clear(after["a"][leafSize*minExtent:][:8192])
		c, err := p.Capture(Pair{"a", "a@1"})
		require.NoError(t, err)
		after["a@1"] = after["a"]
		release()
		admin.Wait()
		requireAfterCut := func(want content) {
			again, err := Open(ram.NewBytes(below.AfterCut(), false))
			require.NoError(t, err)
			require.NoError(t, between(read(t, again), want, want))
		}
		requireAfterCut(before)
		require.NoError(t, c.Commit())
		requireAfterCut(after)
		p.check(t)
	})
}

// TestPanicFailsOneVolume: the others go on, and it can be closed and opened again. The node hears of it.
func TestPanicFailsOneVolume(t *testing.T) {
	reports, losses := make(chan *panics.Panic, 10), make(chan *panics.Panic, 10)
	panics.Handle(func(p *panics.Panic) { reports <- p })
	panics.HandleLosses(func(p *panics.Panic) { losses <- p })
	defer panics.Handle(nil)
	defer panics.HandleLosses(nil)
	for _, op := range []block.Op{block.Write, block.WriteZeroes, block.Flush} {
		var armed atomic.Bool
		p := create(t, faulty.New(make([]byte, small), faulty.Options{Fail: func(r *block.Request) error {
			if r.Op == op && armed.Swap(false) {
				panic("a fault")
			}
			return nil
		}}))
		c := content{}
		for _, s := range []step{fresh("a", 8192), fresh("b", 8192), put("a", 1, 0, 4096, block.Write)} {
			require.NoError(t, s(p, c))
		}
		a := use(t, p, "a")
		armed.Store(true)
		err := block.Do(a, &block.Request{Op: block.Write, Offset: 4096, Length: 512, Pieces: [][]byte{make([]byte, 512)}, FUA: true})
		require.ErrorContains(t, err, "internal error: a fault")
		require.Len(t, reports, 1)
		require.True(t, (<-reports).InStorage)
		require.Equal(t, "a fault", (<-losses).Value, "the disk's driver may have lost other requests")
		require.ErrorIs(t, block.ReadAt(a, make([]byte, 512), 0), block.ErrGone)
		require.NoError(t, put("b", 2, 0, 512, block.Write)(p, c))
		require.NoError(t, a.Close())
		require.Equal(t, c, read(t, p))
		require.Equal(t, c, read(t, reopened(t, p)))
	}
}

func TestNothingIsWrittenAfterAPanicInTheState(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.Panics(t, func() { p.meta.locked(func() { panic("a fault") }) })
	require.ErrorIs(t, p.Create("a", 512), errInconsistent)
}

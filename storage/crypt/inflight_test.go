package crypt_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/crypt"
)

// stalled holds all requests until they are aborted or released.
type stalled struct {
	mu        sync.Mutex
	held      []*block.Request
	submitted int
}

func (*stalled) Info() block.Info { return block.Info{Size: 1 << 30, Sector: 512} }
func (*stalled) Close() error     { return nil }

func (d *stalled) Submit(_ int, batch []*block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.held, d.submitted = append(d.held, batch...), d.submitted+len(batch)
}

func (d *stalled) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *stalled) OnResize(func())                           {}

func (d *stalled) Abort(mine func(*block.Request) bool) { d.finish(mine, block.ErrAborted) }

func (d *stalled) finish(which func(*block.Request) bool, err error) (bytes uint64) {
	var some []*block.Request
	d.mu.Lock()
	d.held = slices.DeleteFunc(d.held, func(r *block.Request) bool {
		if which(r) {
			some, bytes = append(some, r), bytes+r.Length
			return true
		}
		return false
	})
	d.mu.Unlock()
	for _, r := range some {
		r.Finish(err, false)
	}
	return bytes
}

func all(*block.Request) bool { return true }

func submit(d block.Disk, op block.Op, count int, n uint64) results {
	done := make(results, count)
	for range count {
		d.Submit(0, []*block.Request{{Op: op, Length: n, Pieces: [][]byte{make([]byte, n)}, FUA: true, Done: done}})
	}
	synctest.Wait()
	return done
}

func TestWritesInFlightAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		d := crypt.New(below, &key, heads)
		small, large := submit(d, block.Write, 100, 64<<10), submit(d, block.Write, 3, 2<<20)
		for len(small)+len(large) < 103 {
			n := below.finish(func(r *block.Request) bool { return r.FUA }, nil)
			require.True(t, n > 0 && n <= 4<<20, "%d bytes", n)
			synctest.Wait()
		}
	})
}

func TestAbortEndsOnlyTheSelectedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		d := crypt.New(below, &key, heads)
		other := submit(d, block.Write, 1, 4096)
		mine := []results{submit(d, block.Read, 1, 4096), submit(d, block.Flush, 1, 0), submit(d, block.Write, 1, 4096), submit(d, block.Write, 6, 2<<20)}
		d.Abort(func(r *block.Request) bool { return r.Done != other })
		for _, done := range mine {
			for range cap(done) {
				require.ErrorIs(t, <-done, block.ErrAborted)
			}
		}
		require.EqualValues(t, 4096, below.finish(all, nil))
		require.NoError(t, <-other)
		next := submit(d, block.Write, 4, 1<<20)
		require.EqualValues(t, 4<<20, below.finish(all, block.ErrMedium), "the quota is free again")
		require.ErrorIs(t, <-next, block.ErrMedium)
	})
}

func TestAWriteDoesNotOvertakeOneThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		d := crypt.New(below, &key, heads)
		submit(d, block.Write, 1, 4096)
		submit(d, block.Write, 4, 2<<20) // three get a chunk each
		submit(d, block.Write, 1, 4096)
		require.EqualValues(t, 4096+3<<20, below.finish(all, block.ErrGone))
		d.Abort(all)
	})
}

func TestALongWriteGoesInChunksUntilOneFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		done := submit(crypt.New(below, &key, heads), block.Write, 1, 2<<20)
		require.EqualValues(t, 1<<20, below.finish(all, block.ErrMedium))
		require.ErrorIs(t, <-done, block.ErrMedium)
	})
}

// lateStalled calls a function before it takes requests.
type lateStalled struct {
	stalled
	before func()
}

func (d *lateStalled) Submit(queue int, batch []*block.Request) {
	d.before()
	d.stalled.Submit(queue, batch)
}

func TestAbortReachesAChunkOnItsWayDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &lateStalled{before: func() {}}
		d := crypt.New(below, &key, heads)
		other := submit(d, block.Write, 1, 4096)
		below.before = func() { d.Abort(func(r *block.Request) bool { return r.Done != other }) }
		require.ErrorIs(t, <-submit(d, block.Write, 1, 1<<20), block.ErrAborted)
		require.EqualValues(t, 4096, below.finish(all, nil))
	})
}

func TestAbortLeavesAnotherViewOfTheDiskAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		submit(crypt.New(below, &key, heads), block.Write, 1, 4096)
		crypt.New(below, &key, heads).Abort(all)
		require.EqualValues(t, 4096, below.finish(all, nil))
	})
}

func TestAbortOfAWriteThatWaitsSendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &stalled{}
		d := crypt.New(below, &key, heads)
		others, mine := submit(d, block.Write, 4, 1<<20), submit(d, block.Write, 1, 4096)
		sent := below.submitted
		d.Abort(func(r *block.Request) bool { return r.Done == mine })
		require.ErrorIs(t, <-mine, block.ErrAborted)
		synctest.Wait()
		require.Empty(t, others)
		require.Equal(t, sent, below.submitted)
		below.finish(all, nil)
	})
}

// unabortable counts the aborts that it ignores.
type unabortable struct {
	stalled
	aborts atomic.Int32
}

func (d *unabortable) Abort(func(*block.Request) bool) { d.aborts.Add(1) }

func TestAnAbortIsRepeatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &unabortable{}
		d := crypt.New(below, &key, heads)
		submit(d, block.Write, 1, 1<<20)
		d.Abort(all)
		synctest.Wait()
		require.EqualValues(t, 2, below.aborts.Load())
		below.finish(all, nil)
	})
}

func TestAFailedReadDecryptsNothing(t *testing.T) {
	below, data := &stalled{}, make([]byte, 512)
	crypt.New(below, &key, heads).Submit(0, []*block.Request{{Op: block.Read, Offset: 8192, Length: 512, Pieces: [][]byte{data}, Done: make(results, 1)}})
	require.EqualValues(t, 512, below.finish(all, block.ErrMedium))
	require.Equal(t, make([]byte, 512), data)
}

func TestAPartOfASectorIsNotEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.Error(t, <-submit(crypt.New(&stalled{}, &key, heads), block.Write, 1, 100))
	})
}

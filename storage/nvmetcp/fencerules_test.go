package nvmetcp

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

const actRelease = 0

// Without a reservation the keys keep no evicted node out.
func TestRegistryNoticesThatOnlyItsKeyIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newFake(t).registry(t, 1, 10)
		require.NoError(t, g.reserving(t.Context(), func(r reserver) error { return r.send(opRelease, actRelease, 10) }))
		time.Sleep(2 * defaultTimeouts.poll)
		require.Zero(t, g.State().Registered)
	})
}

func TestDiskWritesOnlyAsTheHolder(t *testing.T) {
	const writeExclusive = 1
	for name, c := range map[string]struct {
		change    func(own, other reserver) []error
		forgotten bool
	}{
		"released": {func(own, _ reserver) []error { return []error{own.send(opRelease, actRelease, 10)} }, true},
		"released beside another key": {func(own, other reserver) []error {
			return []error{other.register(0, 20), own.send(opRelease, actRelease, 10)}
		}, false},
		"held by another": {func(own, other reserver) []error {
			return []error{other.register(0, 20), own.send(opRelease, actRelease, 10), other.barrier(20)}
		}, false},
		"of another type": {func(own, _ reserver) []error {
			return []error{own.send(opRelease, actRelease, 10), own.send(opAcquire, writeExclusive<<8, 10, 0)}
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, lost := newFake(t, func(f *memtarget.Target) { f.Size = 64 << 10 }), make(chan error, 1)
			d, _ := a.disk(t, 1)
			e, _ := a.disk(t, 2)
			require.NoError(t, d.Fence(t.Context(), 10))
			d.OnFenced(func(err error) { lost <- err })
			require.NoError(t, d.exclusively(t.Context(), func(own reserver) error {
				other, err := e.reserver(t.Context(), nil)
				for _, err := range c.change(own, other) {
					require.NoError(t, err)
				}
				return err
			}))
			time.Sleep(2 * defaultTimeouts.poll)
			require.Len(t, lost, 1, name)
			require.Equal(t, c.forgotten, <-lost == errForgotten, name)
			done := begin(d, 1)
			time.Sleep(2 * defaultTimeouts.poll)
			if c.forgotten {
				require.Empty(t, done, "it waits for the next Fence")
			} else {
				require.ErrorIs(t, <-done, block.ErrFenced, name)
			}
			requireContent(t, e, 0)
		})
	}
}

// A path whose portal now leads to another namespace would have its reservation changed.
func TestSecondHostStaysOnTheNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newFake(t).registry(t, 1, 10)
		g.mu.Lock()
		g.ns.info.WWN = "another"
		g.mu.Unlock()
		require.ErrorIs(t, g.reserving(t.Context(), func(r reserver) error {
			return r.asHost(r.markerHost(), func(reserver) error { return nil })
		}), errOtherNamespace)
	})
}

// A registration, however brief, would let this node's late writes land.
func TestFenceChangesNothingBesideAForeignKey(t *testing.T) {
	for _, ownHost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var registrations atomic.Int32
			a := newFake(t, func(f *memtarget.Target) {
				f.Size = 64 << 10
				f.Inject = func(opcode byte) uint16 {
					if opcode == opRegister {
						registrations.Add(1)
					}
					return 0
				}
			})
			holder, _ := a.disk(t, 1)
			require.NoError(t, holder.Fence(t.Context(), 10))
			d, _ := a.disk(t, map[bool]int{false: 2, true: 1}[ownHost])
			require.NotZero(t, registrations.Swap(0))
			require.ErrorIs(t, d.Fence(t.Context(), 20, 5), block.ErrFenced)
			if !ownHost { // this node's last key is another's now
				require.ErrorIs(t, d.reserving(t.Context(), func(r reserver) error { return r.fence(10, 20, nil) }), block.ErrFenced)
			}
			require.Zero(t, registrations.Load())
		})
	}
}

// stalledWriter returns two registries, the first of which has a write that the target cannot abort.
func stalledWriter(t *testing.T) (a *array, writer, other *Registry) {
	a = newFake(t, func(f *memtarget.Target) { f.Size, f.AbortLimit = 64<<10, 10*time.Second })
	other, _ = a.registry(t, 2, 20)
	writer, _ = a.registry(t, 1, 10)
	a.fake.StallWrite()
	t.Cleanup(a.fake.FinishWrite)
	begin(writer, 9)
	synctest.Wait()
	return a, writer, other
}

func TestAbortOfAnotherKeyProvesNoEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, g := stalledWriter(t)
		a.registry(t, 3, 30)
		for _, victim := range []uint64{10, 30, 10} {
			require.ErrorIs(t, g.Evict(t.Context(), victim), block.ErrUnproven)
		}
	})
}

// Its removal without an abort would tell other nodes that it has no commands.
func TestKeyWithAnUnansweredWriteStaysRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, g, other := stalledWriter(t)
		g.Disconnect()
		time.Sleep(time.Second) // the write fails
		a.awaitPaths(t, &g.multipath, "active", "active")
		require.NoError(t, g.Register(t.Context(), 10))
		require.NoError(t, g.Register(t.Context(), 11))
		requireFences(t, other, 20, 10, 11, 20)
	})
}

func TestLostAbortStaysOpenWhileItMayArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, g := stalledWriter(t)
		a, first := &abort{paths: &g.multipath, key: 20, open: map[uint64]*attempt{}}, time.Now()
		a.note(10, first, block.ErrUnanswered)
		a.note(10, first.Add(time.Second), block.ErrUnanswered)
		require.Equal(t, first, a.open[10].since)
		require.NoError(t, g.reserving(t.Context(), a.review))
		require.Contains(t, a.open, uint64(10))
	})
}

// Without an answer a node knows neither whose marker it has found, nor how its abort has ended.
func TestAbortConcludesNothingFromAFailedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const internalError, doNotRetry = 6, 1 << 14
		var failing atomic.Uint32
		g, _ := newFake(t, func(f *memtarget.Target) {
			f.Size = 64 << 10
			f.Inject = func(opcode byte) uint16 {
				return map[bool]uint16{true: internalError | doNotRetry}[failing.CompareAndSwap(uint32(opcode), 0)]
			}
		}).registry(t, 1, 20)
		a := &abort{paths: &g.multipath, key: 20, open: map[uint64]*attempt{}}
		defer a.closeMarker()
		a.note(10, time.Now(), block.ErrUnanswered)
		for _, opcode := range []uint32{opAcquire, opReport} {
			synctest.Wait()
			failing.Store(opcode)
			require.Error(t, g.reserving(t.Context(), a.review))
			require.Contains(t, a.open, uint64(10))
		}
		failing.Store(opReport)
		require.Error(t, g.reserving(t.Context(), a.mark))
		require.False(t, a.marked)
	})
}

package mirror

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

func TestOverlappingWritesWaitForAllEarlierOnes(t *testing.T) {
	var q rangeLocks
	left, right, apart := q.enqueue(0, 1), q.enqueue(1, 1), q.enqueue(9, 1)
	both := q.enqueue(0, 2)
	for _, l := range []*rangeLock{apart, left, right} {
		select {
		case <-both.granted:
			t.Fatal("an earlier write is in flight")
		default:
		}
		q.unlock(l)
	}
	both.wait()
}

func TestRegionThatBecomesUnequalAgainStaysSo(t *testing.T) {
	s := blockSet{regionSize: region}
	s.addRegion(1)
	_, version := s.get(1)
	s.add(region, 512)
	s.remove(1, version)
	require.Equal(t, []uint64{1}, s.list())
}

func TestUnequalRegionIsNeitherReadNorCopied(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.unequal.addRegion(0)
		x.keepLegs = true
		x.onData(x.b, block.Write, block.ErrGone)
		require.ErrorIs(x.t, block.ReadAt(x, make([]byte, 512), 0), block.ErrGone)
		c := newCopy()
		x.Attach(&c.Leg, false)
		require.ErrorIs(x.t, x.Resync(&c.Leg, size, true, atOnce), block.ErrGone)
	})
}

// A second copy would delay the guest, and could land after the owner has declared the legs equal.
func TestUnequalRegionIsCopiedOnceForAllWhoWait(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.unequal.addRegion(0)
		var copies atomic.Int32
		x.setFault(func(_ *copyOf, _ bool, r *block.Request) error {
			if r.Op == block.Write && copies.Add(1) == 1 {
				return faulty.ErrHold
			}
			return nil
		})
		const readers = 8
		done := make(chan error, readers+1)
		go func() { done <- x.Equalize(atOnce) }()
		for i := range uint64(readers) {
			go func() { done <- block.ReadAt(x, make([]byte, 512), i*512) }()
		}
		synctest.Wait()
		require.Empty(x.t, done)
		for _, d := range x.disks {
			d.Release()
		}
		for range readers + 1 {
			require.NoError(x.t, <-done)
		}
		require.EqualValues(x.t, 1, copies.Load())
	})
}

func TestNoLegIsLeftWithoutAMark(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.setFault(func(l *copyOf, bitmap bool, _ *block.Request) error {
			return map[bool]error{true: faulty.ErrHold}[bitmap]
		})
		first, second := x.start(0, 1), x.start(region, 1) // the second mark comes while the page is written
		x.release()
		require.NoError(x.t, errors.Join(<-first, <-second))
		require.Equal(x.t, []uint64{0, 1}, marked(x.t, x.b))

		clear(x.b.bits)
		x.keepLegs = true
		x.Attach(&x.b.Leg, false)
		x.setFault(func(l *copyOf, bitmap bool, _ *block.Request) error {
			return map[bool]error{true: block.ErrGone}[bitmap && l == x.b]
		})
		require.ErrorIs(x.t, x.Resync(&x.b.Leg, size, false, atOnce), block.ErrGone)
		x.setFault(nil)
		require.NoError(x.t, x.Prepare(size))
		require.Equal(x.t, x.a.bits, x.b.bits)
	})
}

// The leg would write to memory that the guest has got back.
func TestAbortedReadEndsOnlyWhenItsLegHasAnswered(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.onData(x.a, block.Read, faulty.ErrHold)
		done := make(chan error, 1)
		go func() { done <- block.ReadAt(x, make([]byte, 512), 0) }()
		synctest.Wait()
		x.Abort(func(*block.Request) bool { return true })
		synctest.Wait()
		require.Empty(x.t, done)
		drained := make(chan struct{})
		go func() {
			x.Drain()
			close(drained)
		}()
		synctest.Wait()
		x.release()
		<-drained
		require.NoError(x.t, <-done)
	})
}

func TestWriteThatIsAbortedAtOnceSendsNothing(t *testing.T) {
	onBench(t, true, func(x *bench) {
		require.NoError(x.t, x.write(0, 1))
		j := &job{mirror: x.Mirror, op: block.Write, length: 512, aborted: true} // its request was given back
		x.active = append(x.active, j)
		x.locks.add(&j.lock, 0, 512)
		x.onData(x.a, block.Write, faulty.ErrHold)
		require.True(x.t, j.writeAtOnce())
		require.Zero(x.t, x.a.Data.(*faulty.Injector).Held())
	})
}

func TestRangeIsReadOnlyFromALegThatHasAllOfIt(t *testing.T) {
	onBench(t, true, func(x *bench) {
		require.NoError(x.t, block.WriteAt(x, bytes.Repeat([]byte{1}, region), 0))
		x.SetBadRanges([]BadRange{{0, 512, x.a.ID}, {512, 512, x.b.ID}})
		for range 20 { // the sectors are looked at in any order
			require.ErrorIs(x.t, block.ReadAt(x, make([]byte, 1024), 0), block.ErrMedium)
		}
		x.SetErrorPolicy(ErrorPolicy{Skip: true})
		require.NoError(x.t, errors.Join(x.skipSector(512, nil), x.skipSector(2048, nil)))
		require.Equal(x.t, []BadRange{{0, 512, x.a.ID}, {512, 512, x.b.ID}, {2048, 512, x.a.ID}}, x.BadRanges())

		x.SetBadRanges([]BadRange{{0, MaxBadSectors * 512, x.a.ID}})
		require.Error(x.t, x.skipSector(MaxBadSectors*512, nil), "the next owner would not learn of it")
	})
}

func TestResyncSkipsWhatItInheritsUnlessThatWasWritten(t *testing.T) {
	onBench(t, true, func(x *bench) {
		require.NoError(x.t, x.write(region, 1))
		require.NoError(x.t, errors.Join(x.Sweep(), x.Sweep())) // as while a new leg waits for its turn
		c := newCopy()
		c.Inherited = size - 2*region
		x.Attach(&c.Leg, false)
		var copied []uint64
		note := func(_, _ uint64) error {
			copied = append(copied, c.Copied)
			return nil
		}
		require.NoError(x.t, x.Resync(&c.Leg, size, true, note))
		require.Equal(x.t, []uint64{region, region, size - 2*region}, copied, "the chunk in flight does not count")
		require.Equal(x.t, x.a.data, c.data)

		x.SetBadRanges([]BadRange{{0, 512, x.a.ID}})
		copied = nil
		require.NoError(x.t, x.Resync(&c.Leg, size, true, note))
		require.Equal(x.t, []uint64{0, 0, 0}, copied, "no progress is passed on beside bad sectors")
	})
}

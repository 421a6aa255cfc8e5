package mirror

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

// failOp makes a leg fail the requests of one kind.
func (l *cachedLeg) failOp(op block.Op, err error) {
	l.fails = func(r *block.Request) error {
		if r.Op == op {
			return err
		}
		return nil
	}
}

// changesOf counts the writes and flushes that the first leg gets during f.
func (x *crashBed) changesOf(f func()) int {
	d := x.current[0].disk
	before := d.Changes()
	f()
	x.Drain()
	return d.Changes() - before
}

func (x *crashBed) degrade() {
	require.NoError(x.t, x.drop(&x.current[len(x.current)-1].Leg, nil))
}

func TestNothingIsWrittenOrFlushedNeedlessly(t *testing.T) {
	for _, degraded := range []bool{false, true} {
		x := newCrashBed(t, 2)
		if degraded {
			x.degrade()
		}
		x.write(4, 1, false)
		x.rest()
		require.Zero(t, x.changesOf(x.rest), "an idle mirror")
		x.crash()
		require.Zero(t, x.changesOf(x.rest), "one that was just opened")

		require.Equal(t, 2, x.changesOf(func() { x.write(4, 2, false) }), "one page of the bitmap, and the data")
		require.Equal(t, 1, x.changesOf(func() { require.NoError(t, x.Sweep()) }), "the checksums, and no flush while no group is idle")
		require.Equal(t, 1, x.changesOf(x.flush))
		require.Zero(t, x.changesOf(x.flush))
	}
}

func TestMarksAreClearedOnceNoLegIsOut(t *testing.T) {
	x := newCrashBed(t, 2)
	x.degrade()
	x.write(4, 1, false)
	x.rest()
	require.True(t, x.bitmap.hasChanged(4))
	x.join(x.stale[0], false)
	x.rest()
	x.crash()
	require.False(t, x.bitmap.hasChanged(4))
}

func TestFailedFlushIsRepeated(t *testing.T) {
	for name, flush := range map[string]func(*crashBed) error{
		"a request": func(x *crashBed) error { return block.Sync(x) },
		"a sweep":   func(x *crashBed) error { return errors.Join(x.Sweep(), x.Sweep()) },
	} {
		x := newCrashBed(t, 1)
		x.write(4, 1, false)
		x.current[0].failOp(block.Flush, block.ErrMedium)
		for range 2 {
			require.ErrorIs(t, flush(x), block.ErrMedium, name)
		}
		x.current[0].fails = nil
		x.crash()
		require.Equal(t, []uint64{4, 5}, x.unequal.list(), name)
	}
}

func TestRequestedFlushDropsALegThatFailsIt(t *testing.T) {
	x := newCrashBed(t, 2)
	x.write(4, 1, false)
	x.current[1].failOp(block.Flush, block.ErrMedium)
	require.Equal(t, 1, x.changesOf(x.flush))
	require.Len(t, x.stale, 1)
}

// The sector may be readable again later, with the page of activity from before.
func TestUnreadableBitmapIsReplacedBeforeAWrite(t *testing.T) {
	x := newCrashBed(t, 2)
	x.degrade()
	x.write(4, 1, false)
	x.rest()
	x.current[0].failOp(block.Read, block.ErrMedium)
	x.crash()
	x.current[0].fails = nil
	require.Len(t, x.unequal.list(), blocks)
	x.write(4, 2, true)
	x.crash()
	require.Contains(t, x.unequal.list(), uint64(4))
}

func TestDegradedSequenceFindsItsActivityAhead(t *testing.T) {
	x := newCrashBed(t, 2)
	x.degrade()
	x.rest()
	x.write(0, 1, false)
	x.write(1, 1, false)
	x.Drain()
	require.True(t, x.bitmap.set(2, 4))
}

func TestWritersShareOneWriteOfTheBitmap(t *testing.T) {
	onBench(t, true, func(x *bench) {
		pages := 0
		x.setFault(func(l *copyOf, bitmap bool, _ *block.Request) error {
			if l != x.a || !bitmap {
				return nil
			}
			pages++
			if pages == 1 {
				return faulty.ErrHold
			}
			return nil
		})
		writes := []<-chan error{x.start(0, 1), x.start(2*region, 1), x.start(4*region, 1)}
		prepared := make(chan error, 1)
		go func() { prepared <- x.Prepare(size) }()
		synctest.Wait()
		require.Equal(x.t, 1, pages, "the first write of the page could land after a second")
		require.Empty(x.t, prepared)
		for _, d := range x.disks {
			d.Release()
		}
		for _, done := range append(writes, prepared) {
			require.NoError(x.t, <-done)
		}
		require.Equal(x.t, 2, pages)
	})
}

// failBitmap answers all requests to the bitmap with an error.
func (x *bench) failBitmap(err error) {
	x.setFault(func(_ *copyOf, bitmap bool, _ *block.Request) error {
		if bitmap {
			return err
		}
		return nil
	})
}

func (x *bench) releaseAll() {
	for _, d := range x.disks {
		d.Release()
	}
	synctest.Wait()
}

func TestFlushOfTheBitmapIsNotDoneWithAnEarlierWrite(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.failBitmap(faulty.ErrHold)
		written, rewritten := x.start(0, 1), make(chan error, 1)
		synctest.Wait()
		go func() { rewritten <- x.bitmap.rewrite(size) }()
		synctest.Wait()
		x.failBitmap(block.ErrMedium)
		x.keepLegs = true
		x.releaseAll()
		require.NoError(x.t, <-written)
		require.ErrorIs(x.t, <-rewritten, block.ErrMedium)
	})
}

func TestMarksDoNotMakeTheirActivityStable(t *testing.T) {
	x := newCrashBed(t, 2)
	x.degrade()
	x.rest()
	require.False(t, x.bitmap.set(4, 5))
	require.NoError(t, x.bitmap.write(0))
	require.False(t, x.bitmap.set(4, 5))
	require.NoError(t, x.bitmap.flush())
	require.True(t, x.bitmap.set(4, 5))
}

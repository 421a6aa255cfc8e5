package faulty

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

type results chan error

func (c results) Complete(r *block.Request, _ bool) { c <- r.Err }

// write submits a write of ones to a sector, which is also its tag.
func (c results) write(d block.Disk, n uint64) {
	data := make([]byte, sector)
	data[0] = 1
	d.Submit(0, []*block.Request{{Op: block.Write, Offset: n * sector, Length: sector, Pieces: [][]byte{data}, Tag: n, Done: c}})
}

func TestInjectorHoldsFailsAndCounts(t *testing.T) {
	below, done := New(make([]byte, 4*sector), Options{}), make(results, 4)
	d := Hung(below)
	d.Before = func(r *block.Request) error { return map[uint64]error{2: ErrSkip, 3: ErrHold}[r.Tag] }
	for n := range uint64(3) {
		done.write(d, n)
	}
	require.NoError(t, <-done, "skipped")
	d.Abort(func(r *block.Request) bool { return r.Tag == 0 })
	require.ErrorIs(t, <-done, block.ErrAborted)
	require.Zero(t, below.Changes())
	d.Release()
	require.NoError(t, <-done)
	require.EqualValues(t, 1, below.Content()[sector])

	done.write(d, 3)
	require.Equal(t, 1, d.Held())
	d.Fail(block.ErrMedium)
	d.Release()
	require.ErrorIs(t, <-done, block.ErrMedium)
	require.Equal(t, 1, below.Changes())
	require.Equal(t, Count{4, 4 * sector}, d.Count(block.Write))
}

func TestInjectorDelays(t *testing.T) {
	for serial, want := range map[bool]time.Duration{false: time.Second, true: 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			d := &Injector{Disk: New(make([]byte, 2*sector), Options{}), Delay: time.Second, Serial: serial}
			start, done := time.Now(), make(results, 2)
			done.write(d, 0)
			done.write(d, 1)
			require.NoError(t, <-done)
			require.NoError(t, <-done)
			require.Equal(t, want, time.Since(start))
		})
	}
}

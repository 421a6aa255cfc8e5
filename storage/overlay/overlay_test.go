package overlay

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func content() []byte { return bytes.Repeat([]byte("backup."), 1<<20)[:256<<10] }

func over(below block.Disk, account *budget.Account, failed func(error)) *Disk {
	d := New(below.Info(), account, failed)
	d.Attach(below)
	return d
}

func TestItIsAWritableDisk(t *testing.T) {
	data := content()
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		below := ram.NewBytes(data, true)
		d := over(below, nil, func(err error) { t.Error(err) })
		return disktest.Subject{Disk: d, Content: data, Reopen: func() block.Disk {
			d.Detach()
			d.Attach(below)
			return d
		}}
	})
}

func TestWritesAreLimited(t *testing.T) {
	account := budget.Fixed(2 * PageCost)
	d := over(ram.NewBytes(content(), true), account, nil)
	require.NoError(t, block.WriteAt(d, make([]byte, 2*pageSize), 0))
	require.NoError(t, block.WriteAt(d, make([]byte, sector), 0))
	require.ErrorIs(t, block.WriteAt(d, make([]byte, sector), 2*pageSize), block.ErrNoSpace)
	require.NoError(t, d.Close())
	require.Zero(t, account.Used())
}

// readLater begins a read, and returns the channel of its result once it waits.
func readLater(d block.Disk, p []byte) <-chan error {
	done := make(chan error, 1)
	go func() { done <- block.ReadAt(d, p, 0) }()
	synctest.Wait()
	return done
}

func TestReadsOutlastADetachment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := over(faulty.Hung(ram.NewBytes(content(), true)), nil, func(err error) { t.Error(err) })
		inFlight, later := make([]byte, sector), make([]byte, sector)
		first := readLater(d, inFlight)
		d.Detach()
		second := readLater(d, later)
		require.Zero(t, len(first)+len(second))

		d.Attach(ram.NewBytes(content(), true))
		require.NoError(t, errors.Join(<-first, <-second))
		require.Equal(t, [][]byte{content()[:sector], content()[:sector]}, [][]byte{inFlight, later})
	})
}

func TestCloseEndsAllReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, detached := range []bool{false, true} {
			d := over(faulty.Hung(ram.NewBytes(content(), true)), nil, func(err error) { t.Error(err) })
			if detached {
				d.Detach()
			}
			done := readLater(d, make([]byte, sector))
			require.NoError(t, d.Close())
			require.ErrorIs(t, <-done, block.ErrAborted)
		}
	})
}

func TestAFailureBelowIsReported(t *testing.T) {
	below := &faulty.Injector{Disk: ram.NewBytes(content(), true)}
	below.Fail(block.ErrMedium)
	var reported error
	d := over(below, nil, func(err error) { reported = err })
	require.ErrorIs(t, block.ReadAt(d, make([]byte, sector), 0), block.ErrMedium)
	require.ErrorIs(t, reported, block.ErrMedium)
}

package swap

import (
	"bytes"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/pagingtest"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

const mib = 1 << 20

// disk can fail requests, and hold them back.
type disk struct {
	faulty.Injector
	data []byte
}

func newDisk(size int) *disk {
	data := make([]byte, size)
	return &disk{Disk: ram.NewBytes(data, false), data: data}
}

func (d *disk) set(fail error, hold bool) {
	d.Fail(fail)
	if hold {
		d.Hold(faulty.All)
	} else {
		d.Release()
	}
	synctest.Wait()
}

func open(t *testing.T, size int) (*disk, *Device, *Area) {
	disk := newDisk(size)
	d, err := Open(disk, "node1", false)
	require.NoError(t, err)
	a := d.NewArea(&pagingtest.Records{})
	a.SetQuota(d.Size())
	return disk, d, a
}

func filled(b byte) []byte { return bytes.Repeat([]byte{b}, pageSize) }

// store writes pages of a chunk, each filled with its number plus b.
func store(t *testing.T, a *Area, chunk memory.GPA, b byte, pages ...int) <-chan error {
	w, err := a.Begin(chunk, len(pages))
	require.NoError(t, err)
	for _, i := range pages {
		w.Add(chunk+memory.GPA(i*pageSize), filled(byte(i)+b))
	}
	done := make(chan error, 1)
	w.Start(func(err error) { done <- err })
	return done
}

type result struct {
	data []byte
	err  error
}

func load(a *Area, g memory.GPA, pages int) <-chan result {
	done := make(chan result, 1)
	a.Read(g, pages, func(p []byte, err error) { done <- result{bytes.Clone(p), err} })
	return done
}

func TestPagesComeBackAndAreEncrypted(t *testing.T) {
	disk, d, a := open(t, 8*mib)
	require.NoError(t, <-store(t, a, 4*mib, 1, 0, 1, 2, 7, 511))
	require.Equal(t, result{data: slices.Concat(filled(1), filled(2), filled(3))}, <-load(a, 4*mib, 3))
	require.Equal(t, result{data: filled(8)}, <-load(a, 4*mib+7*4096, 1))
	require.NotContains(t, string(disk.data), string(filled(2)[:16]))

	first := bytes.Clone(disk.data[2*mib:][:pageSize])
	require.NoError(t, <-store(t, a, 4*mib, 1, 0))
	require.NotEqual(t, first, disk.data[2*mib:][:pageSize], "a nonce is used once")
	a.Release(4 * mib)
	other := d.NewArea(&pagingtest.Records{})
	other.SetQuota(2 * mib)
	require.NoError(t, <-store(t, other, 4*mib, 1, 0))
	require.NotEqual(t, first, disk.data[2*mib:][:pageSize], "each run has its own key")
}

func TestChangedReplayedAndMisplacedPagesAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, a := open(t, 8*mib)
		extent := disk.data[2*mib:]
		require.NoError(t, <-store(t, a, 0, 1, 0, 1, 2, 3))
		old := bytes.Clone(extent[:pageSize])
		require.NoError(t, <-store(t, a, 0, 1, 0))
		copy(extent, old)
		extent[pageSize] ^= 1
		copy(extent[2*pageSize:], extent[3*pageSize:][:pageSize])
		a.extents[0].seals.set(2*4096, a.extents[0].seals.get(3*4096))
		for i := range 3 {
			require.ErrorIs(t, (<-load(a, memory.GPA(i*pageSize), 1)).err, errTampered)
		}
		require.NoError(t, (<-load(a, 3*4096, 1)).err)
	})
}

func TestTransientErrorsAreRetriedWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, d, a := open(t, 8*mib)
		require.NoError(t, <-store(t, a, 0, 1, 0))
		disk.set(block.ErrGone, false)
		written, read := store(t, a, 2*mib, 5, 0, 9), load(a, 0, 1)
		time.Sleep(time.Hour)
		require.Zero(t, len(written)+len(read))
		require.ErrorIs(t, d.Problem(), block.ErrGone)
		disk.set(nil, false)
		require.NoError(t, <-written)
		require.Equal(t, result{data: filled(1)}, <-read)
		require.Equal(t, result{data: filled(14)}, <-load(a, 2*mib+9*4096, 1))
		require.NoError(t, d.Problem())
	})
}

func TestFinalErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, a := open(t, 8*mib)
		require.NoError(t, <-store(t, a, 0, 1, 0))
		disk.set(block.ErrMedium, false)
		require.ErrorIs(t, (<-load(a, 0, 1)).err, block.ErrMedium)
		require.ErrorIs(t, <-store(t, a, 0, 1, 1), block.ErrMedium)
		_, err := a.Begin(0, 1)
		require.ErrorIs(t, err, errBusy)
		disk.set(nil, false)
		time.Sleep(pauseTime)
		require.NoError(t, <-store(t, a, 0, 1, 1))
	})
}

func TestAnExtentStaysWithItsWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, d, a := open(t, 4*mib)
		disk.set(nil, true)
		late := store(t, a, 0, 1, 0)
		a.Release(0)
		a.Close()
		next := d.NewArea(&pagingtest.Records{})
		next.SetQuota(d.Size())
		_, err := next.Begin(0, 1)
		require.ErrorIs(t, err, memory.ErrNoExtent)
		time.Sleep(stallTime)
		require.ErrorContains(t, d.Problem(), "does not answer")
		disk.set(block.ErrGone, false)
		require.Error(t, <-late, "a closed area's requests are not repeated")
		disk.set(nil, false)
		time.Sleep(pauseTime)
		require.NoError(t, <-store(t, next, 0, 1, 0))
	})
}

func TestQuotaAndBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, d, a := open(t, 64*mib)
		a.SetQuota(2 * mib)
		require.NoError(t, <-store(t, a, 0, 1, 0))
		_, err := a.Begin(2*mib, 1)
		require.ErrorIs(t, err, memory.ErrNoExtent)

		a.SetQuota(d.Size())
		disk.set(nil, true)
		for i := range writeBuffers {
			store(t, a, memory.GPA(i+1)*2*mib, 1, 0)
		}
		_, err = a.Begin(0, 1)
		require.ErrorIs(t, err, errBusy)
		require.True(t, d.Busy())
		time.Sleep(busyTime)
		require.False(t, d.Busy(), "nobody waits for a swap that stalls")
		var reads []<-chan result
		for range 3 * pageBuffers {
			reads = append(reads, load(a, 0, 1))
		}
		disk.set(nil, false)
		for _, r := range reads {
			require.Equal(t, result{data: filled(1)}, <-r)
		}
	})
}

func TestOnlyABlankDiskOrOwnSwapIsTaken(t *testing.T) {
	for _, at := range []int{510, 8*mib - 1} {
		d := newDisk(8 * mib)
		d.data[at] = 0x55
		before := bytes.Clone(d.data)
		_, err := Open(d, "node1", false)
		require.ErrorIs(t, err, ErrForeign)
		require.True(t, bytes.Equal(before, d.data))
	}
	d, _, a := open(t, 4*mib)
	require.NoError(t, <-store(t, a, 0, 1, 511))
	require.Equal(t, "RINGOSWAP1\nnode1\x00", string(d.data[:17]))
	_, err := Open(d, "node1", false)
	require.NoError(t, err)
	_, err = Open(d, "node2", false)
	require.ErrorContains(t, err, `the swap of node "node1"`)
}

func TestAnExtentNeedsFramesForItsSeals(t *testing.T) {
	_, d, _ := open(t, 4*mib)
	var frames pagingtest.Records
	a := d.NewArea(&frames)
	a.SetQuota(d.Size())
	frames.SetLimit(2)
	_, err := a.Begin(0, 1)
	require.ErrorIs(t, err, memory.ErrNoExtent)
	require.Zero(t, frames.Len())
	frames.SetLimit(3)
	require.NoError(t, <-store(t, a, 0, 1, 511), "the only extent is free again")
	require.Equal(t, result{filled(0), nil}, <-load(a, memory.GPA(511*pageSize), 1))
	a.Release(0)
	require.Zero(t, frames.Len())
}

func TestReadsAndWritesDoNotHideEachOthersStall(t *testing.T) {
	for _, result := range []error{faulty.ErrHold, block.ErrGone} {
		for _, op := range []block.Op{block.Read, block.Write} {
			synctest.Test(t, func(t *testing.T) {
				disk, d, a := open(t, 8*mib)
				require.NoError(t, <-store(t, a, 0, 1, 0))
				var healed atomic.Bool
				disk.Before = func(r *block.Request) error {
					if r.Op == op && !healed.Load() {
						return result
					}
					return nil
				}
				store(t, a, 2*mib, 1, 0)
				load(a, 0, 1)
				time.Sleep(stallTime + retryTime/2)
				if op == block.Write {
					require.NoError(t, (<-load(a, 0, 1)).err)
					require.False(t, d.Moving(), "the reclaimer would wait for the write")
				} else {
					require.NoError(t, <-store(t, a, 2*mib, 1, 0))
				}
				require.Error(t, d.Problem())
				healed.Store(true)
				disk.Release()
				time.Sleep(retryTime)
				require.NoError(t, d.Problem())
			})
		}
	}
}

// The unanswered request may still reach the disk, so its slots must not be used again yet.
func TestARefusedRequestDoesNotEndAWriteWithAnUnansweredOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _, a := open(t, 8*mib)
		results := []error{block.ErrMedium, block.ErrUnanswered, block.ErrMedium, nil}
		disk.Before = func(*block.Request) (err error) {
			err, results = results[0], results[1:]
			return err
		}
		require.ErrorIs(t, <-store(t, a, 0, 1, 0, 2), block.ErrMedium)
		require.Empty(t, results)
	})
}

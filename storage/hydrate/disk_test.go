package hydrate

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

const mib = 1 << 20

func everything(*block.Request) bool { return true }

// inBackground starts a call, and returns when it has ended or waits.
func inBackground(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	synctest.Wait()
	return result
}

func (b *bed) flushes() [2]uint64 {
	return [2]uint64{b.volume.Count(block.Flush).Requests, b.stored.Count(block.Flush).Requests}
}

func TestOnlyAFlushAfterAWriteToANewSegmentStoresTheMap(t *testing.T) {
	b, data := newBed(t, 4*mib, minSegment), make([]byte, 4096)
	for at := range uint64(8) {
		require.NoError(t, block.WriteAt(b, data, at*minSegment))
	}
	require.Equal(t, [2]uint64{0, 0}, b.flushes(), "writes flush nothing")
	require.NoError(t, block.Sync(b))
	require.Equal(t, [2]uint64{1, 1}, b.flushes())
	require.EqualValues(t, 1, b.stored.Count(block.Write).Requests)

	require.NoError(t, block.WriteAt(b, data, 8192))
	require.NoError(t, block.ReadAt(b, data, 3*mib))
	require.NoError(t, block.Sync(b))
	require.NoError(t, block.Do(b, &block.Request{Op: block.Write, Length: 4096, Pieces: [][]byte{data}, FUA: true}))
	require.Equal(t, [2]uint64{2, 1}, b.flushes(), "stored segments and reads cost what they cost without the layer")
	require.NoError(t, b.Close())
}

func TestWholeSegmentsAndDiscardsFetchNothing(t *testing.T) {
	b := newBed(t, 4*mib, minSegment)
	b.source.away = true
	require.NoError(t, block.WriteAt(b, make([]byte, 2*minSegment), minSegment))
	require.NoError(t, block.Do(b, &block.Request{Op: block.WriteZeroes, Length: minSegment}))
	require.NoError(t, block.Do(b, &block.Request{Op: block.Discard, Offset: mib + 512, Length: 3*mib - 512}))
	require.NoError(t, block.Sync(b))
	b.source.away = false
	require.NoError(t, b.Copy(t.Context(), hasRoom))
	require.EqualValues(t, 2*minSegment, b.source.fetched, "the untouched segment, and the one that is discarded in part")
	require.NoError(t, b.Close())
}

func TestReadsWaitWhileTheSourceIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, data := newBed(t, 4*mib, minSegment), make([]byte, 512)
		require.NoError(t, block.WriteAt(b, data, 0))
		b.source.set(func() { b.source.away = true })
		var reads []<-chan error
		for i := range uint64(2 * maxWorkers) {
			reads = append(reads, inBackground(func() error { return block.ReadAt(b, make([]byte, 512), mib+i*4096) }))
		}
		time.Sleep(time.Hour)
		require.ErrorIs(t, b.Status().Outage, errAway)
		require.Equal(t, time.Hour, time.Since(b.Status().WaitingSince))
		require.NoError(t, block.ReadAt(b, data, 4096), "present segments are served meanwhile")
		require.NoError(t, block.Sync(b))

		b.Abort(everything)
		for _, read := range reads {
			require.ErrorIs(t, <-read, block.ErrAborted)
		}
		read := inBackground(func() error { return block.ReadAt(b, data, mib) })
		b.source.set(func() { b.source.away = false })
		require.NoError(t, <-read)
		require.Equal(t, b.source.data[mib:][:512], data)
		require.Zero(t, b.Status().WaitingSince)

		b.source.set(func() { b.source.away = true })
		read = inBackground(func() error { return block.ReadAt(b, data, 2*mib) })
		copying := inBackground(func() error { return b.Copy(t.Context(), hasRoom) })
		require.NoError(t, b.Close())
		require.ErrorIs(t, <-read, block.ErrAborted)
		require.ErrorIs(t, <-copying, ErrClosed)
	})
}

func TestAbortReachesAVolumeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &testSource{data: bytes.Repeat([]byte{1}, mib)}
		volume := faulty.Hung(ram.NewBytes(make([]byte, mib), false))
		d := openOn(t, volume, ram.NewBytes(emptyMap(t, mib, minSegment), false), source, true)
		r := &block.Request{Op: block.Read, Length: 512, Pieces: [][]byte{make([]byte, 512)}}
		read := inBackground(func() error { return block.Do(d, r) })
		d.Abort(func(other *block.Request) bool { return other == r })
		require.ErrorIs(t, <-read, block.ErrAborted)
		require.Zero(t, d.Status().Present)
		volume.Release()
		require.NoError(t, d.Close())
	})
}

// deafOnce misses the first Abort, like a disk that gets it while the request passes between two of its layers.
type deafOnce struct {
	faulty.Abortable
	missed map[*block.Request]bool
}

func (d *deafOnce) Abort(mine func(*block.Request) bool) {
	d.Abortable.Abort(func(r *block.Request) bool {
		if !mine(r) {
			return false
		}
		again := d.missed[r]
		d.missed[r] = true
		return again
	})
}

func TestAbortIsRepeatedIfTheVolumeMissesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		volume := &deafOnce{faulty.Hung(ram.NewBytes(make([]byte, mib), false)), map[*block.Request]bool{}}
		d := openOn(t, volume, ram.NewBytes(emptyMap(t, mib, minSegment), false), &testSource{}, true)
		r := &block.Request{Op: block.WriteZeroes, Length: minSegment}
		written := inBackground(func() error { return block.Do(d, r) })
		for range 3 {
			d.Abort(func(other *block.Request) bool { return other == r })
			time.Sleep(time.Second)
		}
		volume.Release()
		require.ErrorIs(t, <-written, block.ErrAborted)
		require.NoError(t, d.Close())
	})
}

func TestDamageIsAnErrorAndNeverZeroes(t *testing.T) {
	b, data := newBed(t, 4*mib, minSegment), make([]byte, 512)
	b.source.damaged = [2]uint64{mib, mib + 1}
	require.ErrorIs(t, block.ReadAt(b, data, mib), block.ErrMedium)
	require.ErrorIs(t, block.WriteAt(b, data, mib), block.ErrMedium)
	require.ErrorIs(t, b.Status().Damage, ErrDamaged)

	err := b.Copy(t.Context(), hasRoom)
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, "256 KiB cannot be restored, the first at byte 1048576")
	require.Error(t, b.Finish())
	require.ErrorIs(t, block.ReadAt(b, data, mib), block.ErrMedium)

	b.source.damaged = [2]uint64{}
	require.NoError(t, b.Copy(t.Context(), hasRoom))
	require.NoError(t, b.Finish())
	require.True(t, bytes.Equal(b.source.data, readAll(t, b.volume)))
	require.NoError(t, b.Close())
}

func TestAFlushFailsUntilTheMapIsStored(t *testing.T) {
	b := newBed(t, mib, minSegment)
	require.NoError(t, block.WriteAt(b, make([]byte, 512), 0))
	b.stored.Fail(block.ErrMedium)
	for range 2 {
		require.ErrorIs(t, block.Sync(b), block.ErrMedium)
	}
	b.stored.Fail(nil)
	require.NoError(t, block.Sync(b))
	require.EqualValues(t, 1, b.segments.stored[0].Load())
	require.NoError(t, b.Close())
}

func TestTheCopyYieldsToAGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, delay = 64 * mib, 10 * time.Millisecond
		b := newBed(t, size, minSegment)
		b.source.delay = delay
		flying := func() (bytes uint64) {
			synctest.Wait()
			b.source.set(func() { bytes = b.source.flying })
			return bytes
		}
		ctx, cancel := context.WithCancel(t.Context())
		copying := inBackground(func() error { return b.Copy(ctx, hasRoom) })
		require.EqualValues(t, CopyHeap, flying())

		require.NoError(t, block.ReadAt(b, make([]byte, 512), size-512))
		time.Sleep(2 * delay)
		require.EqualValues(t, narrowFetches*narrowSize, flying())
		time.Sleep(quietTime - delay)
		require.Greater(t, flying(), uint64(CopyHeap/2))
		cancel()
		require.ErrorIs(t, <-copying, context.Canceled)
		require.NoError(t, b.Close())
	})
}

func TestTheCopyResumesAndRespectsTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, errFull := newBed(t, 8*mib, minSegment), errors.New("full")
		b.source.delay = time.Second
		spans := 0
		require.ErrorIs(t, b.Copy(t.Context(), func() error {
			spans++
			if spans <= 2 {
				return nil
			}
			time.Sleep(2 * commitInterval)
			return errFull
		}), errFull)

		afterCut := func(d *faulty.Injector) block.Disk {
			return faulty.New(d.Disk.(*faulty.Disk).AfterCut(), faulty.Options{})
		}
		d := openOn(t, afterCut(b.volume), afterCut(b.stored), b.source, false)
		require.EqualValues(t, 4*mib, d.Status().Present)
		require.NoError(t, d.Copy(t.Context(), hasRoom))
		require.EqualValues(t, 8*mib, b.source.fetched)
		require.NoError(t, errors.Join(d.Close(), b.Close()))
	})
}

func TestZeroesTakeNoSpace(t *testing.T) {
	below := ram.NewBytes(make([]byte, 32*mib), false)
	require.NoError(t, pool.Create(below, sparseUnit))
	p, err := pool.Open(below)
	require.NoError(t, err)
	source := &testSource{data: make([]byte, 16*mib)}
	for _, at := range []int{0, 3*sparseUnit + 5, 16*mib - 1} {
		source.data[at] = 1
	}
	require.NoError(t, p.Create("web", 16*mib))
	volume, err := p.Volume("web")
	require.NoError(t, err)
	d := openOn(t, volume, ram.NewBytes(emptyMap(t, 16*mib, minSegment), false), source, false)
	require.Len(t, disktest.Data(t, d), 1, "missing data is no hole")
	require.NoError(t, d.Copy(t.Context(), hasRoom))
	require.NoError(t, d.Finish())
	require.Len(t, disktest.Data(t, d), 3)
	require.EqualValues(t, 3*sparseUnit, p.Volumes()[0].Used)
	require.LessOrEqual(t, source.fetched, uint64(2*wideSize))
	require.NoError(t, errors.Join(d.Close(), p.Close()))
}

func TestASequentialReaderFindsItsDataFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, delay = 32 * mib, 10 * time.Millisecond
		source := &testSource{data: slices.Repeat([]byte{1}, size), delay: delay}
		d := openOn(t, ram.NewBytes(make([]byte, size), false), ram.NewBytes(emptyMap(t, size, minSegment), false), source, false)
		began := time.Now()
		for at := uint64(0); at < size; at += 128 << 10 {
			require.NoError(t, block.ReadAt(d, make([]byte, 128<<10), at))
		}
		require.Less(t, time.Since(began), size/minSegment*delay/6)
		require.EqualValues(t, size, source.fetched, "nothing is fetched twice")
		require.NoError(t, d.Close())
	})
}

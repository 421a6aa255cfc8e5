package sparse

import (
	"bytes"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDeltaHasItsRangesAndItsEnd(t *testing.T) {
	const size = 4 * blockSize
	disk := append(make([]byte, 2*blockSize), bytes.Repeat([]byte{1}, 2*blockSize)...)
	var stream bytes.Buffer
	require.NoError(t, WriteDelta(&stream, bytes.NewReader(disk), 0, size, func(at uint64) (uint64, uint64) {
		if at > blockSize {
			return size, 0
		}
		return blockSize, 2 * blockSize
	}))
	header := "\x00\x00\x00\x00\x00\x00\x10\x00" + "\x00\x00\x00\x00\x00\x00\x10\x00" + "\x00\x00\x10\x00"
	end := "\x00\x00\x00\x00\x00\x00\x40\x00" + string(make([]byte, 12))
	require.Equal(t, header+string(disk[3*blockSize:])+end, stream.String())

	var got [][3]uint64
	read := func(stream []byte, from, size uint64) error {
		return ReadDelta(bytes.NewReader(stream), from, size, func(at, zeroes uint64, data []byte) error {
			got = append(got, [3]uint64{at, zeroes, uint64(len(data))})
			return nil
		})
	}
	require.NoError(t, read(stream.Bytes(), 0, size))
	require.Equal(t, [][3]uint64{{blockSize, blockSize, blockSize}}, got)
	require.ErrorIs(t, read(stream.Bytes()[:stream.Len()-len(end)], 0, size), io.ErrUnexpectedEOF)
	require.ErrorIs(t, read(stream.Bytes(), 2*blockSize, size), ErrRecord)
	require.ErrorIs(t, read(stream.Bytes(), 0, 2*blockSize), ErrRecord)
	require.ErrorIs(t, read(stream.Bytes(), 0, 2*size), ErrRecord)
}

// slowDisk takes a second for each read, and fails those from an offset on.
type slowDisk struct {
	*bytes.Reader
	bad      int64
	inFlight atomic.Int32
}

func (d *slowDisk) ReadAt(p []byte, at int64) (int, error) {
	d.inFlight.Add(1)
	defer d.inFlight.Add(-1)
	if at >= d.bad && at < d.bad+2*blockSize {
		return 0, io.ErrNoProgress
	}
	time.Sleep(time.Second)
	return d.Reader.ReadAt(p, at)
}

func TestSmallRangesAreReadInParallel(t *testing.T) {
	const ranges, size = 960, 960 * 2 * blockSize
	content, want := make([]byte, size), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	everyOther := func(at uint64) (uint64, uint64) {
		at = (at + 2*blockSize - 1) / (2 * blockSize) * (2 * blockSize)
		return at, min(blockSize, size-at)
	}
	for at, n := everyOther(0); n > 0; at, n = everyOther(at + n) {
		copy(want[at:at+n], content[at:])
	}
	synctest.Test(t, func(t *testing.T) {
		var stream bytes.Buffer
		disk, begin, got := &slowDisk{Reader: bytes.NewReader(content), bad: size}, time.Now(), make([]byte, size)
		require.NoError(t, WriteDelta(&stream, disk, 0, size, everyOther))
		require.LessOrEqual(t, time.Since(begin), ranges/64*time.Second)
		require.NoError(t, ReadDelta(&stream, 0, size, func(at, zeroes uint64, data []byte) error {
			copy(got[at+zeroes:], data)
			return nil
		}))
		require.True(t, bytes.Equal(want, got))

		disk.bad = size / 2
		require.ErrorIs(t, WriteDelta(io.Discard, disk, 0, size, everyOther), io.ErrNoProgress)
		require.Zero(t, disk.inFlight.Load())
	})
}

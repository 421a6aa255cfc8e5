package sparse

import (
	"bytes"
	"io"
	"testing"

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

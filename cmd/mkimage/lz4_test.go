package main

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"
)

// FuzzCompress has another implementation decompress the blocks.
func FuzzCompress(f *testing.F) {
	for _, n := range []int{1, 11, 12, 13, 14, 15, 16, 24, 25, 26, 279, 280, 281, 70_000} {
		f.Add(make([]byte, n))
		f.Add(repetitive(n))
	}
	far := append(repetitive(100), make([]byte, maxOffset-100)...)
	f.Add(bytes.Repeat(far, 2))
	f.Add(bytes.Repeat(append(far, 0), 2))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) == 0 {
			return
		}
		block := compress(data)
		back := make([]byte, len(data))
		n, err := lz4.UncompressBlock(block, back)
		require.NoError(t, err)
		require.True(t, bytes.Equal(data, back[:n]))
		// The decompressor of the boot code relies on the literals at the end.
		require.True(t, bytes.HasSuffix(block, data[max(len(data)-lastLiterals, 0):]))
	})
}

func TestCompressBeatsGreedy(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	program, err := os.ReadFile(self)
	require.NoError(t, err)
	program = program[:1<<20]
	greedy := lz4.CompressorHC{Level: lz4.Level6}
	n, err := greedy.CompressBlock(program, make([]byte, lz4.CompressBlockBound(len(program))))
	require.NoError(t, err)
	require.Less(t, len(compress(program)), n*97/100)
}

// TestMatchesCrossPieces: a piece that began without the data before it would hold one more period as literals.
func TestMatchesCrossPieces(t *testing.T) {
	period := make([]byte, 50_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(period)
	data := bytes.Repeat(period, pieceSize/len(period)+3)
	matches := longestMatches(data)
	require.EqualValues(t, len(period), matches[pieceSize].offset)
	back := make([]byte, len(data))
	n, err := lz4.UncompressBlock(compress(data), back)
	require.NoError(t, err)
	require.True(t, bytes.Equal(data, back[:n]))
}

package zpool

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// roundTrip gives the size that a page takes, in the pool or outside.
func roundTrip(t require.TestingT, c *compressor, page []byte) int {
	block := c.compress(page)
	if block == nil {
		return pageSize
	}
	got := make([]byte, pageSize)
	n, err := lz4.UncompressBlock(block, got)
	require.NoError(t, err)
	require.True(t, n == pageSize && bytes.Equal(page, got))
	require.LessOrEqual(t, len(block), maxData)
	require.True(t, bytes.Equal(new(compressor).compress(page), block), "earlier pages leave no trace")
	return len(block)
}

func TestLiteralsAndMatchesOfAnyLength(t *testing.T) {
	var c compressor
	rapid.Check(t, func(t *rapid.T) {
		p := page(rapid.Byte().Draw(t, "seed"), pageSize)
		length := rapid.OneOf(rapid.IntRange(1, 40), rapid.IntRange(265, 280), rapid.IntRange(1, pageSize))
		for at := length.Draw(t, "literals"); at < pageSize; at += length.Draw(t, "literals") - 1 {
			offset := rapid.IntRange(1, at).Draw(t, "offset")
			for end := min(at+length.Draw(t, "match"), pageSize); at < end; at++ {
				p[at] = p[at-offset]
			}
		}
		roundTrip(t, &c, p)
	})
}

func TestProgramTextCompressesAsByTheLibrary(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	text, err := os.ReadFile(self)
	require.NoError(t, err)
	var c compressor
	var library lz4.Compressor
	var ours, theirs int
	for p := range slices.Chunk(text[:2<<20], pageSize) {
		n, err := library.CompressBlock(p, make([]byte, maxData))
		if n == 0 || err != nil {
			n = pageSize
		}
		ours, theirs = ours+roundTrip(t, &c, p), theirs+n
	}
	t.Logf("%d bytes, and %d by the library", ours, theirs)
	require.Less(t, ours, theirs*102/100)
}

func TestALongRunIsSplit(t *testing.T) {
	block := new(compressor).compress(page(1, 1))
	require.NotContains(t, string(block), "\x01\x00\xff", "a long match at offset 1")
	require.Less(t, len(block), 64)
}

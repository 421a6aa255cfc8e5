package disktest

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// GoldenImage returns the content of a gzip file in testdata.
func GoldenImage(t *testing.T, name string) []byte {
	t.Helper()
	f, err := os.Open("testdata/" + name)
	require.NoError(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	require.NoError(t, err)
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}

// GoldenPages returns the pages of a sparse disk by their offsets. The GoldenImage has each page of 4 KiB
// after its offset, in 8 bytes, little-endian.
func GoldenPages(t *testing.T, name string) map[uint64][]byte {
	t.Helper()
	pages := map[uint64][]byte{}
	for record := range slices.Chunk(GoldenImage(t, name), 8+4096) {
		pages[binary.LittleEndian.Uint64(record)] = record[8:]
	}
	return pages
}

// Unpack returns the content of an embedded gzip file. It first requires that the file has the given SHA-256, so
// that nobody regenerates a golden file by mistake.
func Unpack(t *testing.T, packed []byte, sum string) []byte {
	t.Helper()
	require.Equal(t, sum, fmt.Sprintf("%x", sha256.Sum256(packed)), "a golden file never changes")
	r, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}

package imagefile

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/therootcompany/xz"

	"ringo/memory/budget"
	"ringo/testkit/alloctest"
)

func decodeXZ(r io.Reader) ([]byte, error) {
	z, err := xz.NewReader(r, 64<<10)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(z, 1<<20))
}

// requireSameVerdict compares the decoder's result for a file with that for the split file.
func requireSameVerdict(t *testing.T, file []byte) error {
	want, wantErr := decodeXZ(bytes.NewReader(file))
	got, err := decodeXZ(newXZSplitter(bufio.NewReader(bytes.NewReader(file))))
	require.Equal(t, wantErr == nil, err == nil, "whole: %v; split: %v", wantErr, err)
	require.True(t, err != nil || bytes.Equal(want, got))
	return err
}

func TestSplitXZHidesNoDamage(t *testing.T) {
	for _, check := range []string{"none", "crc32", "crc64", "sha256"} {
		const command = "xz -T2 --block-size=100 --delta --lzma2=dict=4096 --check="
		blocks := compressed(t, command+check, slices.Concat(make([]byte, 150), noise(80)))
		file := slices.Concat(blocks, make([]byte, 8), compressed(t, command+check, nil), make([]byte, 4))
		require.NoError(t, requireSameVerdict(t, file))
		for i := range file {
			_ = requireSameVerdict(t, file[:i+1])
			file[i] ^= 1 << (i % 8)
			_ = requireSameVerdict(t, file)
			file[i] ^= 1 << (i % 8)
		}
	}
}

func TestXZKeepsNoFiltersOfEarlierBlocks(t *testing.T) {
	const blocks = 10_000 // their filters would take 8 MiB
	file := compressed(t, "xz -T1 --block-size=8 --delta --delta --delta --lzma2=dict=4096,mf=hc3", make([]byte, 8*blocks))
	s, err := NewStream(bytes.NewReader(file), uint64(len(file)), 512, nil)
	require.NoError(t, err)
	defer s.Close()
	before := alloctest.Live() // the first 40 KiB are read
	n, err := io.Copy(io.Discard, s)
	require.NoError(t, err)
	require.EqualValues(t, 8*blocks, n)
	require.Less(t, alloctest.Live()-before, int64(1<<20))
}

func TestZstdTakesTheWindowThatIsCharged(t *testing.T) {
	const window = 128 << 20
	file, err := os.ReadFile("testdata/disk.zst")
	require.NoError(t, err)
	heap, before := budget.Fixed(1<<30), alloctest.Live()
	s, err := NewStream(bytes.NewReader(file), uint64(len(file)), 512, heap)
	require.NoError(t, err)
	require.EqualValues(t, window+codecBytes, heap.Used())
	require.InDelta(t, window, alloctest.Live()-before, codecBytes)
	s.Close()
	require.Zero(t, heap.Used())
}

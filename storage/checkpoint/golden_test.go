package checkpoint

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/disktest"
)

// TestGoldenCheckpoint restores a checkpoint of version 1.
func TestGoldenCheckpoint(t *testing.T) {
	want := about
	want.Identity, want.NVRAM, want.State = "ID", []byte("variables"), 5
	d := disk(t, &want)
	for at, data := range disktest.GoldenPages(t, "checkpoint-1.gz") {
		require.NoError(t, block.WriteAt(d, data, at))
	}
	f, err := Open(d)
	require.NoError(t, err)
	require.Equal(t, want, f.About)
	got := &taken{map[memory.GPA][]byte{}, make([]byte, 3<<20)}
	state, err := f.Restore(got, func(uint64) error { return nil })
	require.NoError(t, err)
	require.Equal(t, "state", string(state))
	require.Equal(t, map[memory.GPA][]byte{0x3000: page1(3), 4 << 30: page1(4)}, got.memory)
	require.Equal(t, page1(5), got.disk[2<<20:][:page])
}

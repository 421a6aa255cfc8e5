package qcow2

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

func TestHoles(t *testing.T) {
	below := ram.NewBytes(make([]byte, 1<<20), false)
	require.NoError(t, Create(below, New{Size: 1 << 30, ClusterBits: 12, Backing: "base", Format: "raw"}))
	base := raw(fill(9, 12288))
	m, err := Open(below, base)
	require.NoError(t, err)
	require.NoError(t, block.Do(m, &block.Request{Op: block.WriteZeroes, Offset: 4096, Length: 4096}))
	require.NoError(t, block.WriteAt(m, fill(1, 1024), 8<<20-512))
	want := [][2]uint64{{0, 4096}, {8192, 12288}, {8<<20 - 4096, 8<<20 + 4096}}
	require.Equal(t, want, disktest.Data(t, m))
	require.NoError(t, m.Close())
	m, err = Open(below, base)
	require.NoError(t, err)
	require.Equal(t, want, disktest.Data(t, m), "with no table in memory")
}

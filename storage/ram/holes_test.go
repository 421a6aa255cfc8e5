package ram

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/part"
)

func TestHoles(t *testing.T) {
	d, err := NewSparse(1<<30, make([]byte, 9000), newArena(t, 4<<20))
	require.NoError(t, err)
	defer d.Close()
	require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: 4096, Length: 4096}))
	require.NoError(t, block.WriteAt(d, make([]byte, 1024), 8<<20-512))
	require.Equal(t, [][2]uint64{{0, 4096}, {8192, 12288}, {8<<20 - 4096, 8<<20 + 4096}}, disktest.Data(t, d))

	p, err := part.New(block.NewHandle(d, true, nil), 4096, 8<<20-4096)
	require.NoError(t, err)
	require.Equal(t, [][2]uint64{{4096, 8192}, {8<<20 - 8192, 8<<20 - 4096}}, disktest.Data(t, p))
}

package imports

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// largeSectors takes only requests for whole sectors of 4 KiB.
type largeSectors struct {
	block.Disk
	t *testing.T
}

func (d largeSectors) Info() block.Info {
	info := d.Disk.Info()
	info.Sector, info.Physical = 4096, 4096
	return info
}

func (d largeSectors) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		require.Zero(d.t, r.Offset%4096+r.Length%4096)
	}
	d.Disk.Submit(queue, batch)
}

// TestPartsOfSectors: a delta has sectors of 512 bytes, and a pool may have larger ones.
func TestPartsOfSectors(t *testing.T) {
	const size = 64 << 10
	want, random := make([]byte, size), rand.New(rand.NewPCG(1, 2))
	var reserve error
	v := &volume{ctx: t.Context(), disk: largeSectors{ram.NewBytes(make([]byte, size), false), t}, checkReserve: func() error { return reserve }}
	for i := range 300 {
		at := 512 * random.Uint64N(size/512)
		part := want[at:min(size, at+512*(1+random.Uint64N(24)))]
		clear(part)
		if i%3 == 0 {
			require.NoError(t, v.Zero(at, uint64(len(part))))
		} else {
			copy(part, bytes.Repeat([]byte{byte(i)}, len(part)))
			require.NoError(t, v.write(part, at))
		}
		got := make([]byte, size)
		require.NoError(t, block.ReadAt(v.disk, got, 0))
		require.True(t, bytes.Equal(want, got), i)
	}
	reserve = pool.ErrReserve
	require.ErrorIs(t, v.write(want, 0), pool.ErrReserve)
}

package hv

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// poolWithTiB has a volume "disk" of 1 TiB whose extents are all allocated, in descending order.
func poolWithTiB(b *testing.B) *pool.Pool {
	arena, err := memorytest.NewArena(256 << 20)
	require.NoError(b, err)
	sparse, err := ram.NewSparse(2<<40, nil, arena)
	require.NoError(b, err)
	forgets := false
	below := &faulty.Injector{Disk: sparse, Before: func(*block.Request) error { return map[bool]error{true: faulty.ErrSkip}[forgets] }}
	const extent = 1 << 20
	require.NoError(b, pool.Create(below, extent))
	p, err := pool.Open(below)
	require.NoError(b, err)
	forgets = true
	require.NoError(b, p.Create("disk", 1<<40))
	v, err := p.Volume("disk")
	require.NoError(b, err)
	sector := make([]byte, 4096)
	sector[0] = 1
	for at := uint64(1 << 40); at > 0 && err == nil; at -= extent {
		err = block.WriteAt(v, sector, at-extent)
	}
	require.NoError(b, err)
	require.NoError(b, block.Sync(v))
	return p
}

// BenchmarkScaleSnapshotPause is all that a node does while a VM is paused for a snapshot. The
// guest has touched all its memory and written to each 2 MiB during the first round, and the
// last round has 8 MiB in scattered pages.
func BenchmarkScaleSnapshotPause(b *testing.B) {
	const lastRound = 8 << 20
	p := poolWithTiB(b)
	for _, gib := range []uint64{16, 160} {
		b.Run(fmt.Sprint(gib, "GiB"), func(b *testing.B) {
			v := newLargeVM(b, gib)
			write := func(pages uint64) {
				for i := range pages {
					g := highRAM + memory.GPA(i*((gib-4)<<30/pages))&^(2<<20-1)
					require.NoError(b, v.board.space.Fault(g, memory.Write))
				}
			}
			for b.Loop() {
				b.StopTimer()
				d := v.startMigration(b)
				write((gib - 4) << 9)
				_, err := d.Copy(&recorded{})
				require.NoError(b, err)
				write(lastRound / 4096)
				var to recorded
				last := NewBuffered(&to, lastRound)
				b.StartTimer()

				require.NoError(b, d.Freeze(b.Context()))
				_, err = d.Copy(last)
				require.NoError(b, err)
				_, err = d.State()
				require.NoError(b, err)
				c, err := p.Capture(pool.Pair{Volume: "disk", Snapshot: "disk@1"})
				require.NoError(b, err)
				require.NoError(b, d.Abort())

				b.StopTimer()
				c.Drop()
				require.NoError(b, last.Flush())
				require.GreaterOrEqual(b, len(to.calls), lastRound/4096)
				<-d.preCopy.sweep.done
				b.StartTimer()
			}
		})
	}
}

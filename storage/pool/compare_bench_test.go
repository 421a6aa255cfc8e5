package pool

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/sparse"
)

// zeroless is a disk that needs no memory for blocks of zeroes, and counts the bytes that are read.
type zeroless struct {
	size   uint64
	read   atomic.Uint64
	mu     sync.Mutex
	blocks map[uint64][]byte
}

func (d *zeroless) Info() block.Info {
	return block.Info{Size: d.size, Sector: unit, Physical: unit, Queues: 1}
}

func (d *zeroless) Close() error { return nil }

func (d *zeroless) Submit(_ int, batch []*block.Request) {
	var blank [unit]byte
	for _, r := range batch {
		d.mu.Lock()
		at := r.Offset
		for _, p := range r.Pieces {
			for ; len(p) > 0; p, at = p[unit:], at+unit {
				if r.Op == block.Read {
					clear(p[copy(p, d.blocks[at]):unit])
					d.read.Add(unit)
				} else {
					delete(d.blocks, at)
					if !bytes.Equal(p[:unit], blank[:]) {
						d.blocks[at] = bytes.Clone(p[:unit])
					}
				}
			}
		}
		d.mu.Unlock()
		r.Finish(nil, false)
	}
}

func (d *zeroless) Abort(func(*block.Request) bool)           {}
func (d *zeroless) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *zeroless) OnResize(func())                           {}

type diskReader struct{ block.Disk }

func (d diskReader) ReadAt(p []byte, at int64) (int, error) {
	return len(p), block.ReadAt(d.Disk, p, uint64(at))
}

// BenchmarkScatteredChanges writes 1 % of a full volume in scattered blocks of 4 KiB, and reports the share
// that the next backup reads from the pool's disk, with extents of 1 MiB. The volume is 40 % of its pool,
// so a local one reaches its limit of partial extents. Each round is one more night, with an hourly snapshot.
func BenchmarkScatteredChanges(b *testing.B) {
	const size, extent, must = 2 << 30, 1 << 20, 20
	for _, k := range []poolKind{fixedKind, elasticKind} {
		for _, restart := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/restart=%v", k.name, restart), func(b *testing.B) {
				below := &zeroless{size: size * 5 / 2, blocks: map[uint64][]byte{}}
				require.NoError(b, k.create(below, extent))
				p, data := k.mustOpen(b, below), make([]byte, extent)
				d := withVolume(b, p, size)
				for at := uint64(0); at < size; at += extent {
					require.NoError(b, block.WriteAt(d, data, at))
				}
				base, r, worst := "a@backup+0", rand.New(rand.NewPCG(1, 2)), 0.0
				require.NoError(b, p.Snapshot(Pair{"a", base}))
				for night := 1; b.Loop(); night++ {
					const writes = size / unit / 100
					for i := range writes {
						require.NoError(b, block.WriteAt(d, data[:unit], r.Uint64N(size/unit)*unit))
						switch {
						case i == writes/40:
							require.NoError(b, p.Snapshot(Pair{"a", "a@hourly"}))
						case i == writes/20:
							require.NoError(b, p.Delete("a@hourly"))
						case i == writes/3 && restart:
							require.NoError(b, d.Close())
							require.NoError(b, p.Close())
							p = k.mustOpen(b, below)
							d = use(b, p, "a")
						}
					}
					name := fmt.Sprint("a@backup+", night)
					require.NoError(b, p.Snapshot(Pair{"a", name}))
					p.trimmed()
					below.read.Store(0)
					changes, err := p.Compare(base, name)
					require.NoError(b, err)
					snapshot := use(b, p, name)
					require.NoError(b, sparse.WriteDelta(io.Discard, diskReader{snapshot}, 0, size, changes.Next))
					worst = max(worst, 100*float64(below.read.Load())/size)
					require.NoError(b, snapshot.Close())
					require.NoError(b, p.Delete(base))
					p.trimmed()
					base = name
				}
				b.ReportMetric(worst, "%read")
				require.LessOrEqual(b, worst, float64(must))
			})
		}
	}
}

package pool

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/metrics"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
)

// hollow is a disk of any size that keeps only the metadata of its pool, outside the Go heap.
type hollow struct {
	layout
	head, tail []byte
	watch      func() // if not nil, it is called for each batch
}

func newHollow(t testing.TB, size uint64) *hollow {
	l, err := plan(size, DefaultExtent(size), [16]byte{1})
	require.NoError(t, err)
	m, err := syscall.Mmap(-1, 0, int(2*l.first), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, syscall.Munmap(m)) })
	l.version = versionSnapshots
	copy(m, l.format())
	return &hollow{layout: l, head: m[:l.first], tail: m[l.first:]}
}

func (d *hollow) Info() block.Info {
	return block.Info{Size: d.size, Sector: 512, Physical: 512, Queues: 1, Cache: true, Discard: true, Zeroes: true}
}

func (d *hollow) Close() error { return nil }

func (d *hollow) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		var kept []byte
		if r.Offset < d.first {
			kept = d.head[r.Offset:]
		} else if r.Offset >= d.size-d.first {
			kept = d.tail[r.Offset-(d.size-d.first):]
		}
		if r.Op == block.Write {
			copy(kept, r.Pieces[0])
		} else if r.Op == block.Read {
			copy(r.Pieces[0], kept)
		}
		if d.watch != nil && r.Op <= block.Write {
			d.watch()
		}
		r.Finish(nil, false)
	}
}

func (d *hollow) Abort(func(*block.Request) bool)           {}
func (d *hollow) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *hollow) OnResize(func())                           {}

// population is volumes v0, v1 and so on, whose runs take turns in the pool. Between two snapshots
// another hundredth of each was overwritten.
type population struct{ volumes, extents, run, snapshots uint32 }

// store writes it as the journal of a new pool.
func (x population) store(t testing.TB, size uint64) *hollow {
	d := newHollow(t, size)
	runs := x.extents / x.run
	encode := func(r *records) {
		for age := range x.snapshots + 1 {
			for n := range x.volumes {
				v := &volume{id: 1 + age*x.volumes + n, name: fmt.Sprint("v", n), size: uint64(x.extents) * d.extent}
				if age > 0 {
					v.name, v.flags = fmt.Sprint(v.name, "@", age), flagSnapshot
				}
				r.volume(v)
				for i := range runs {
					place := i
					if i < age*(runs/100) {
						place += runs
					}
					r.mapped(recordShare, v.id, i*x.run, (place*x.volumes+n)*x.run, x.run)
				}
			}
		}
	}
	j := journal{layout: d.layout, below: d}
	require.NoError(t, j.restart(newStream(encode)))
	return d
}

// heap is the bytes of objects, also of those that the collector has not freed yet.
func heap() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // for sync.Pools
	return heap()
}

func unlimited() *budget.Account { return budget.Fixed(1 << 62) }

// measured opens a pool, and tells by how much the heap has exceeded the final charge meanwhile.
func (d *hollow) measured(t testing.TB, account *budget.Account, base int64) (p *Pool, beyond int64) {
	peak := base
	d.watch = func() { peak = max(peak, heap()) }
	p, err := OpenCharged(d, account)
	require.NoError(t, err)
	d.watch = nil
	return p, peak - base - int64(account.Used())
}

const mib = 1 << 20

// BenchmarkScaleOpen opens 10 TiB with ten volumes in runs of 8 MiB, with seven snapshots each.
func BenchmarkScaleOpen(b *testing.B) {
	d := population{volumes: 10, extents: 900 << 10, run: 8, snapshots: 7}.store(b, 10<<40)
	var charged, live, beyond int64
	for b.Loop() {
		b.StopTimer()
		account, base := unlimited(), liveHeap()
		b.StartTimer()
		p, more := d.measured(b, account, base)
		b.StopTimer()
		charged, live, beyond = int64(account.Used()), liveHeap()-base, max(beyond, more)
		require.NoError(b, p.Close())
		b.StartTimer()
	}
	b.ReportMetric(float64(charged)/mib, "charged-MiB")
	b.ReportMetric(float64(live)/mib, "live-MiB")
	b.ReportMetric(float64(beyond)/mib, "uncharged-peak-MiB")
}

// fragmentedTiB has two volumes of 1 TiB in which no extent follows another.
func fragmentedTiB(b *testing.B) *hollow {
	return population{volumes: 2, extents: 1 << 20, run: 1}.store(b, 4<<40)
}

// BenchmarkScaleSnapshotPause is the part of a snapshot for which a VM is paused.
func BenchmarkScaleSnapshotPause(b *testing.B) {
	p, err := Open(fragmentedTiB(b))
	require.NoError(b, err)
	use(b, p, "v0")
	b.ReportAllocs()
	for b.Loop() {
		c, err := p.Capture(Pair{"v0", "v0@1"})
		b.StopTimer()
		require.NoError(b, err)
		c.Drop()
		b.StartTimer()
	}
}

// BenchmarkScaleDelete ends when Delete returns. The discards follow in the background.
func BenchmarkScaleDelete(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		p, err := Open(fragmentedTiB(b))
		require.NoError(b, err)
		b.StartTimer()
		require.NoError(b, p.Delete("v0"))
		b.StopTimer()
		require.NoError(b, p.Close())
		b.StartTimer()
	}
}

// headsOnly is a disk of any size that keeps only the metadata of its elastic pool.
type headsOnly struct {
	layout
	blocks map[uint64][]byte
}

func (d *headsOnly) Info() block.Info {
	return block.Info{Size: 64 << 40, Sector: 512, Physical: 512, Queues: 1}
}

func (d *headsOnly) Close() error { return nil }

func (d *headsOnly) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		for at := uint64(0); r.Op <= block.Write && r.Offset%d.groupBytes() < groupHead && at < r.Length; at += unit {
			data := r.Pieces[0][at:][:unit]
			if r.Op == block.Write {
				d.blocks[r.Offset+at] = bytes.Clone(data)
			} else {
				copy(data, d.blocks[r.Offset+at])
			}
		}
		r.Finish(nil, false)
	}
}

func (d *headsOnly) Abort(func(*block.Request) bool)           {}
func (d *headsOnly) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *headsOnly) OnResize(func())                           {}

// sequential returns a disk with an elastic pool, whose volume a was written from start to end.
func sequential(t testing.TB, extent, size uint64) block.Disk {
	l, err := planElastic(extent, [16]byte{})
	require.NoError(t, err)
	d := &headsOnly{l, map[uint64][]byte{}}
	require.NoError(t, CreateElastic(d, extent))
	p, err := OpenElastic(d, Elastic{})
	require.NoError(t, err)
	require.NoError(t, p.Create("a", size))
	p.meta.record(nil, func(pending *pendingChanges) {
		v, n := p.meta.state.byName("a"), uint32(size/extent)
		require.NoError(t, p.meta.state.claim(v, 0, 0, n, false))
		pending.mapped(recordMap, v.id, 0, 0, n)
	})
	require.NoError(t, p.Close())
	return d
}

// BenchmarkScaleElasticSnapshot is a whole snapshot of 1 TiB, with its commit.
func BenchmarkScaleElasticSnapshot(b *testing.B) {
	for _, extent := range []uint64{64 << 10, mib} {
		b.Run(fmt.Sprint(extent>>10, "KiB"), func(b *testing.B) {
			p, err := OpenElastic(sequential(b, extent, 1<<40), Elastic{})
			require.NoError(b, err)
			require.NoError(b, p.commits.commit())
			for b.Loop() {
				require.NoError(b, p.Snapshot(Pair{"a", "a@1"}))
				b.StopTimer()
				require.NoError(b, p.Delete("a@1"))
				b.StartTimer()
			}
		})
	}
}

// BenchmarkScaleLargest opens a pool of 100 TiB, filled as in BenchmarkScaleOpen, and then flushes first writes
// until the journal has been rewritten: a thousand a second during the rewrite.
func BenchmarkScaleLargest(b *testing.B) {
	d := population{volumes: 100, extents: 450 << 10, run: 8, snapshots: 7}.store(b, 100<<40)
	const populateWrite = 23 // so that no page fault of the disk counts
	require.NoError(b, syscall.Madvise(d.head[:2*len(d.head)], populateWrite))
	cpu := func() time.Duration {
		var u syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	for b.Loop() {
		began := cpu()
		p, err := Open(d)
		require.NoError(b, err)
		b.ReportMetric((cpu() - began).Seconds(), "open-CPU-s")
		require.NoError(b, p.Create("new", 1<<40))
		v, sector := use(b, p, "new"), make([]byte, 512)
		var pause time.Duration
		area := func() int {
			p.commits.mu.Lock()
			defer p.commits.mu.Unlock()
			if p.commits.rewrite != nil {
				pause = time.Millisecond
			}
			return p.commits.journal.area
		}
		var stall time.Duration
		for first, at := area(), uint64(0); ; at += p.extent {
			require.NoError(b, block.WriteAt(v, sector, at))
			began := time.Now()
			require.NoError(b, block.Sync(v))
			now := area()
			stall = max(stall, time.Since(began))
			if now != first {
				break
			}
			time.Sleep(pause)
		}
		b.ReportMetric(stall.Seconds()*1000, "longest-flush-ms")
	}
}

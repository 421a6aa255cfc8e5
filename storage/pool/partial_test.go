package pool

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// wide is an extent of four granules.
const wide = 4 * minGranule

// poolKind makes and opens pools that may have partial extents.
type poolKind struct {
	name   string
	create func(block.Disk, uint64) error
	opener func(block.Disk) (*Pool, error)
}

var (
	fixedKind   = poolKind{"fixed", Create, Open}
	elasticKind = poolKind{"elastic", CreateElastic, func(d block.Disk) (*Pool, error) { return OpenElastic(d, Elastic{}) }}
)

func eachKind(t *testing.T, f func(*testing.T, poolKind)) {
	for _, k := range []poolKind{fixedKind, elasticKind} {
		t.Run(k.name, func(t *testing.T) { f(t, k) })
	}
}

func (k poolKind) open(d block.Disk) (*Pool, error) {
	p, err := k.opener(d)
	if err == nil {
		p.AllowPartialExtents(func() bool { return true })
	}
	return p, err
}

func (k poolKind) mustOpen(t require.TestingT, d block.Disk) *Pool {
	p, err := k.open(d)
	require.NoError(t, err)
	return p
}

// empty returns a disk with old data and an empty pool.
func (k poolKind) empty(t require.TestingT, size int) []byte {
	data := fill(0xee, size)
	require.NoError(t, k.create(ram.NewBytes(data, false), wide))
	return data
}

func (c content) apply(t *testing.T, p *Pool, list ...step) {
	for i, s := range list {
		require.NoError(t, s(p, c), "step %d", i)
	}
}

func write(name string, b byte, at, n int) step { return put(name, b, at, n, block.Write) }

// settled waits for the merger, and checks the number of partial extents.
func settled(want int) step {
	return func(p *Pool, _ content) error {
		p.trimmed()
		if err := p.commits.commit(); err != nil { // the merger keeps its errors to itself
			return err
		}
		p.trimmed()
		if p.PartialExtents() != want {
			return orDiskError(p, fmt.Errorf("%d partial extents, not %d", p.PartialExtents(), want))
		}
		return nil
	}
}

func orDiskError(p *Pool, err error) error {
	if gone := block.Sync(p.below); gone != nil {
		return gone
	}
	return err
}

// Random requests, with snapshots that come and go.
func TestPartialModel(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		disktest.Model(t, func(t *rapid.T) disktest.Subject {
			below := faulty.New(k.empty(t, small), faulty.Options{Late: true, Plain: rapid.Bool().Draw(t, "plain"), Seed: rapid.Uint64().Draw(t, "seed")})
			p := k.mustOpen(t, below)
			s := disktest.Subject{Disk: withVolume(t, p, 3*wide+512)}
			snapshots := content{}
			s.Check = func() {
				for name, want := range snapshots {
					d := use(t, p, name)
					require.True(t, bytes.Equal(want, contentOf(t, d)), "%s has changed", name)
					require.NoError(t, d.Close())
				}
				switch name := fmt.Sprint("a@", rapid.IntRange(0, 3).Draw(t, "snapshot")); {
				case snapshots[name] != nil:
					delete(snapshots, name)
					require.NoError(t, p.Delete(name))
				default:
					snapshots[name] = contentOf(t, s.Disk)
					require.NoError(t, p.Snapshot(Pair{"a", name}))
				}
			}
			s.Reopen = func() block.Disk {
				require.NoError(t, s.Disk.Close())
				p.check(t)
				require.Empty(t, p.Check())
				require.NoError(t, p.Close())
				p = k.mustOpen(t, below)
				s.Disk = use(t, p, "a")
				return s.Disk
			}
			return s
		})
	})
}

// Writers meet the merger.
func TestPartialStress(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		below := faulty.New(k.empty(t, 4*small), faulty.Options{Late: true})
		p := k.mustOpen(t, below)
		d := withVolume(t, p, 200<<10)
		var done atomic.Bool
		admin := background(func() (err error) {
			for i := 0; err == nil && !done.Load(); i++ {
				time.Sleep(time.Millisecond)
				if err = p.Snapshot(Pair{"a", fmt.Sprint("a@", i)}); err == nil && i >= 2 {
					err = p.Delete(fmt.Sprint("a@", i-2))
				}
			}
			return err
		})
		disktest.Stress(t, d, 500)
		done.Store(true)
		require.NoError(t, <-admin)
		require.NoError(t, d.Close())
		p.check(t)
		want := read(t, p)
		require.NoError(t, p.Close())
		require.Equal(t, want, read(t, k.mustOpen(t, below)))
	})
}

func TestPartialPowerCut(t *testing.T) {
	const g = minGranule
	list := []step{
		fresh("a", 3*wide+512), write("a", 1, 0, 3*wide), snapshot("a"),
		write("a", 2, g+512, 512), write("a", 3, wide+2*g, g), write("a", 4, 3*g, g+512), settled(2), newJournal,
		snapshot("a"), write("a", 5, 2*g, 512), settled(3), remove("a@2"), settled(2), write("a", 6, g, 512), newJournal,
		// The journal frees the captured extents, and then names them again.
		lateSnapshot("a", "a@late", put("a", 0, 0, 2*wide, block.WriteZeroes), newJournal), remove("a@1"), settled(0),
		write("a", 7, 2*wide, wide), snapshot("a"), write("a", 8, 2*wide+g, 512), put("a", 0, 2*wide+512, 1024, block.WriteZeroes),
		write("a", 9, 2*wide+3*g, 512), resize("a", 2*wide+g+1024), resize("a", 3*wide), revert("a"), remove("a@1"), remove("a@late"),
		// The same extents again, whole.
		write("a", 10, 0, 3*wide), newJournal, settled(0),
	}
	eachKind(t, func(t *testing.T, k poolKind) { cutAtEachWrite(t, k.empty(t, small), k.open, list) })
}

// Until a merge is in the journal, a flush after a write in place must commit it.
func TestFlushCommitsAMerge(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		below := faulty.New(k.empty(t, small), faulty.Options{})
		p, c := k.mustOpen(t, below), content{}
		p.merger.stop()
		c.apply(t, p, fresh("a", wide), write("a", 1, 0, wide), snapshot("a"), write("a", 2, 512, 512), remove("a@1"))
		merged, err := p.merger.mergeNext()
		require.True(t, merged && err == nil, err)
		c.apply(t, p, write("a", 3, 2*minGranule, 512))
		require.Equal(t, c, read(t, k.mustOpen(t, ram.NewBytes(below.AfterCut(), false))))
	})
}

// The extents of a deleted snapshot are free at once, whether or not the merger has come to them.
func TestFullPoolMerges(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		p, c := k.mustOpen(t, ram.NewBytes(k.empty(t, small), false)), content{}
		p.merger.stop()
		c.apply(t, p, fresh("a", 4*wide), write("a", 1, 0, 4*wide), snapshot("a"))
		for i := range 4 {
			c.apply(t, p, write("a", 2, i*wide+512, 512))
		}
		c.apply(t, p, remove("a@1"), settled(4))
		all, free := p.Space()
		require.Equal(t, all-4*wide, free)
		c.apply(t, p, fresh("b", int(free)), write("b", 3, 0, int(free)), settled(0))
		require.Equal(t, c, read(t, p))
	})
}

func TestChainsAreShort(t *testing.T) {
	p, c := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, small), false)), content{}
	c.apply(t, p, fresh("a", wide))
	for i := range maxDepth + 3 {
		name := fmt.Sprint("a@", i)
		c.apply(t, p, write("a", byte(i+1), 512+i*512, 512), lateSnapshot("a", name))
	}
	require.Equal(t, 2, p.meta.state.partials.depth(p.meta.state.byName("a").slot(0)))
	require.NoError(t, p.Close())
	require.Equal(t, c, read(t, elasticKind.mustOpen(t, p.below.(*guardedDisk).Disk)))
}

// Earlier releases can open a pool until it has a partial extent, and a local one again when it has none.
func TestPartialFlag(t *testing.T) {
	data := fixedKind.empty(t, small)
	p, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	c, allowed := content{}, false
	p.AllowPartialExtents(func() bool { return allowed })
	format := func() uint32 {
		require.Equal(t, data[:unit], data[len(data)-unit:])
		return binary.LittleEndian.Uint32(data[12:])
	}
	c.apply(t, p, fresh("a", 3*wide), write("a", 1, 0, 2*wide), snapshot("a"), write("a", 2, 512, 512))
	allowed = true
	c.apply(t, p, write("a", 3, 2*wide+512, 512))
	require.EqualValues(t, versionSnapshots, format(), "a first write clears its extent")
	c.apply(t, p, write("a", 4, wide+512, 512))
	require.EqualValues(t, versionSnapshots|partialFlag, format())
	c.apply(t, p, remove("a@1"), settled(0))
	require.NoError(t, p.Close())
	require.EqualValues(t, versionSnapshots, format())
}

// Partial extents give way when an operation needs their room in the journal.
func TestPartialLimit(t *testing.T) {
	p, c := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, small), false)), content{}
	limit := p.meta.state.partials.limit
	size := (limit + 2) * wide
	c.apply(t, p, fresh("a", size), write("a", 1, 0, size), snapshot("a"))
	for at := 512; at < size; at += wide {
		c.apply(t, p, write("a", 2, at, 512))
	}
	require.Equal(t, limit, p.PartialExtents())
	require.True(t, p.admission.admits(0, p.spareBlocks(p.admission.demand(0))*runsPerBlock))
	c.apply(t, p, settled(0))
	require.Equal(t, c, read(t, p))
}

func TestDamagedPartials(t *testing.T) {
	for name, x := range map[string]struct {
		extent uint32
		partial
	}{
		"its own parent": {0, partial{1, 1}}, "a parent beyond the pool": {0, partial{1, 1 << 20}}, "a fifth granule": {0, partial{1 << 4, 0}},
		"an extent beyond the pool": {1 << 20, partial{1, 0}},
	} {
		data := fixedKind.empty(t, small)
		p := fixedKind.mustOpen(t, ram.NewBytes(data, false))
		content{}.apply(t, p, fresh("a", wide), write("a", 1, 0, wide))
		p.meta.record(nil, func(pending *pendingChanges) { pending.partial(x.extent, x.partial) })
		require.NoError(t, p.commits.commit())
		_, err := Open(ram.NewBytes(data, false))
		require.ErrorIs(t, err, ErrDamaged, name)
	}
}

// A node that takes a pool over has the partial extents, and appends to their journal.
func TestFollowerHasPartials(t *testing.T) {
	below := ram.NewBytes(elasticKind.empty(t, small), false)
	p, c := elasticKind.mustOpen(t, below), content{}
	c.apply(t, p, fresh("a", 2*wide), write("a", 1, 0, wide), snapshot("a"))
	f, err := Follow(below, Elastic{})
	require.NoError(t, err)
	c.apply(t, p, write("a", 2, 512, 512), write("a", 3, wide+512, 512), put("a", 0, wide, wide, block.WriteZeroes))
	require.NoError(t, p.Freeze())
	next, err := f.Activate()
	require.NoError(t, err)
	p.Abandon()
	c.apply(t, next, settled(1), write("a", 4, wide, wide), write("a", 5, 2*minGranule, 512))
	require.Empty(t, next.Check())
	require.Equal(t, c, read(t, elasticKind.mustOpen(t, below)))
}

func TestPartialGolden(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		name := "testdata/pool-partial-" + k.name + ".gz"
		if _, err := os.Stat(name); err != nil && *update {
			data := k.empty(t, small)
			content{}.apply(t, k.mustOpen(t, ram.NewBytes(data, false)),
				fresh("a", 2*wide), write("a", 1, 0, wide), snapshot("a"), write("a", 2, 512, 512), newJournal,
				snapshot("a"), write("a", 3, 2*minGranule, 512), write("a", 4, wide+512, 512))
			writeGolden(t, name, data)
		}
		p := k.mustOpen(t, ram.NewBytes(golden(t, name), false))
		second := slices.Concat(fill(1, 512), fill(2, 512), fill(1, wide-1024), fill(0, wide))
		now := bytes.Clone(second)
		copy(now[2*minGranule:], fill(3, 512))
		copy(now[wide+512:], fill(4, 512))
		require.Equal(t, content{"a@1": slices.Concat(fill(1, wide), fill(0, wide)), "a@2": second, "a": now}, read(t, p))
		require.GreaterOrEqual(t, p.PartialExtents(), 2)
	})
}

// The extent was shared when the write reserved a partial one, and is the volume's own when it allocates.
func TestSnapshotDeletedDuringAWriteLeavesNoPartialExtent(t *testing.T) {
	p, c := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, small), false)), content{}
	c.apply(t, p, fresh("a", 2*wide), write("a", 1, 0, wide), snapshot("a"))
	p.AllowPartialExtents(sync.OnceValue(func() bool { return remove("a@1")(p, c) == nil }))
	c.apply(t, p, write("a", 2, wide-512, 1024))
	require.NotContains(t, c, "a@1")
	require.Equal(t, c, read(t, p))
	require.Zero(t, p.meta.state.partials.reserved)
}

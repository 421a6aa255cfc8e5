package checksum

import (
	"flag"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory/budget"
	"ringo/storage/disktest"
)

var updateGolden = flag.Bool("update", false, "write the golden files")

const salt Salt = 0x0123456789abcdef

func random(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func TestPiecesOfAnyLengthsHaveTheChecksumsOfTheirBlocks(t *testing.T) {
	data := random(60 * Block)
	rapid.Check(t, func(t *rapid.T) {
		want, first := make([]Sum, rapid.IntRange(1, 60).Draw(t, "blocks")), rapid.Uint64Max(1<<34).Draw(t, "first")
		for i := range want {
			want[i] = salt.Of(first+uint64(i), data[i*Block:])
		}
		var pieces [][]byte
		for rest := data[:len(want)*Block]; len(rest) > 0; {
			n := min(len(rest), rapid.SampledFrom([]int{0, 1, 512, Block, Block, Block, 5 * Block}).Draw(t, "piece"))
			pieces, rest = append(pieces, rest[:n]), rest[n:]
		}
		require.True(t, salt.Matches(first, pieces, want, true))
		require.False(t, salt.Matches(first+1, pieces, want, true), "at another position")
		one := &want[rapid.IntRange(0, len(want)-1).Draw(t, "one")]
		*one ^= 1 << 20
		require.False(t, salt.Matches(first, pieces, want, false))
		*one = Unverified
		require.True(t, salt.Matches(first, pieces, want, true))
		*one = Unknown
		require.True(t, salt.Matches(first, pieces, want, false))
		require.False(t, salt.Matches(first, pieces, want, true))
	})
}

// store takes a segment through a store, and returns what the legs get.
func store(table *Table, number uint64, stored *Segment, meanwhile func()) *Segment {
	next := new(Segment)
	table.Load(number, next, []Copy{{Segment: stored}})
	table.Seal(number, next)
	meanwhile()
	table.Stored(number, next)
	return next
}

func TestGoldenSegment(t *testing.T) {
	table, data := NewTable(salt, nil), random(Block)
	for _, block := range []uint64{perSegment, perSegment + perSector, 2*perSegment - 1} {
		table.Record(block, []Sum{salt.Of(block, data)})
	}
	segment := store(table, 1, new(Segment), func() {})
	disktest.Golden(t, "segment-1", append(segment[:2*sectorSize:2*sectorSize], segment[SegmentSize-sectorSize:]...), *updateGolden)
}

func TestTableAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table, model, stored := NewTable(salt, nil), map[uint64]Sum{}, []*Segment{{}, {}}
		span := func() (uint64, []Sum) {
			first := rapid.SampledFrom([]uint64{0, perPage - 3, perSegment - 12, perSegment + 5*perPage}).Draw(t, "near")
			return first + rapid.Uint64Max(6).Draw(t, "first"), make([]Sum, rapid.IntRange(1, 6).Draw(t, "blocks"))
		}
		record := func() {
			first, sums := span()
			for i := range sums {
				sums[i] = Sum(rapid.Uint32Range(10, 14).Draw(t, "sum"))
				model[first+uint64(i)] = sums[i]
			}
			table.Record(first, sums)
		}
		t.Repeat(map[string]func(*rapid.T){
			"record": func(*rapid.T) { record() },
			"store": func(*rapid.T) {
				for _, n := range table.NextDirty(1) {
					stored[n] = store(table, n, stored[n], record)
				}
			},
			"look up": func(t *rapid.T) {
				first, sums := span()
				miss, ok := table.Lookup(first, sums)
				n := first / perSegment
				if !ok && miss.Single {
					ok = table.LookupWith(first, sums, miss, new(*stored[n].page(int(miss.Offset % SegmentSize / PageSize))))
				}
				if !ok {
					merged := new(Segment)
					table.Load(n, merged, []Copy{{Segment: stored[n]}})
					table.LookupIn(first, sums, merged)
				}
				for i, sum := range sums {
					require.Equal(t, model[first+uint64(i)], sum)
				}
			},
		})
	})
}

func TestAnOutdatedCopyProvesNothing(t *testing.T) {
	table, sums := NewTable(salt, nil), []Sum{10}
	table.Record(0, sums)
	old := store(table, 0, new(Segment), func() {})
	table.Record(0, []Sum{11})
	next, merged := store(table, 0, old, func() {}), new(Segment)
	miss, _ := table.Lookup(0, sums)
	require.False(t, table.LookupWith(0, sums, miss, new(*old.page(0))))
	require.False(t, table.Current(0, old))
	table.Load(0, merged, []Copy{{Segment: old}})
	require.Equal(t, Unknown, merged.page(0).get(0))

	table = NewTable(salt, nil) // the next owner's table
	table.Load(0, merged, []Copy{{Segment: old}, {Segment: next}})
	require.EqualValues(t, 11, merged.page(0).get(0))
	require.True(t, table.IsDirty(0))
}

// A leg may have missed a store that has changed other sectors, or none.
func TestAnOlderCopyServesForTheSectorsThatHaveNotChanged(t *testing.T) {
	table := NewTable(salt, nil)
	table.Record(0, []Sum{10})
	old, merged := store(table, 0, new(Segment), func() {}), new(Segment)

	table = NewTable(salt, nil) // the next owner's table
	table.Load(0, merged, []Copy{{Segment: old}})
	table.Record(perSector, []Sum{11})
	store(table, 0, old, func() {})
	table.Load(0, merged, []Copy{{Segment: old}})
	require.EqualValues(t, 10, merged.page(0).get(0))
	require.True(t, table.IsDirty(0))

	table.Load(0, merged, []Copy{{Segment: new(Segment)}})
	_, blank := table.Known(0)
	require.False(t, blank, "a segment that was valid is read again")
}

// liveHeap returns the bytes that are in use. It collects twice, since the pool of free pages outlives one collection.
func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// Random reads and writes fill the cache and the updates of a volume of 128 GiB.
func TestMemory(t *testing.T) {
	const size, most = 128 << 30, 64 << 20 / 8
	content, account, random := new(Segment), budget.Fixed(1<<40), rand.New(rand.NewPCG(1, 2))
	before := liveHeap()
	table, sums := NewTable(salt, account), []Sum{10}
	table.Grow(size)
	for range 4000 {
		table.LookupIn(random.Uint64N(size/Block), sums, content)
	}
	for !table.Full() {
		table.Record(random.Uint64N(size/Block), sums)
	}
	used := liveHeap() - before
	require.LessOrEqual(t, used, uint64(most))
	require.InEpsilon(t, account.Used(), used, 0.05)
	table.Close()
	require.Zero(t, account.Used())
}

func TestCacheGrowsIntoIdleMemoryUntilThatIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pages, idle = 1000, 64 << 20
		content, account := new(Segment), budget.Fixed(idle)
		table, sums := NewTable(salt, account), []Sum{0}
		table.UseIdleMemory()
		table.Grow(pages * perPage * Block)
		cachedAfterReads := func(read bool) (n int) {
			for page := uint64(0); read && page < pages; page++ {
				table.LookupIn(page*perPage, sums, content)
			}
			for page := range uint64(pages) {
				if _, ok := table.Lookup(page*perPage, sums); ok {
					n++
				}
			}
			return n
		}
		require.Equal(t, pages, cachedAfterReads(true))

		require.True(t, account.Take(idle-account.Used()))
		synctest.Wait()
		require.Equal(t, table.cache.limit, cachedAfterReads(false))
		require.Equal(t, table.cache.limit, cachedAfterReads(true))

		account.Give(idle / 2)
		cachedAfterReads(true)
		require.Equal(t, pages, cachedAfterReads(true))
	})
}

package pool

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// A write over a bad sector that a snapshot shares always succeeds. So does one beside it, if the extent can become
// a partial one.
func TestWritesAtBadSectors(t *testing.T) {
	const bad = wide + minGranule + 512
	type span struct{ at, n int }
	over := []span{{bad, 512}, {wide, wide - 512}, {wide + 512, wide - 512}, {wide - 512, wide}, {bad, wide}, {512, 2*wide - 1024}, {wide, wide}}
	beside := []span{{wide, minGranule}, {wide - 512, 1024}, {wide + 2*minGranule, wide}, {2*wide - 512, 512}}
	eachKind(t, func(t *testing.T, k poolKind) {
		for _, partials := range []bool{false, true} {
			spans := over
			if partials {
				spans = append(spans, beside...)
			}
			for _, s := range spans {
				for op, b := range map[block.Op]byte{block.Write: 9, block.WriteZeroes: 0} {
					t.Run(fmt.Sprint(partials, s, op), func(t *testing.T) {
						fails := badBlocks()
						disk := faulty.New(k.empty(t, small), faulty.Options{Fail: func(r *block.Request) error {
							if r.Op == block.Read && fails(r) {
								return block.ErrMedium
							}
							return nil
						}})
						p, c := k.mustOpen(t, disk), content{}
						p.AllowPartialExtents(func() bool { return partials })
						c.apply(t, p, fresh("a", 3*wide), write("a", 1, 0, 3*wide), write("a", 2, bad, 512), snapshot("a"))
						fails = badBlocks(uint64(bytes.Index(disk.Content(), fill(2, 512))))
						c.apply(t, p, put("a", b, s.at, s.n, op))
						require.Empty(t, p.Check())
						require.Equal(t, c, read(t, k.mustOpen(t, ram.NewBytes(disk.Content(), false))))
					})
				}
			}
		}
	})
}

// A copy that leaves out all that is unused has the same content.
func TestUnusedBlocksAreNotNeeded(t *testing.T) {
	data := elasticKind.empty(t, small)
	p, c := elasticKind.mustOpen(t, ram.NewBytes(data, false)), content{}
	for _, s := range []step{fresh("a", 3*wide), write("a", 1, 0, wide), snapshot("a"), write("a", 2, 512, 512), newJournal, write("a", 3, 3*wide-512, 512)} {
		c.apply(t, p, s)
		copied, used := bytes.Clone(data), 0
		for at := uint64(0); at < uint64(len(data)); at += unit {
			if p.Unused(at, unit) {
				copy(copied[at:], fill(0xdd, unit))
			} else {
				used++
			}
		}
		require.Equal(t, c, read(t, elasticKind.mustOpen(t, ram.NewBytes(copied, false))))
		require.LessOrEqual(t, used, len(superblocks)+2*int(p.grower.journalEnd)+wide/unit+2)
	}
	partial := uint64(bytes.Index(data, fill(2, 512))) - 512
	require.True(t, p.Unused(partial+minGranule, wide-minGranule))
	require.False(t, p.Unused(partial+minGranule-512, 1024))
	held := p.merger.filling.Acquire(uint64(p.extentsIn(partial)), uint64(p.extentsIn(partial)), nil)
	require.False(t, p.Unused(partial+minGranule, minGranule), "its write may have ended, and not be in the table yet")
	p.merger.filling.Release(held)
}

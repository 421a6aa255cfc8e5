package pool

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// A scrub or a resync reports a held block without a valid checksum as lost data, at whatever moment it looks.
func TestOnlyWrittenBlocksAreHeld(t *testing.T) {
	var mu sync.Mutex
	var p *Pool
	written, wrong := map[uint64]bool{}, map[uint64]bool{}
	data := elasticKind.empty(t, small)
	below := &faulty.Injector{Disk: ram.NewBytes(data, false), Before: func(r *block.Request) error {
		mu.Lock()
		defer mu.Unlock()
		for at := uint64(0); p != nil && at < uint64(len(data)); at += unit {
			if at >= p.at(p.extentsIn(at)) && p.Holds(at) && !written[at] {
				wrong[at] = true
			}
		}
		for at := r.Offset &^ (unit - 1); at < r.Offset+r.Length && r.Op != block.Read; at += unit {
			written[at] = r.Op != block.Discard
		}
		return nil
	}}
	opened := elasticKind.mustOpen(t, below)
	mu.Lock()
	p = opened
	mu.Unlock()

	content{}.apply(t, p, fresh("a", 4*wide), write("a", 1, 0, 2*wide), snapshot("a"),
		write("a", 2, minGranule, 512), write("a", 3, wide, minGranule), settled(2), remove("a@1"), settled(0),
		write("a", 4, 2*wide, 2*wide))
	for e := range uint32(4) {
		require.True(t, p.Holds(p.at(e)), "extent %d is in use again", e)
	}
	require.NoError(t, p.Close())
	require.Empty(t, wrong)
}

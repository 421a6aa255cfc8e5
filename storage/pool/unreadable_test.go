package pool

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// journaled is the image of a pool whose volume got its extents by one change each. The
// journal is longer than what Open reads ahead.
func journaled(t *testing.T) (data []byte, j journal, extents uint64) {
	const count = ioBatch + 2
	data = make([]byte, 32<<20)
	p := create(t, ram.NewBytes(data, false))
	require.NoError(t, p.Create("a", count*minExtent))
	d := use(t, p, "a")
	for i := range uint64(count) {
		require.NoError(t, block.WriteAt(d, fill(1, 512), i*minExtent))
		require.NoError(t, block.Sync(d))
	}
	require.NoError(t, d.Close())
	require.Greater(t, p.commits.journal.next, uint32(ioBatch))
	require.Less(t, p.commits.journal.next, p.area)
	return data, p.commits.journal, count
}

// openFailing requires that Open finds all extents, or reports the read error and writes
// nothing. It tells which.
func openFailing(t *testing.T, data []byte, extents uint64, fails func(*block.Request) bool) (opened bool) {
	t.Helper()
	writes := 0
	d := &faulty.Injector{Disk: ram.NewBytes(data, true), Before: func(r *block.Request) error {
		if r.Op != block.Read {
			writes++
			return faulty.ErrSkip
		}
		return map[bool]error{true: block.ErrMedium}[fails(r)]
	}}
	p, err := Open(d)
	if err != nil {
		require.ErrorIs(t, err, block.ErrMedium)
		require.NotErrorIs(t, err, ErrDamaged)
		require.NotErrorIs(t, err, ErrNoPool)
		require.Zero(t, writes)
		return false
	}
	require.Len(t, p.Volumes(), 1)
	require.Equal(t, extents, p.Volumes()[0].Used/minExtent)
	return true
}

// badBlocks fails the reads that touch one of these bytes.
func badBlocks(list ...uint64) func(*block.Request) bool {
	return func(r *block.Request) bool {
		for _, at := range list {
			if r.Offset <= at && at < r.Offset+r.Length {
				return true
			}
		}
		return false
	}
}

// TestPassingReadErrors has each series of reads fail while the pool is opened.
func TestPassingReadErrors(t *testing.T) {
	data, _, extents := journaled(t)
	reads := 0
	require.True(t, openFailing(t, data, extents, func(*block.Request) bool {
		reads++
		return false
	}))
	for first := range reads {
		for _, count := range []int{1, 2, 3, 4, 5, 8, 1 << 30} {
			n := -1
			openFailing(t, data, extents, func(*block.Request) bool {
				n++
				return n >= first && n < first+count
			})
		}
	}
}

func TestUnreadableBlocks(t *testing.T) {
	data, j, extents := journaled(t)
	at := func(side int, n uint32) uint64 { return j.areaOffset(j.area, side) + uint64(n)*unit }
	for _, n := range []uint32{0, 1, j.next - 1, j.next} {
		require.False(t, openFailing(t, data, extents, badBlocks(at(0, n), at(1, n))), "block %d", n)
		for side := range 2 {
			require.True(t, openFailing(t, data, extents, badBlocks(at(side, n))), "the other copy of block %d serves", n)
			if n < j.next {
				data[at(1-side, n)+100] ^= 1
				require.False(t, openFailing(t, data, extents, badBlocks(at(side, n))), "the other copy of block %d is damaged", n)
				data[at(1-side, n)+100] ^= 1
			}
		}
	}

	// A copy that was overwritten does not tell where the journal ends.
	wiped := bytes.Clone(data)
	clear(wiped[unit:j.first])
	require.False(t, openFailing(t, wiped, extents, badBlocks(at(1, j.next-1))))
	require.False(t, openFailing(t, wiped, extents, badBlocks(at(1, 0))))
	clear(wiped[:unit])
	require.False(t, openFailing(t, wiped, extents, badBlocks(j.size-unit)))
}

// TestStateIsReadTwice: a state that is longer than the read-ahead is first checked and then
// replayed, and the second read may fail too.
func TestStateIsReadTwice(t *testing.T) {
	l, err := plan(80<<20, minExtent, [16]byte{1})
	require.NoError(t, err)
	s := emptyState(&l)
	const extents = (ioBatch + 2) * mapsPerBlock
	require.NoError(t, s.define(nil, 1, 2*extents*minExtent, 0, "a"))
	for e := range uint32(extents) {
		require.NoError(t, s.claim(s.volumes[1], 2*e, e, 1, false))
	}
	data := make([]byte, l.size)
	copy(data, l.format())
	j := journal{layout: l, below: ram.NewBytes(data, false)}
	require.NoError(t, j.restart(s.dump()))
	reads := 0
	require.True(t, openFailing(t, data, extents, func(*block.Request) bool {
		reads++
		return false
	}))
	for first := range reads {
		n := -1
		openFailing(t, data, extents, func(*block.Request) bool {
			n++
			return n >= first && n < first+4
		})
	}
}

func TestUnreadableLayout(t *testing.T) {
	data, j, extents := journaled(t)
	require.True(t, openFailing(t, data, extents, badBlocks(0)))
	require.True(t, openFailing(t, data, extents, badBlocks(j.size-unit)))
	require.False(t, openFailing(t, data, extents, badBlocks(0, j.size-unit)))
	clear(data[j.size-unit:])
	require.False(t, openFailing(t, data, extents, badBlocks(0)), "it may be a pool")
}

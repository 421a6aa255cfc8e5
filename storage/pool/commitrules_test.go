package pool

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// nthChange fails one write or flush, once it is armed.
type nthChange struct{ left int }

func (n *nthChange) fail(r *block.Request) error {
	if r.Op != block.Read {
		n.left--
		if n.left == 0 {
			return block.ErrMedium
		}
	}
	return nil
}

// No failed write or flush of a commit goes unreported, and the next commit makes up for it.
func TestEachFailureOfACommitIsReportedAndMadeUpFor(t *testing.T) {
	for _, restart := range []bool{false, true} {
		for _, empty := range []bool{false, true} {
			for n := 1; n <= 4; n++ { // a flush, both copies, a flush
				var fault nthChange
				below := faulty.New(make([]byte, small), faulty.Options{Fail: fault.fail, Plain: true})
				p := create(t, below)
				require.NoError(t, p.Create("a", minExtent))
				change := func() error { return p.Create("b", minExtent) }
				if empty {
					change = func() error { return p.Delete("a") }
				}
				p.commits.rewriteJournal, fault.left = restart, n
				require.ErrorIs(t, change(), block.ErrMedium, "request %d", n)
				require.True(t, p.meta.changed.Load())
				want := len(p.Volumes()) // the change may have been taken back
				require.NoError(t, p.commits.commit())
				require.False(t, p.meta.changed.Load())
				again, err := Open(ram.NewBytes(below.AfterCut(), false))
				require.NoError(t, err)
				require.Len(t, again.Volumes(), want, "request %d", n)
			}
		}
	}
}

// A frozen pool acknowledges a flush only if nothing is left to commit.
func TestWhatArrivesDuringACommitIsLeftToTheNext(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	p.commits.endCommit(&pendingFree{extents: []uint32{1}})
	require.True(t, p.meta.changed.Load())
	p.meta.pendingFree, p.meta.pending.count = pendingFree{}, 1
	p.commits.endCommit(&pendingFree{})
	require.True(t, p.meta.changed.Load())
}

func TestReleasedPoolCommitsNothing(t *testing.T) {
	below := faulty.New(make([]byte, small), faulty.Options{})
	p := create(t, below)
	require.NoError(t, p.Release())
	before := below.Changes()
	require.ErrorIs(t, p.commits.commit(), errReleased)
	require.Equal(t, before, below.Changes())
}

// Writes in place have no FUA, so a snapshot must not be recorded before a flush has succeeded.
func TestElasticPoolFlushesBeforeItRecordsASnapshot(t *testing.T) {
	var fault nthChange
	below := newSlabs(faulty.New(make([]byte, small), faulty.Options{Fail: fault.fail}), 3*slab)
	require.NoError(t, CreateElastic(below, minExtent))
	p := below.open(t, Elastic{})
	withVolume(t, p, minExtent)
	below.changes()
	require.NoError(t, p.Snapshot(Pair{"a", "a@1"}))
	require.Equal(t, block.Flush, below.changes()[0].Op)

	p.meta.record(nil, func(*pendingChanges) { p.meta.recordVolume(p.meta.state.sorted()[0]) })
	fault.left = 1
	require.ErrorIs(t, p.commits.commit(), block.ErrMedium)
	below.changes()
	require.NoError(t, p.commits.commit())
	changes := below.changes()
	require.Equal(t, block.Flush, changes[0].Op, "the flush is repeated")
	for _, r := range changes[1:] {
		require.True(t, r.FUA, "%+v", r)
	}
}

// bareJournal is an area in memory, whose changes have no records.
type bareJournal struct {
	journal
	data []byte
}

func newBareJournal(t *testing.T, changes ...int) *bareJournal {
	l, err := plan(2*small, minExtent, [16]byte{1})
	require.NoError(t, err)
	l.area = ioBatch + 2 // no extent is used
	j := &bareJournal{layout: l, generation: 5, data: make([]byte, l.size)}
	j.below = ram.NewBytes(j.data, false)
	for _, blocks := range changes {
		require.NoError(t, j.append(&records{blocks: make([][]byte, blocks)}))
	}
	return j
}

func (j *bareJournal) block(side int, n uint32) []byte {
	return j.data[j.areaOffset(0, side)+uint64(n)*unit:][:unit]
}

// forge changes a field of both copies of a block, and gives them a good checksum.
func (j *bareJournal) forge(n uint32, field int, value uint32) {
	for side := range 2 {
		b := j.block(side, n)
		binary.LittleEndian.PutUint32(b[field:], value)
		binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	}
}

// end replays the journal with some blocks unreadable, each given as its side and number.
func (j *bareJournal) end(bad ...[2]int) (uint32, error) {
	reader := j.journal
	reader.below = faulty.New(j.data, faulty.Options{Fail: func(r *block.Request) error {
		for _, b := range bad {
			if at := j.areaOffset(0, b[0]) + uint64(b[1])*unit; r.Offset <= at && at < r.Offset+r.Length {
				return block.ErrMedium
			}
		}
		return nil
	}})
	_, err := reader.recover(unlimited())
	return reader.next, err
}

// Such blocks come from a write that was misdirected, or from an earlier pool or change in the same place.
func TestChangeWithAForeignBlockIsNotReplayed(t *testing.T) {
	const magic, used, number, first, count, id = 0, 12, 24, 28, 32, 36
	for _, c := range []struct {
		block uint32
		field int
		value uint32
	}{
		{3, magic, 0}, {3, used, unit}, {3, number, 2}, {3, id, 2}, {3, first, 1}, {3, first, 4}, {3, count, 1}, {3, count, 3},
		{2, first, 1}, {2, count, 1 << 30},
	} {
		j := newBareJournal(t, 1, 1, 2)
		end, err := j.end()
		require.NoError(t, err)
		require.EqualValues(t, 4, end)
		j.forge(c.block, c.field, c.value)
		end, err = j.end()
		require.NoError(t, err, "%+v", c)
		require.EqualValues(t, 2, end, "%+v", c)
	}
}

func TestBlockThatMakesNoSenseIsDamage(t *testing.T) {
	j := newBareJournal(t, 1, 1, 2)
	j.forge(3, 28, 3) // it begins another change
	_, err := j.end()
	require.ErrorIs(t, err, ErrDamaged)

	j = newBareJournal(t, 1)
	require.NoError(t, j.append(&records{blocks: [][]byte{{0xff, 0xff, 0xff}}}))
	_, err = j.end()
	require.ErrorIs(t, err, ErrDamaged)
}

// The invalidation of the older area may have been lost.
func TestOlderAreaDoesNotStandInForAnUnreadableOne(t *testing.T) {
	j := newBareJournal(t, 1)
	j.area, j.next, j.generation = 1, 0, j.generation-1
	require.NoError(t, j.append(&records{blocks: make([][]byte, 1)}))
	_, err := j.end([2]int{0, 0}, [2]int{1, 0})
	require.ErrorIs(t, err, block.ErrMedium)
}

// The block may be a committed change, which the next write of the journal would destroy.
func TestUnreadableBlockIsNotTheEndOfTheJournal(t *testing.T) {
	for name, spoil := range map[string]func(j *bareJournal){
		"the other copy has lost its ID":         func(j *bareJournal) { clear(j.block(1, 2)[36:52]) },
		"the other copy has lost its generation": func(j *bareJournal) { clear(j.block(1, 2)[16:24]) },
		"the other copy is of an earlier generation": func(j *bareJournal) {
			old := newBareJournal(t)
			old.generation--
			require.NoError(t, old.append(&records{blocks: make([][]byte, 1)}))
			copy(j.block(1, 0), old.block(1, 0))
			clear(j.block(1, 2))
		},
	} {
		j := newBareJournal(t, 1, 1, 1)
		spoil(j)
		_, err := j.end([2]int{0, 2})
		require.ErrorIs(t, err, block.ErrMedium, name)
	}
	for _, n := range []int{0, 2, 5} {
		_, err := newBareJournal(t, 1, 1, 1).end([2]int{0, n}, [2]int{1, n})
		require.ErrorIs(t, err, block.ErrMedium, "block %d", n)
	}
}

func TestEachFailedWriteOfALongChangeIsReported(t *testing.T) {
	long := &records{blocks: make([][]byte, ioBatch+1)}
	for n := 1; n <= 5; n++ {
		j, fault := newBareJournal(t), nthChange{n}
		j.below = faulty.New(j.data, faulty.Options{Fail: fault.fail})
		require.ErrorIs(t, j.append(long), block.ErrMedium, "request %d", n)
		require.Zero(t, j.next)
	}
}

// miscounted is a change that has more or fewer blocks than it has announced.
type miscounted struct {
	records
	announced int
}

func (c *miscounted) length() int { return c.announced }

func TestJournalStaysWithinItsArea(t *testing.T) {
	j := newBareJournal(t, 1)
	before := bytes.Clone(j.data)
	require.ErrorIs(t, j.restart(&records{blocks: make([][]byte, j.layout.area+1)}), block.ErrNoSpace)
	require.True(t, bytes.Equal(before, j.data))
	for _, announced := range []int{1, 3} {
		require.ErrorContains(t, j.append(&miscounted{records{blocks: make([][]byte, 2)}, announced}), fmt.Sprint("a change of ", announced))
		require.Equal(t, make([]byte, unit), j.block(0, 2))
	}
}

// Setting the flag flushes too, but that does not bring back what a failed flush has lost.
func TestFailedFlushBeforeTheFirstPartialExtentIsReported(t *testing.T) {
	var fault nthChange
	p := fixedKind.mustOpen(t, faulty.New(fixedKind.empty(t, small), faulty.Options{Fail: fault.fail, Plain: true}))
	content{}.apply(t, p, fresh("a", wide))
	d, err := p.Volume("a")
	require.NoError(t, err)
	defer d.Close()
	require.NoError(t, block.WriteAt(d, fill(1, 512), 512))
	require.Equal(t, 1, p.PartialExtents())
	require.False(t, p.partial)
	fault.left = 1
	require.ErrorIs(t, p.commits.commit(), block.ErrMedium)
}

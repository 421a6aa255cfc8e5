package mirror

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// verifying returns a mirror of zeroes whose checksums are complete and stored.
func verifying(t require.TestingT, legs ...*copyOf) *Mirror {
	for _, l := range legs {
		l.Sums = ram.NewBytes(make([]byte, checksum.SegmentSize), false)
	}
	m := tracking(t, legs...)
	m.c.Repair = func(*Leg, error) bool { return true }
	m.UseChecksums(1, true)
	require.NoError(t, errors.Join(block.WriteAt(m, make([]byte, size), 0), m.StoreChecksums()))
	return m
}

func TestMirrorWithChecksumsIsADisk(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		legs := []*copyOf{newCopy(), newCopy()}[:rapid.IntRange(1, 2).Draw(t, "legs")]
		m := verifying(t, legs...)
		return disktest.Subject{Disk: &noDiscards{whole{m, legs}}, Content: make([]byte, size), Check: func() {
			require.NoError(t, m.StoreChecksums())
			if len(legs) > 1 {
				legs[0].data[rapid.IntRange(0, size-1).Draw(t, "flipped")] ^= 1
				require.NoError(t, block.ReadAt(m, make([]byte, size), 0))
			}
			require.True(t, bytes.Equal(legs[0].data, legs[len(legs)-1].data))
		}}
	})
}

// noDiscards ignores them. A private pool never reads what it has discarded.
type noDiscards struct{ whole }

func (d *noDiscards) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if info := d.Info(); r.Op == block.Discard && info.Check(r) == nil {
			r.Finish(nil, false)
		} else {
			d.whole.Submit(queue, []*block.Request{r})
		}
	}
}

func TestVerifiedRequestsAllocateNothing(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	m := verifying(t, newCopy(), newCopy())
	data, done := make([]byte, 4*checksum.Block), make(completions, 1)
	batch := []*block.Request{
		{Op: block.Write, Length: uint64(len(data)), Pieces: [][]byte{data}, Done: done},
		{Op: block.Read, Offset: checksum.Block, Length: uint64(len(data)), Pieces: [][]byte{data}, Done: done},
	}
	require.Zero(t, testing.AllocsPerRun(200, func() {
		for i := range batch {
			m.Submit(0, batch[i:i+1])
			if <-done != nil {
				t.Fail()
			}
		}
	}))
}

// Windows reads several blocks that it does not need into one page.
func TestAReadIntoOnePageTwiceIsNoDamage(t *testing.T) {
	m := verifying(t, newCopy())
	m.c.Repair = func(*Leg, error) bool {
		t.Error("damage is reported")
		return false
	}
	require.NoError(t, block.WriteAt(m, bytes.Repeat([]byte{1}, checksum.Block), 0))
	page := make([]byte, checksum.Block)
	require.NoError(t, block.Do(m, &block.Request{Op: block.Read, Length: 2 * checksum.Block, Pieces: [][]byte{page, page}}))
}

func TestARegionStaysMarkedUntilItsChecksumsAreStored(t *testing.T) {
	a := newCopy()
	m := verifying(t, a)
	put(t, m, 3)
	sums := &faulty.Injector{Disk: a.Sums}
	a.Sums = sums
	sums.Fail(block.ErrNoSpace)
	for range 3 {
		require.ErrorIs(t, m.Sweep(), block.ErrNoSpace)
	}
	require.Equal(t, []uint64{3}, marked(t, a))
	sums.Fail(nil)
	require.NoError(t, errors.Join(m.Sweep(), m.Sweep()))
	require.Empty(t, marked(t, a))
}

// The leg has taken a part of the write.
func TestAFailedWriteLeavesItsBlocksReadable(t *testing.T) {
	a := newCopy()
	m := verifying(t, a)
	sound := a.Data
	a.Data = &faulty.Injector{Disk: sound, Before: func(*block.Request) error {
		a.data[0] = 1
		return block.ErrMedium
	}}
	require.ErrorIs(t, block.WriteAt(m, bytes.Repeat([]byte{1}, checksum.Block), 0), block.ErrMedium)
	a.Data = sound
	require.NoError(t, block.ReadAt(m, make([]byte, checksum.Block), 0))
}

// The stored checksum matches the stale leg's block, and the write after it was answered.
func TestAfterACrashNoStaleLegProvesItself(t *testing.T) {
	a, b := newCopy(), newCopy()
	m := verifying(t, a, b)
	m.Detach(&b.Leg)
	require.NoError(t, block.WriteAt(m, bytes.Repeat([]byte{1}, checksum.Block), 0))
	m = open(a)
	m.UseChecksums(1, true)
	require.NoError(t, m.Load(size, true))
	m.Attach(&b.Leg, false)
	require.NoError(t, m.Resync(&b.Leg, size, false, func(_, _ uint64) error { return nil }))
	require.Equal(t, []byte{1, 1}, []byte{a.data[0], b.data[0]})
}

func TestARecalledReadTriesTheOtherLegsAndThenAllAgain(t *testing.T) {
	a, b := newCopy(), newCopy()
	m, recalls := verifying(t, a, b), 2
	a.Data = &faulty.Injector{Disk: a.Data, Before: func(*block.Request) error { return block.ErrAborted }}
	b.Data = &faulty.Injector{Disk: b.Data, Before: func(*block.Request) error {
		recalls--
		return map[bool]error{true: block.ErrAborted}[recalls >= 0]
	}}
	require.NoError(t, block.ReadAt(m, make([]byte, 512), 0))
}

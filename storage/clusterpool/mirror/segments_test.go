package mirror

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// summed is a leg whose checksums the test can change, fail and count the requests of.
type summed struct {
	*copyOf
	sums     []byte
	disk     *faulty.Injector
	failures map[block.Op]error
}

// sumsBed is a mirror of two legs with complete checksums. Leg a is the nearer one.
type sumsBed struct {
	*Mirror
	t       *testing.T
	a, b    *summed
	damaged []*Leg
}

func newSumsBed(t *testing.T) *sumsBed {
	x := &sumsBed{t: t, a: &summed{}, b: &summed{}}
	for _, l := range []*summed{x.a, x.b} {
		l.copyOf, l.sums, l.failures = newCopy(), make([]byte, checksum.SegmentSize), map[block.Op]error{}
		l.disk = &faulty.Injector{Disk: ram.NewBytes(l.sums, false), Before: func(r *block.Request) error { return l.failures[r.Op] }}
		l.Sums = l.disk
	}
	x.reopen(x.a, x.b)
	require.NoError(t, errors.Join(x.Prepare(size), block.WriteAt(x, make([]byte, size), 0), x.StoreChecksums()))
	return x
}

func (x *sumsBed) reopen(legs ...*summed) {
	x.Mirror = open()
	for _, l := range legs {
		x.Attach(&l.Leg, true)
	}
	x.c.Drop = func(_ *Leg, cause error) error { return cause }
	x.c.Repair = func(l *Leg, _ error) bool {
		x.damaged = append(x.damaged, l)
		return true
	}
	x.UseChecksums(1, true)
	require.NoError(x.t, x.Load(size, false))
}

func (x *sumsBed) write(number uint64, b byte) {
	require.NoError(x.t, block.WriteAt(x, filledBlock(b), number*checksum.Block))
}

func (x *sumsBed) store(number uint64, b byte) {
	x.write(number, b)
	require.NoError(x.t, x.StoreChecksums())
}

// expect reads the first blocks.
func (x *sumsBed) expect(want ...byte) {
	x.t.Helper()
	for number, b := range want {
		got := make([]byte, checksum.Block)
		require.NoError(x.t, block.ReadAt(x, got, uint64(number)*checksum.Block))
		require.Equal(x.t, b, got[0], "block %d", number)
	}
}

// requests counts those for the checksums of each leg during f.
func (x *sumsBed) requests(op block.Op, f func()) [2]uint64 {
	a, b := x.a.disk.Count(op).Requests, x.b.disk.Count(op).Requests
	f()
	return [2]uint64{x.a.disk.Count(op).Requests - a, x.b.disk.Count(op).Requests - b}
}

func TestAFailedStoreLosesNoChecksum(t *testing.T) {
	for _, op := range []block.Op{block.Read, block.Write} {
		x := newSumsBed(t)
		x.store(0, 1)
		x.write(1, 2)
		x.a.failures[op], x.b.failures[op] = block.ErrGone, block.ErrGone
		require.ErrorIs(t, x.StoreChecksums(), block.ErrGone)
		x.a.failures[op], x.b.failures[op] = nil, nil
		require.NoError(t, x.StoreChecksums())
		x.reopen(x.a)
		x.expect(1, 2, 0)
	}
}

func TestNothingIsReadWithoutItsChecksum(t *testing.T) {
	x := newSumsBed(t)
	x.checksums.Load().complete.Store(false)
	x.a.failures[block.Read], x.b.failures[block.Read] = block.ErrGone, block.ErrGone
	require.ErrorIs(t, block.ReadAt(x, make([]byte, checksum.Block), 0), block.ErrGone)
	_, err := x.Scrub(0, size, nil)
	require.ErrorIs(t, err, block.ErrGone)
	x.b.failures[block.Read] = nil
	x.expect(0)
	require.Empty(t, x.damaged, "a leg that is gone is not damaged")
}

// Such a leg looks sound by itself.
func TestALegThatLostAWriteAndItsChecksumIsNotRead(t *testing.T) {
	for _, next := range []string{"read", "store", "reopen"} {
		x := newSumsBed(t)
		old := bytes.Clone(x.a.sums)
		x.store(0, 1)
		copy(x.a.sums, old)
		clear(x.a.data)
		switch next {
		case "store":
			x.store(1, 2)
		case "reopen":
			x.reopen(x.a, x.b)
		}
		x.expect(1)
	}
}

func TestASlowLegIsAskedWhenTheOthersChecksumsFail(t *testing.T) {
	for _, fault := range []string{"outdated", "zeroed", "unreadable"} {
		x := newSumsBed(t)
		old := bytes.Clone(x.a.sums)
		x.store(0, 1)
		switch fault {
		case "outdated":
			copy(x.a.sums, old)
		case "zeroed":
			clear(x.a.sums)
			clear(x.a.data)
		default:
			x.a.failures[block.Read] = block.ErrMedium
			clear(x.a.data)
		}
		x.b.Slow = func() bool { return true }
		x.reopen(x.a, x.b)
		x.expect(1)
		require.NoError(t, x.StoreChecksums())
		require.True(t, bytes.Equal(x.a.sums, x.b.sums), fault)
	}
}

func TestChecksumsAreReadFromAsFewLegsAsIsSafe(t *testing.T) {
	x := newSumsBed(t)
	scrub := func() {
		_, err := x.ScrubChecksums(0)
		require.NoError(t, err)
	}
	x.reopen(x.a, x.b)
	require.Equal(t, [2]uint64{1, 1}, x.requests(block.Read, func() { x.expect(0) }))
	require.Equal(t, [2]uint64{1, 0}, x.requests(block.Read, func() { x.store(0, 1) }))
	x.b.Slow = func() bool { return true }
	x.reopen(x.a, x.b)
	require.Equal(t, [2]uint64{1, 0}, x.requests(block.Read, func() { x.expect(1) }))
	require.Equal(t, [2]uint64{1, 1}, x.requests(block.Read, scrub))
	require.Empty(t, x.damaged)

	x.b.failures[block.Read] = block.ErrMedium
	scrub()
	require.Equal(t, []*Leg{&x.b.Leg}, x.damaged)
}

// A scrub records checksums without a write, and a leg that is out must get them too.
func TestAStoreMarksARegionOfItsChanges(t *testing.T) {
	x := newSumsBed(t)
	require.NoError(t, errors.Join(x.Sweep(), x.Sweep(), x.Sweep()))
	c := x.checksums.Load()
	require.Equal(t, [2]uint64{}, x.requests(block.Write, func() { require.NoError(t, x.storeSegment(c, 0)) }))
	require.Equal(t, [2]uint64{0, 1}, x.requests(block.Write, func() { require.NoError(t, x.copySegment(c, 0, &x.b.Leg)) }))
	require.Empty(t, marked(t, x.a.copyOf))

	c.record(3*region, filledBlock(0))
	bitmap := &faulty.Injector{Disk: x.b.Bitmap}
	x.b.Bitmap = bitmap
	bitmap.Fail(block.ErrGone)
	require.Equal(t, [2]uint64{}, x.requests(block.Write, func() { require.ErrorIs(t, x.StoreChecksums(), block.ErrGone) }))
	bitmap.Fail(nil)
	require.NoError(t, x.StoreChecksums())
	require.Equal(t, []uint64{3}, marked(t, x.b.copyOf))
}

// Another volume may have that slab by now.
func TestNoChecksumIsStoredBeyondTheSize(t *testing.T) {
	x := newSumsBed(t)
	x.write(0, 1)
	x.SetSize(0)
	require.Equal(t, [2]uint64{}, x.requests(block.Write, func() { require.NoError(t, x.StoreChecksums()) }))
	require.Zero(t, x.checksums.Load().table.Dirty())
}

func TestAReadFetchesOnePageOfChecksumsOnce(t *testing.T) {
	x := newSumsBed(t)
	x.reopen(x.a)
	x.store(0, 1)
	before := x.a.disk.Count(block.Read).Bytes
	x.expect(1, 0, 0)
	require.EqualValues(t, checksum.PageSize, x.a.disk.Count(block.Read).Bytes-before)
}

func TestABadSectorInTheOnlyChecksumsCostsNoData(t *testing.T) {
	x := newSumsBed(t)
	x.store(0, 1)
	x.reopen(x.a)
	x.a.failures[block.Read] = block.ErrMedium
	x.expect(1)
}

func TestNoChecksumIsStoredWithoutALeg(t *testing.T) {
	x := newSumsBed(t)
	x.write(0, 1)
	x.Detach(&x.a.Leg)
	x.Detach(&x.b.Leg)
	require.ErrorIs(t, x.StoreChecksums(), errNoLeg)
}

func TestAReaderOfAStaleLegDoesNotVerifyMarkedRegions(t *testing.T) {
	x := newSumsBed(t)
	require.NoError(t, errors.Join(x.Sweep(), x.Sweep(), x.Sweep()))
	x.write(1, 1) // its checksum is not stored
	x.reopen(x.a)
	require.NoError(t, x.SkipMarked())
	x.expect(0, 1)
	x.a.data[0]++
	require.ErrorIs(t, block.ReadAt(x, make([]byte, checksum.Block), 0), ErrChecksum)
}

package mirror

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

// bench is a mirror whose legs ask a function about each request.
type bench struct {
	*Mirror
	t        *testing.T
	a, b     *copyOf
	near     *copyOf
	keepLegs bool // Drop refuses, as without a quorum
	disks    []*faulty.Injector

	mu    sync.Mutex
	fault func(l *copyOf, bitmap bool, r *block.Request) error
}

// inject returns a leg's data or bitmap, with the faults of the bench.
func (x *bench) inject(d block.Disk, l *copyOf, bitmap bool) block.Disk {
	x.disks = append(x.disks, &faulty.Injector{Disk: d, Before: func(r *block.Request) error {
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.fault == nil {
			return nil
		}
		return x.fault(l, bitmap, r)
	}})
	return x.disks[len(x.disks)-1]
}

// onBench runs a test with leg a attached, and leg b too if it is current. Writes are marked then.
func onBench(t *testing.T, both bool, test func(*bench)) {
	synctest.Test(t, func(t *testing.T) {
		x := &bench{t: t, a: newCopy(), b: newCopy()}
		for i, l := range []*copyOf{x.a, x.b} {
			l.ID, l.Data, l.Bitmap = uint32(i+1), x.inject(l.Data, l, false), x.inject(l.Bitmap, l, true)
			l.Distance = func() int { return map[bool]int{false: 1}[l == x.near] }
		}
		x.near = x.a
		if both {
			x.reopen(x.a, x.b)
			require.NoError(t, errors.Join(x.Track(), x.Prepare(size)))
		} else {
			x.reopen(x.a)
		}
		test(x)
	})
}

func (x *bench) reopen(legs ...*copyOf) {
	x.Mirror = open(legs...)
	x.c.Repair, x.c.StoreBadRanges = func(*Leg, error) bool { return true }, func() error { return nil }
	x.c.Drop = func(l *Leg, cause error) error {
		if x.keepLegs || len(x.legs.Load().all) == 1 {
			return cause
		}
		x.Detach(l)
		return nil
	}
}

func (x *bench) setFault(f func(l *copyOf, bitmap bool, r *block.Request) error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.fault = f
}

// failNth fails one request. The result reports whether that has come.
func (x *bench) failNth(n int) (failed func() bool) {
	x.setFault(func(*copyOf, bool, *block.Request) error {
		n--
		if n == 0 {
			return block.ErrGone
		}
		return nil
	})
	return func() bool {
		x.setFault(nil)
		return n <= 0
	}
}

// onData gives an error to the requests of one kind for a leg's data.
func (x *bench) onData(leg *copyOf, op block.Op, err error) {
	x.setFault(func(l *copyOf, bitmap bool, r *block.Request) error {
		return map[bool]error{true: err}[l == leg && !bitmap && r.Op == op]
	})
}

func (x *bench) release() {
	x.setFault(nil)
	for _, d := range x.disks {
		d.Release()
	}
	synctest.Wait()
}

func (x *bench) write(at uint64, fill byte) error {
	return block.WriteAt(x, bytes.Repeat([]byte{fill}, 512), at)
}

func (x *bench) start(at uint64, fill byte) <-chan error {
	done := make(chan error, 1)
	go func() { done <- x.write(at, fill) }()
	synctest.Wait()
	return done
}

func (x *bench) readBy(l *copyOf, at uint64) byte {
	x.near = l
	got := make([]byte, 512)
	require.NoError(x.t, block.ReadAt(x, got, at))
	return got[0]
}

// marked returns the regions that a leg's stored bitmap has.
func marked(t *testing.T, l *copyOf) (all []uint64) {
	m := open(l)
	require.NoError(t, m.Load(size, false))
	for r := range uint64(size / region) {
		if m.bitmap.hasChanged(r) {
			all = append(all, r)
		}
	}
	return all
}

func (x *bench) attached(l *copyOf) bool { return slices.Contains(x.legs.Load().all, &l.Leg) }

func atOnce(_, _ uint64) error { return nil }

func TestWriteIsOnAllLegsOrFails(t *testing.T) {
	for _, c := range []struct{ keepLegs, again bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		for n, failed := 1, true; failed; n++ {
			onBench(t, true, func(x *bench) {
				x.keepLegs = c.keepLegs
				if c.again {
					require.NoError(x.t, x.write(region, 1))
				}
				came := x.failNth(n)
				err := x.write(region, 2)
				failed = came()
				require.Equal(x.t, failed && c.keepLegs, err != nil)
				for _, l := range []*copyOf{x.a, x.b} {
					require.True(x.t, err != nil || !x.attached(l) || l.data[region] == 2)
					require.True(x.t, l.data[region] != 2 || slices.Contains(marked(x.t, l), 1), "the mark comes first")
				}
				if x.a.data[region] != x.b.data[region] && c.keepLegs {
					require.NoError(x.t, errors.Join(x.Sweep(), x.Sweep()))
					require.True(x.t, x.Unequal())
					require.Equal(x.t, []uint64{1}, marked(x.t, x.a))
				}
				require.Equal(x.t, x.readBy(x.a, region), x.readBy(x.b, region))
				require.NoError(x.t, x.write(region, 3))
				require.True(x.t, !x.attached(x.b) || slices.Contains(marked(x.t, x.b), 1), "a failed mark is repeated")
			})
		}
	}
}

func TestRequestsFailWithoutALegThatTakesThem(t *testing.T) {
	onBench(t, true, func(x *bench) {
		require.NoError(x.t, x.write(0, 1))
		x.setFault(func(*copyOf, bool, *block.Request) error { return block.ErrGone })
		for _, op := range []block.Op{block.Read, block.Write, block.Discard} {
			require.ErrorIs(x.t, block.Do(x, &block.Request{Op: op, Length: 512, Pieces: [][]byte{make([]byte, 512)}}), block.ErrGone)
		}
		require.True(x.t, x.attached(x.a) && x.attached(x.b))
		require.ErrorIs(x.t, x.Equalize(atOnce), block.ErrGone)
		require.ErrorIs(x.t, open(x.a, x.b).Load(size, false), block.ErrGone)
		x.setFault(nil)
		require.ErrorIs(x.t, block.Do(x, &block.Request{Op: block.WriteZeroes, Length: 512}), block.ErrUnsupported)
		x.Detach(&x.a.Leg)
		x.Attach(&x.b.Leg, false)
		require.ErrorIs(x.t, x.write(0, 2), errNoLeg)
		require.False(x.t, new(legWrites).succeeded())
	})
}

func TestResyncIsWholeOrFails(t *testing.T) {
	for n, failed := 1, true; failed; n++ {
		onBench(t, false, func(x *bench) {
			require.NoError(x.t, errors.Join(x.Track(), x.Prepare(size), x.write(0, 1), x.write(5*region, 2)))
			x.Attach(&x.b.Leg, false)
			require.EqualValues(x.t, 1, x.readBy(x.b, 0), "it gets no reads yet")
			require.ErrorIs(x.t, x.Resync(&x.b.Leg, size, false, func(_, _ uint64) error { return assert.AnError }), assert.AnError)
			came := x.failNth(n)
			err := x.Resync(&x.b.Leg, size, false, atOnce)
			failed = came()
			if err == nil {
				require.True(x.t, x.attached(x.b) && bytes.Equal(x.a.data, x.b.data), "request %d", n)
				require.Equal(x.t, []uint64{0, 5}, marked(x.t, x.b))
			}
			require.True(x.t, failed || err == nil)
		})
	}
}

// Earlier writes went without FUA and without marks.
func TestTrackingBeginsWithAFlush(t *testing.T) {
	onBench(t, false, func(x *bench) {
		require.NoError(x.t, x.write(0, 1))
		x.onData(x.a, block.Flush, block.ErrMedium)
		for range 2 {
			require.ErrorIs(x.t, x.Track(), block.ErrMedium)
			require.ErrorIs(x.t, block.Sync(x), block.ErrMedium)
		}
		x.setFault(nil)
		require.NoError(x.t, errors.Join(x.Track(), x.Prepare(size)))
		require.Empty(x.t, marked(x.t, x.a))
	})
}

func TestMarksOfAnyLegCountAfterACrash(t *testing.T) {
	for _, damage := range []string{"none", "one leg lacks the mark", "one leg is damaged", "both are"} {
		onBench(t, true, func(x *bench) {
			before := bytes.Clone(x.a.bits)
			require.NoError(x.t, x.write(region, 1))
			x.b.data[region] = 0 // the write has reached one leg
			switch damage {
			case "one leg lacks the mark":
				copy(x.a.bits, before)
			case "both are":
				x.b.bits[0] = 0
				fallthrough
			case "one leg is damaged":
				x.a.bits[0] = 0
			}
			x.reopen(x.a, x.b)
			require.NoError(x.t, x.Load(size, true))
			require.Equal(x.t, x.readBy(x.a, region), x.readBy(x.b, region), damage)
			require.NoError(x.t, x.write(region, 2))
			require.Contains(x.t, marked(x.t, x.a), uint64(1), damage)
			require.Equal(x.t, x.a.bits, x.b.bits, damage)
		})
	}
}

func TestAbortedWriteKeepsItsMarkAndItsTurn(t *testing.T) {
	onBench(t, true, func(x *bench) {
		x.onData(x.b, block.Write, faulty.ErrHold)
		first, second, other := x.start(0, 1), x.start(0, 2), x.start(region, 3)
		require.EqualValues(x.t, []byte{1, 3}, []byte{x.a.data[0], x.a.data[region]}, "only a write to the same block waits")
		require.NoError(x.t, errors.Join(x.Sweep(), x.Sweep()))
		require.Equal(x.t, []uint64{0, 1}, marked(x.t, x.a))
		x.Abort(func(r *block.Request) bool { return r.Offset == 0 })
		require.ErrorIs(x.t, <-first, block.ErrAborted)
		require.ErrorIs(x.t, <-second, block.ErrAborted)
		require.Empty(x.t, other)
		x.release()
		require.NoError(x.t, <-other)
		require.EqualValues(x.t, 1, x.b.data[0], "the second has had no data yet")
		require.True(x.t, bytes.Equal(x.a.data, x.b.data))
	})
}

// failSector makes one sector of leg a unreadable.
func (x *bench) failSector(at uint64) {
	x.setFault(func(l *copyOf, bitmap bool, r *block.Request) error {
		return map[bool]error{true: block.ErrMedium}[l == x.a && !bitmap && r.Op == block.Read && r.Offset <= at && at < r.Offset+r.Length]
	})
}

func TestUnreadableSectorIsRewrittenFromAnotherLeg(t *testing.T) {
	onBench(t, true, func(x *bench) {
		require.NoError(x.t, x.write(0, 1))
		x.a.data[0] = 9
		x.failSector(0)
		require.EqualValues(x.t, 1, x.readBy(x.a, 0))
		require.EqualValues(x.t, 1, x.a.data[0])
	})
}

func TestSectorThatACopyLeavesOutIsNeverReadFromIt(t *testing.T) {
	const bad = region + 512
	onBench(t, false, func(x *bench) {
		require.NoError(x.t, errors.Join(block.WriteAt(x, bytes.Repeat([]byte{1}, size), 0), x.Track(), x.Prepare(size)))
		x.Attach(&x.b.Leg, false)
		x.failSector(bad)
		x.SetErrorPolicy(ErrorPolicy{Unused: func(uint64, uint64) bool { return false }})
		require.ErrorAs(x.t, x.Resync(&x.b.Leg, size, true, atOnce), new(*UnreadableError))
		x.SetErrorPolicy(ErrorPolicy{Skip: true})
		x.onData(x.a, block.Read, block.ErrGone)
		require.ErrorIs(x.t, x.Resync(&x.b.Leg, size, true, atOnce), block.ErrGone)
		x.failSector(bad)
		require.NoError(x.t, x.Resync(&x.b.Leg, size, true, atOnce))
		left := []BadRange{{bad, 512, x.a.ID}}
		require.Equal(x.t, left, x.BadRanges())
		require.Equal(x.t, size-512, bytes.Count(x.b.data, []byte{1}))

		x.Attach(&x.b.Leg, true)
		x.near = x.b
		require.ErrorIs(x.t, block.ReadAt(x, make([]byte, region), region), block.ErrMedium)
		require.EqualValues(x.t, []byte{1, 1}, []byte{x.readBy(x.b, bad-512), x.readBy(x.b, bad+512)})
		require.NoError(x.t, x.write(region, 1)) // marks the region
		x.c.StoreBadRanges = func() error { return assert.AnError }
		require.ErrorIs(x.t, x.write(bad, 2), assert.AnError)
		require.Equal(x.t, left, x.BadRanges())
		x.c.StoreBadRanges = func() error { return nil }
		require.NoError(x.t, x.write(bad, 2))
		require.Empty(x.t, x.BadRanges())

		// The sector is readable again, and a copy gives it to all legs before it is forgotten.
		ranges := []BadRange{{0, 1024, x.a.ID}, {1024, 512, x.b.ID}, {bad, 512, x.b.ID}}
		x.SetBadRanges(ranges)
		require.Equal(x.t, ranges, x.BadRanges())
		for n, failed := 1, true; failed; n++ {
			x.SetBadRanges(left)
			x.keepLegs, x.b.data[bad] = true, 0
			require.NoError(x.t, errors.Join(x.Sweep(), x.Sweep()))
			came := x.failNth(n)
			err := x.copyRange(bad, 512, nil, x.writerTo(&x.b.Leg))
			failed = came()
			require.Equal(x.t, failed, err != nil)
			require.Equal(x.t, failed, x.BadRanges() != nil)
		}
		require.EqualValues(x.t, 2, x.b.data[bad])

		x.reopen(x.b)
		x.SetBadRanges(left)
		require.ErrorIs(x.t, block.ReadAt(x, make([]byte, 512), bad), block.ErrMedium)
	})
}

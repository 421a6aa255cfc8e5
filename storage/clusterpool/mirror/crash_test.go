package mirror

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/part"
)

// A cachedLeg has its data, its checksums and its bitmap on one disk.
const (
	cachedBitmap = 2 * pageSize
	sumsAt       = size
	bitmapAt     = sumsAt + checksum.SegmentSize
	cachedSize   = bitmapAt + cachedBitmap

	blocks = size / checksum.Block
)

// cachedLeg is a leg behind a volatile cache.
type cachedLeg struct {
	Leg
	disk  *faulty.Disk
	fails func(*block.Request) error
}

// load gives the leg a disk with a content, all of which is stable.
func (l *cachedLeg) load(content []byte) {
	l.disk = faulty.New(content, faulty.Options{Seed: uint64(l.ID), Fail: func(r *block.Request) error {
		if l.fails == nil {
			return nil
		}
		return l.fails(r)
	}})
	view := func(offset, length uint64) block.Disk {
		d, err := part.New(l.disk, offset, length)
		if err != nil {
			panic(err)
		}
		return d
	}
	l.Data, l.Sums, l.Bitmap = view(0, size), view(sumsAt, checksum.SegmentSize), view(bitmapAt, cachedBitmap)
}

func (l *cachedLeg) loseCache() { l.load(l.disk.AfterCut()) }

// flip damages a block for good.
func (l *cachedLeg) flip(t require.TestingT, number int) {
	data := make([]byte, checksum.Block)
	require.NoError(t, block.ReadAt(l.Data, data, uint64(number)*checksum.Block))
	data[100] ^= 1
	r := block.Request{Op: block.Write, FUA: true, Offset: uint64(number) * checksum.Block, Length: checksum.Block, Pieces: [][]byte{data}}
	require.NoError(t, block.Do(l.Data, &r))
}

// crashBed owns a mirror with checksums, whose legs lose their caches when they drop out, and at a crash.
type crashBed struct {
	*Mirror
	t       require.TestingT
	current []*cachedLeg
	stale   []*cachedLeg
	lastID  uint32
	final   bool // the bitmap may have a page of activity

	now     [blocks]byte
	durable [blocks][]byte // what each block may hold after a crash
}

func newCrashBed(t require.TestingT, legs int) *crashBed {
	x := &crashBed{t: t, final: true}
	for range legs {
		x.current = append(x.current, x.newLeg())
	}
	x.open()
	require.NoError(t, errors.Join(x.Track(), x.Prepare(size), block.WriteAt(x, make([]byte, size), 0)))
	x.rest()
	return x
}

func (x *crashBed) newLeg() *cachedLeg {
	x.lastID++
	l := &cachedLeg{ID: x.lastID, Distance: func() int { return 0 }}
	l.load(bytes.Repeat([]byte{0xdd}, cachedSize))
	return l
}

func (x *crashBed) open() {
	x.Mirror = New(Config{
		ID: 7, Sector: 512, Region: region, Group: 2, BitmapBytes: cachedBitmap,
		Drop:            x.drop,
		Degraded:        func() bool { return len(x.stale) > 0 },
		RecordsActivity: func() bool { return x.final },
		Repair:          func(*Leg, error) bool { return true },
	})
	for _, l := range x.current {
		x.Attach(&l.Leg, true)
	}
	x.SetSize(size)
	x.UseChecksums(1, true)
}

func (x *crashBed) drop(leg *Leg, cause error) error {
	i := slices.IndexFunc(x.current, func(l *cachedLeg) bool { return &l.Leg == leg })
	if i < 0 || len(x.current) == 1 {
		return cause
	}
	l := x.current[i]
	x.Detach(leg)
	x.current, x.stale = slices.Delete(x.current, i, i+1), append(x.stale, l)
	l.fails = nil
	l.loseCache()
	return nil
}

func (x *crashBed) write(number int, fill byte, fua bool) {
	data := bytes.Repeat([]byte{fill}, checksum.Block)
	r := block.Request{Op: block.Write, FUA: fua, Offset: uint64(number) * checksum.Block, Length: checksum.Block, Pieces: [][]byte{data}}
	require.NoError(x.t, block.Do(x, &r))
	x.now[number] = fill
	if fua {
		x.durable[number] = nil
	}
	x.durable[number] = append(x.durable[number], fill)
}

func (x *crashBed) flush() {
	require.NoError(x.t, block.Sync(x))
	for number, fill := range x.now {
		x.durable[number] = []byte{fill}
	}
}

// rest lets the time pass after which no region is active.
func (x *crashBed) rest() {
	require.NoError(x.t, x.Equalize(atOnce))
	x.flush()
	require.NoError(x.t, errors.Join(x.Sweep(), x.Sweep()))
}

// crash cuts the power of the legs, and opens the mirror anew.
func (x *crashBed) crash() {
	x.Drain()
	for _, l := range x.current {
		l.loseCache()
	}
	x.open()
	require.NoError(x.t, errors.Join(x.Track(), x.Load(size, true)))
}

func (x *crashBed) read(number int) ([]byte, error) {
	data := make([]byte, checksum.Block)
	return data, block.ReadAt(x, data, uint64(number)*checksum.Block)
}

// recover requires that each sector has what was flushed, or something later. It then writes torn blocks again.
func (x *crashBed) recover() {
	for number := range blocks {
		data, err := x.read(number)
		require.NoError(x.t, err)
		for at := 0; at < len(data); at += 512 {
			require.Contains(x.t, x.durable[number], data[at], "block %d", number)
		}
		x.now[number] = data[0]
		if bytes.Count(data, data[:1]) != len(data) {
			x.write(number, data[0], true)
		}
	}
}

func (x *crashBed) verify() {
	for number, fill := range x.now {
		data, err := x.read(number)
		require.NoError(x.t, err, "block %d", number)
		require.Equal(x.t, len(data), bytes.Count(data, []byte{fill}), "block %d", number)
	}
}

// join resyncs a leg, which loses its cache right afterwards.
func (x *crashBed) join(l *cachedLeg, empty bool) {
	x.Attach(&l.Leg, false)
	require.NoError(x.t, x.Resync(&l.Leg, size, empty, atOnce))
	x.Drain()
	l.loseCache()
	x.Attach(&l.Leg, true)
	x.current = append(x.current, l)
	x.stale = slices.DeleteFunc(x.stale, func(o *cachedLeg) bool { return o == l })
}

// expectOldDamageAfterACrash damages all copies of a block that is not active.
func (x *crashBed) expectOldDamageAfterACrash(number int) {
	for _, l := range x.current {
		l.flip(x.t, number)
	}
	x.crash()
	_, err := x.read(number)
	require.ErrorIs(x.t, err, ErrChecksum)
	x.write(number, x.now[number], true)
	x.recover()
}

func TestCrashesAndLostLegsAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newCrashBed(t, rapid.IntRange(1, 3).Draw(t, "legs"))
		anyBlock := func(t *rapid.T) int { return rapid.IntRange(0, blocks-1).Draw(t, "block") }
		write := func(t *rapid.T) { x.write(anyBlock(t), rapid.Byte().Draw(t, "fill"), rapid.Bool().Draw(t, "FUA")) }
		anyOf := func(t *rapid.T, legs []*cachedLeg, least int) *cachedLeg {
			if len(legs) < least {
				t.Skip()
			}
			return legs[rapid.IntRange(0, len(legs)-1).Draw(t, "leg")]
		}
		t.Repeat(map[string]func(*rapid.T){
			"write":       write,
			"write again": write,
			"flush":       func(*rapid.T) { x.flush() },
			"store":       func(t *rapid.T) { require.NoError(t, x.StoreSomeChecksums(1)) },
			"sweep":       func(t *rapid.T) { require.NoError(t, x.Sweep()) },
			"sweep twice": func(t *rapid.T) { require.NoError(t, errors.Join(x.Sweep(), x.Sweep())) },
			"drop":        func(t *rapid.T) { require.NoError(t, x.drop(&anyOf(t, x.current, 2).Leg, nil)) },
			"resync":      func(t *rapid.T) { x.join(anyOf(t, x.stale, 1), false) },
			"rebuild": func(t *rapid.T) {
				if len(x.current) > 2 {
					t.Skip()
				}
				x.join(x.newLeg(), true)
			},
			"crash": func(*rapid.T) {
				x.crash()
				x.recover()
			},
			"old damage": func(t *rapid.T) {
				x.rest()
				number := anyBlock(t)
				x.write((number+blocks/2)%blocks, 1, false)
				x.expectOldDamageAfterACrash(number)
			},
			"": func(*rapid.T) { x.verify() },
		})
	})
}

func TestSweepFlushesBeforeItClearsAMark(t *testing.T) {
	x := newCrashBed(t, 2)
	for number := range blocks {
		x.write(number, 1, false)
	}
	require.NoError(t, errors.Join(x.Sweep(), x.Sweep()))
	x.crash()
	require.False(t, x.Unequal())
	x.verify()
}

func TestLegThatFailsTheFlushOfASweepGetsThoseRegions(t *testing.T) {
	x := newCrashBed(t, 2)
	for number := range blocks {
		x.write(number, 1, false)
	}
	require.NoError(t, x.Sweep())
	x.current[1].fails = func(*block.Request) error { return block.ErrMedium }
	require.NoError(t, x.Sweep())
	x.join(x.stale[0], false)
	require.NoError(t, x.drop(&x.current[0].Leg, nil))
	x.verify()
}

func TestWriteDuringTheFlushOfASweepKeepsItsMark(t *testing.T) {
	x := newCrashBed(t, 1)
	x.write(3, 1, false)
	require.NoError(t, x.Sweep())
	idle := x.bitmap.idleGroups()
	require.Len(t, idle, 1)
	x.write(3, 2, false)
	x.bitmap.deactivate(idle, false)
	require.NoError(t, x.bitmap.flush())
	x.crash()
	require.Equal(t, []uint64{2, 3}, x.unequal.list())
}

func TestStaleLegGetsOnlyTheRegionsThatWereWritten(t *testing.T) {
	x := newCrashBed(t, 2)
	require.NoError(t, x.drop(&x.current[1].Leg, nil))
	x.write(3, 1, false)
	x.rest()
	x.join(x.newLeg(), true)
	x.crash()
	copied, l := 0, x.stale[0]
	x.Attach(&l.Leg, false)
	require.NoError(t, x.Resync(&l.Leg, size, false, func(_, _ uint64) error {
		copied++
		return nil
	}))
	require.Equal(t, 1, copied, "neither the rest of the group, nor anything for the rebuild")
}

func TestFailedWriteCostsOnlyItsOwnChecksums(t *testing.T) {
	m := New(Config{Region: size})
	m.unequal.add(checksum.Block+512, checksum.Block)
	m.unequal.add(5*checksum.Block, 512)
	ranges, _ := m.unequal.get(0)
	require.Equal(t, []byteRange{{checksum.Block, 2 * checksum.Block}, {5 * checksum.Block, checksum.Block}}, ranges)
	for number, want := range []bool{false, true, true, false, false, true, false} {
		require.Equal(t, want, m.isUnequal(uint64(number)*checksum.Block, checksum.Block), "block %d", number)
	}
	require.True(t, m.isUnequal(0, 2*size))
}

// Release 0.4 writes to marked regions without a look at the page of activity.
func TestActivityIsNeitherTrustedNorKeptUntilTheUpgradeIsFinal(t *testing.T) {
	x := newCrashBed(t, 2)
	require.NoError(t, x.drop(&x.current[1].Leg, nil))
	x.write(3, 1, false)
	x.rest()
	x.final = false
	x.crash()
	require.Equal(t, []uint64{3}, x.unequal.list())
	x.rest()
	x.final = true
	x.crash()
	require.Equal(t, []uint64{3}, x.unequal.list())
}

func TestLegThatJoinsLosesItsOldPageOfActivity(t *testing.T) {
	x := newCrashBed(t, 3)
	require.NoError(t, x.drop(&x.current[2].Leg, nil))
	x.rest()
	old := x.current[1]
	require.NoError(t, x.drop(&old.Leg, nil))
	x.stale = nil // both are given up, and the one is used for a new leg
	x.rest()
	x.join(old, true)
	require.NoError(t, x.drop(&x.current[0].Leg, nil))
	x.write(3, 1, true)
	x.crash()
	x.verify()
}

func TestSequentialWritesFindTheirMarksAhead(t *testing.T) {
	x := newCrashBed(t, 1)
	x.write(0, 1, false)
	x.write(1, 1, false)
	x.Drain()
	require.True(t, x.bitmap.set(2, 4))
	x.write(7, 1, false)
	x.Drain()
	require.False(t, x.bitmap.set(8, 9), "a single write is no sequence")
}

func TestGoldenActivity(t *testing.T) {
	x := newCrashBed(t, 2)
	require.NoError(t, x.drop(&x.current[1].Leg, nil))
	x.write(3, 1, false)
	x.rest()
	x.write(9, 1, false)
	disktest.Golden(t, "activity-1", x.current[0].disk.Content()[bitmapAt:], *update)
	x.crash()
	require.Equal(t, []uint64{8, 9}, x.unequal.list())
	require.True(t, x.bitmap.hasChanged(3))
}

func TestFlushOutlastsTheReplacementOfItsOnlyLeg(t *testing.T) {
	for name, flush := range map[string]func(*crashBed) error{
		"a request": func(x *crashBed) error { return block.Sync(x) },
		"the owner": func(x *crashBed) error { return x.Flush() },
	} {
		x := newCrashBed(t, 1)
		x.write(3, 1, false)
		old, next := x.current[0], x.newLeg()
		old.fails = func(*block.Request) error {
			x.Attach(&next.Leg, true)
			x.Detach(&old.Leg)
			return block.ErrFenced
		}
		require.NoError(t, flush(x), name)
		require.Equal(t, 1, next.disk.Changes(), name)
	}
}

func TestChecksumThatOnlyOneLegKeptThroughACrashOutlivesThatLeg(t *testing.T) {
	x := newCrashBed(t, 2)
	oldSums := make([]byte, checksum.SegmentSize)
	require.NoError(t, block.ReadAt(x.current[1].Sums, oldSums, 0))
	x.write(8, 1, false)
	require.NoError(t, x.StoreChecksums())
	require.NoError(t, errors.Join(block.WriteAt(x.current[1].Sums, oldSums, 0), block.Sync(x.current[1].disk)))
	x.crash()
	x.verify()
	require.NoError(t, x.drop(&x.current[0].Leg, nil))
	x.rest()
	x.crash()
	x.verify()
}

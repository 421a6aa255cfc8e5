package pool

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func TestElasticModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		below := newSlabs(faulty.New(fill(0xee, small), faulty.Options{
			Late: true, Plain: rapid.Bool().Draw(t, "plain"), Seed: rapid.Uint64().Draw(t, "seed"),
		}), slab)
		require.NoError(t, CreateElastic(below, minExtent))
		o := Elastic{AllowPartial: always}
		want := make([]byte, 99<<9)
		if n := rapid.SampledFrom([]int{0, 61 << 9, 120 << 9}).Draw(t, "base"); n > 0 {
			o.Base = ram.NewBytes(fill(0xbb, n), true)
			copy(want, fill(0xbb, n))
		}
		p := below.open(t, o)
		s := disktest.Subject{Disk: withVolume(t, p, 99<<9), Content: bytes.Clone(want)}
		require.NoError(t, p.Snapshot(Pair{"a", "a@1"}))
		s.Reopen = func() block.Disk {
			require.NoError(t, p.Delete("a@1"))
			require.NoError(t, p.Snapshot(Pair{"a", "a@1"}))
			require.NoError(t, p.Compact(unpaced))
			want = contentOf(t, s.Disk)
			require.NoError(t, s.Disk.Close())
			p.check(t)
			require.Empty(t, p.Check())
			require.NoError(t, p.Close())
			below.size.Store(p.Needs())
			p = below.open(t, o)
			s.Disk = use(t, p, "a")
			return s.Disk
		}
		s.Check = func() {
			d := use(t, p, "a@1")
			require.True(t, bytes.Equal(want, contentOf(t, d)), "the snapshot changed")
			require.NoError(t, d.Close())
		}
		return s
	})
}

func TestElasticStress(t *testing.T) {
	for _, base := range []block.Disk{nil, ram.NewBytes(make([]byte, 100<<10), true)} {
		below := newSlabs(faulty.New(fill(0xee, 4*small), faulty.Options{Late: true}), slab)
		require.NoError(t, CreateElastic(below, minExtent))
		p := below.open(t, Elastic{Base: base})
		d := withVolume(t, p, 200<<10)
		var done atomic.Bool
		admin := background(func() (err error) {
			for ; err == nil && !done.Load(); time.Sleep(time.Millisecond) {
				if err = p.Snapshot(Pair{"a", "a@1"}); err == nil {
					err = p.Freeze()
					p.Thaw()
				}
				if err == nil {
					err = p.Delete("a@1")
				}
			}
			return err
		})
		disktest.Stress(t, d, 1000)
		done.Store(true)
		require.NoError(t, <-admin)
		want := contentOf(t, d)
		require.NoError(t, d.Close())
		p.check(t)
		require.NoError(t, p.Close())
		require.Equal(t, want, contentOf(t, use(t, below.open(t, Elastic{Base: base}), "a")))
	}
}

func TestElasticPowerCut(t *testing.T) {
	empty := fill(0xee, 2*slab)
	require.NoError(t, CreateElastic(ram.NewBytes(empty, false), minExtent))
	cutAtEachWrite(t, empty, func(d block.Disk) (*Pool, error) { return OpenElastic(d, Elastic{}) }, steps())
}

func TestElasticPowerCutOverBase(t *testing.T) {
	empty := fill(0xee, 2*slab)
	require.NoError(t, CreateElastic(ram.NewBytes(empty, false), minExtent))
	base := fill(0xbb, 14848)
	list := []step{
		func(p *Pool, c content) error {
			c["a"] = append(bytes.Clone(base), make([]byte, 20480-len(base))...)
			return p.Create("a", 20480)
		},
		put("a", 1, 512, 512, block.Write), put("a", 0, 3584, 5120, block.WriteZeroes), snapshot("a"), put("a", 2, 4608, 512, block.Write),
		resize("a", 2048), resize("a", 24576), revert("a"), put("a", 3, 14336, 1024, block.Write),
		func(p *Pool, c content) error {
			c["b"] = append(make([]byte, 8192), fill(4, 512)...)
			return p.Import("b", 0, bytes.NewReader(c["b"]))
		},
		func(p *Pool, c content) error {
			c["c"] = c["a"]
			return p.Copy("a", "c", CopyOptions{Progress: func(uint64) error { return nil }})
		},
	}
	for i := range 20 {
		list = append(list, put("a", byte(10+i), i%5*4096, 512, block.Write), put("a", 0, i%5*4096, 4096, block.WriteZeroes))
	}
	cutAtEachWrite(t, empty, func(d block.Disk) (*Pool, error) { return OpenElastic(d, Elastic{Base: ram.NewBytes(base, true)}) }, list)
}

// TestElasticGrowsAndIsCut crosses several groups.
func TestElasticGrowsAndIsCut(t *testing.T) {
	s := oldSlabs(t, 8*mib, minExtent)
	var told uint64
	p := s.open(t, Elastic{Used: func(n uint64) { told = n }})
	require.EqualValues(t, groupHead, p.Needs())
	d := withVolume(t, p, 16*mib)
	want := make([]byte, 16*mib)
	for at := uint64(0); at < 6*mib; at += 300 << 10 {
		copy(want[at+512:], fill(byte(at>>12), 299<<10))
		require.NoError(t, block.Do(d, writeOf(byte(at>>12), at+512, 299<<10)))
		require.Equal(t, p.Needs(), told)
		require.Less(t, s.size.Load()-p.Needs(), uint64(slab))
	}
	require.ErrorIs(t, block.Do(d, writeOf(1, 8*mib, 2*mib)), block.ErrNoSpace)
	require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: mib, Length: 15 * mib}))
	clear(want[mib:])
	require.NoError(t, block.Sync(d))
	p.trimmed()
	require.NoError(t, block.Do(d, writeOf(2, 15*mib, 4096)))
	copy(want[15*mib:], fill(2, 4096))
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
	require.EqualValues(t, groupHead+mib+4096, p.Needs(), "the lowest free extent is taken")
	s.size.Store(p.Needs() - 4096)
	_, err := OpenElastic(s, Elastic{})
	require.ErrorIs(t, err, ErrDamaged)
	s.size.Store(p.Needs())
	p = s.open(t, Elastic{})
	require.Empty(t, p.Check())
	require.True(t, bytes.Equal(want, contentOf(t, use(t, p, "a"))))
}

func TestElasticGeometry(t *testing.T) {
	for extent := uint64(64 << 10); extent <= maxExtent; extent *= 2 {
		l, err := planElastic(extent, [16]byte{})
		require.NoError(t, err)
		size := min(64<<40, extent*maxExtents)
		n := l.extentsIn(size)
		require.Greater(t, uint64(n)*extent, size/100*99)
		require.LessOrEqual(t, l.at(n-1)+extent, size)
		require.Zero(t, l.at(n-1)%min(extent, slab))
	}
	s := oldSlabs(t, 3*slab, 64<<10)
	require.NoError(t, block.Do(withVolume(t, s.open(t, Elastic{}), mib), writeOf(1, 0, 512<<10)))
}

// TestElasticJournalGrows: snapshots of a fragmented volume grow the disk. Once that cannot grow,
// they are refused, and writes to free extents are not.
func TestElasticJournalGrows(t *testing.T) {
	const extents = 500
	s := oldSlabs(t, 16*mib, minExtent)
	p := s.open(t, Elastic{})
	d := withVolume(t, p, 8*mib)
	for n := range uint64(extents) {
		require.NoError(t, block.Do(d, writeOf(byte(n), 2*n*minExtent, 512)))
	}
	var err error
	count := 0
	for ; err == nil; count++ {
		err = p.Snapshot(Pair{"a", fmt.Sprint("a@", count)})
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.Greater(t, count, 64)
	for n := range uint64(2048) {
		require.NoError(t, block.Do(d, writeOf(byte(n), n*7%2048*minExtent, 512)))
	}
	require.NoError(t, newJournal(p, nil))
	want := contentOf(t, d)
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
	s.size.Store(p.Needs())
	p = s.open(t, Elastic{})
	p.check(t)
	require.Len(t, p.Volumes(), count)
	require.True(t, bytes.Equal(want, contentOf(t, use(t, p, "a"))))
}

// TestZeroMarksGrowTheJournal: they take no extents, but each other one is a run.
func TestZeroMarksGrowTheJournal(t *testing.T) {
	const extents = 20000
	s := oldSlabs(t, 8*mib, minExtent)
	o := Elastic{Base: ram.NewBytes(make([]byte, extents*minExtent), true)}
	p := s.open(t, o)
	d := withVolume(t, p, extents*minExtent)
	for n := uint64(0); n < extents; n += 2 {
		require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: n * minExtent, Length: minExtent}))
	}
	require.NoError(t, newJournal(p, nil))
	p = s.open(t, o)
	require.Zero(t, p.Volumes()[0].Used)
	require.Equal(t, extents/2, p.meta.state.byName("a").zeroes)
}

func TestNextDataOverBase(t *testing.T) {
	template := withVolume(t, oldSlabs(t, mib, minExtent).open(t, Elastic{}), 64*mib)
	require.NoError(t, block.Do(template, writeOf(1, 8192, 16384)))
	require.NoError(t, block.Do(template, writeOf(1, 40*mib, 4096)))
	d := withVolume(t, oldSlabs(t, mib, minExtent).open(t, Elastic{Base: template}), 128*mib)
	require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: 12288, Length: 4096}))
	require.NoError(t, block.Do(d, writeOf(1, 100*mib, 512)))
	require.Equal(t, [][2]uint64{{8192, 12288}, {16384, 24576}, {40 * mib, 40*mib + 4096}, {100 * mib, 100*mib + 4096}}, disktest.Data(t, d))
}

func TestElasticRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trip, extent = 150 * time.Millisecond, 64 << 10
		s := oldSlabs(t, 4*mib, extent)
		s.delay = trip
		s.changes()
		start := time.Now()
		trips := func() int {
			defer func() { start = time.Now() }()
			return int(time.Since(start) / trip)
		}
		require.NoError(t, s.open(t, Elastic{}).Close())
		require.Equal(t, 1, trips(), "open")
		require.Empty(t, s.changes())
		d := withVolume(t, s.open(t, Elastic{}), 64*mib)
		trips()
		s.changes()

		var list []<-chan error
		for n := range uint64(maxLongPadded + 1) {
			list = append(list, async(d, writeOf(1, n*extent+4096, 512)))
		}
		for _, done := range list {
			require.NoError(t, <-done)
		}
		require.Equal(t, 2, trips(), "first writes")
		written := s.changes()
		require.Len(t, written, len(list))
		for _, r := range written {
			require.True(t, r.Op == block.Write && !r.FUA && r.Length == extent, r)
		}
		require.NoError(t, block.Sync(d))
		require.Equal(t, 2, trips(), "a flush that commits the map")
		var kinds []string
		for _, r := range s.changes() {
			kinds = append(kinds, fmt.Sprint(r.Op, " ", r.FUA))
		}
		require.Equal(t, []string{"flush false", "write true", "write true"}, kinds)

		require.NoError(t, block.Do(d, writeOf(2, 4096, 512)))
		require.NoError(t, block.Sync(d))
		require.Equal(t, 2, trips(), "a write in place, and a flush")
	})
}

// TestWaitingForSpace holds up nothing else, and ends by Abort, Close and Abandon.
func TestWaitingForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := oldSlabs(t, 4*mib, 64<<10)
		granted := make(chan struct{})
		defer close(granted)
		p := s.open(t, Elastic{Grow: func(size uint64) error {
			<-granted
			return s.grow(size)
		}})
		d := withVolume(t, p, 4*mib)
		require.NoError(t, block.Do(d, writeOf(1, 0, 512<<10)))
		waiting := func() <-chan error {
			done := async(d, writeOf(2, 2*mib, 512))
			synctest.Wait()
			require.Empty(t, done)
			return done
		}
		done := waiting()
		inPlace := writeOf(3, 0, 512)
		inPlace.FUA = true
		require.NoError(t, block.Do(d, inPlace))
		require.NoError(t, block.Sync(d))
		require.NoError(t, p.Freeze())
		p.Thaw()
		d.Abort(func(*block.Request) bool { return true })
		require.ErrorIs(t, <-done, block.ErrAborted)

		done = waiting()
		require.NoError(t, d.Close())
		require.ErrorIs(t, <-done, block.ErrGone)
		d = use(t, p, "a")
		require.NoError(t, p.Freeze())
		s.changes()
		done = waiting()
		granted <- struct{}{}
		synctest.Wait()
		require.Empty(t, s.changes())
		p.Thaw()
		require.NoError(t, <-done)

		require.NoError(t, block.Do(d, writeOf(1, 3*mib, 192<<10)))
		done = async(d, writeOf(2, mib, 512))
		synctest.Wait()
		p.Abandon()
		require.ErrorIs(t, <-done, block.ErrGone)
	})
}

func TestReadOnlyElastic(t *testing.T) {
	s := oldSlabs(t, mib, minExtent)
	require.NoError(t, s.open(t, Elastic{}).Import("a", 0, bytes.NewReader(fill(1, 8192))))
	s.changes()
	p := s.open(t, Elastic{ReadOnly: true})
	for _, err := range []error{p.Create("b", 512), p.Delete("a"), p.Resize("a", 512), p.Snapshot(Pair{"a", "a@1"}), p.MoveToTrash("a")} {
		require.ErrorIs(t, err, block.ErrReadOnly)
	}
	d := use(t, p, "a")
	require.ErrorIs(t, block.Do(d, writeOf(2, 0, 512)), block.ErrReadOnly)
	require.Equal(t, fill(1, 8192), contentOf(t, d))
	require.NoError(t, d.Close())
	require.NoError(t, p.Freeze())
	require.NoError(t, p.Close())
	require.Empty(t, s.changes())
}

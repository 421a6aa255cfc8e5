package pool

import (
	"bytes"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// TestFollowerBesideWriter hands the pool over after every few steps, to a follower that reads all
// the time.
func TestFollowerBesideWriter(t *testing.T) {
	s := newSlabs(faulty.New(fill(0xee, small), faulty.Options{Late: true}), slab)
	require.NoError(t, CreateElastic(s, minExtent))
	account := unlimited()
	o := Elastic{Grow: s.grow, Account: account}
	p, want := s.open(t, o), content{}
	for list := steps(); len(list) > 0; {
		f, err := Follow(s, o)
		require.NoError(t, err)
		now := list[:min(len(list), 1+len(list)%17)]
		list = list[len(now):]
		written := background(func() error {
			for _, step := range now {
				if err := step(p, want); err != nil {
					return err
				}
			}
			return nil
		})
		for len(written) == 0 {
			require.NoError(t, f.CatchUp())
		}
		require.NoError(t, <-written)
		require.NoError(t, p.Freeze())
		s.changes()
		next, err := f.Activate()
		require.NoError(t, err)
		require.NoError(t, p.Close())
		require.Empty(t, s.changes())
		require.False(t, next.commits.rewriteJournal)
		p = next
		require.Equal(t, want, read(t, p))
		require.Empty(t, p.Check())
		p.check(t)
	}
	require.NoError(t, p.Close())
	require.Zero(t, account.Used())
	require.Equal(t, want, read(t, s.open(t, o)))
}

func TestHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := oldSlabs(t, 4*mib, minExtent)
		s.delay = time.Second
		p := s.open(t, Elastic{})
		d := withVolume(t, p, 4*mib)
		f, err := Follow(s, Elastic{})
		require.NoError(t, err)
		require.NoError(t, block.Do(d, writeOf(1, 0, 3*mib)))
		inFlight := async(d, writeOf(2, 3*mib, 512))
		synctest.Wait()
		require.NoError(t, p.Freeze())
		require.NoError(t, <-inFlight)
		s.changes()
		late, deleted := async(d, writeOf(3, 0, 512)), background(func() error { return p.Create("b", 512) })

		start := time.Now()
		next, err := f.Activate()
		require.NoError(t, err)
		require.Equal(t, s.delay, time.Since(start), "one round trip")
		require.Empty(t, late)
		p.Abandon()
		require.ErrorIs(t, <-late, block.ErrGone)
		require.ErrorIs(t, <-deleted, block.ErrGone)
		require.NoError(t, d.Close())
		require.NoError(t, p.Close())
		require.Empty(t, s.changes())

		d = use(t, next, "a")
		require.NoError(t, block.Do(d, writeOf(4, 3*mib+8192, 512)))
		require.NoError(t, block.Sync(d))
		require.Equal(t, p.commits.journal.generation, next.commits.journal.generation)
		want := contentOf(t, d)
		require.Equal(t, []byte{1, 2, 4}, []byte{want[0], want[3*mib], want[3*mib+8192]})
		require.True(t, bytes.Equal(want, contentOf(t, use(t, s.open(t, Elastic{}), "a"))))
	})
}

// TestActivateAfterTornChange: a follower whose writer did not freeze appends to no torn journal.
func TestActivateAfterTornChange(t *testing.T) {
	data := fill(0xee, small)
	s := newSlabs(ram.NewBytes(data, false), small)
	require.NoError(t, CreateElastic(s, minExtent))
	p, want := s.open(t, Elastic{}), content{}
	require.NoError(t, fresh("a", 4096)(p, want))
	before, j := maps.Clone(want), p.commits.journal
	require.NoError(t, fresh("b", 4096)(p, want))
	activate := func() *Pool {
		f, err := Follow(s, Elastic{})
		require.NoError(t, err)
		p, err := f.Activate()
		require.NoError(t, err)
		require.True(t, p.commits.rewriteJournal)
		return p
	}
	clear(data[j.blockOffset(j.area, 1, j.next):][:unit])
	require.Equal(t, want, read(t, activate()), "one copy of the last change")

	clear(data[j.blockOffset(j.area, 0, j.next):][:unit])
	j.format(data[j.blockOffset(j.area, 0, j.next+1):][:0], nil, j.next+1, 2)
	require.Equal(t, before, read(t, activate()), "the second half of a change")
}

// TestElasticDamage spoils each copy of the metadata, and then both.
func TestElasticDamage(t *testing.T) {
	data := golden(t, "testdata/pool-4.gz")
	open := func(places ...uint64) (*Pool, error) {
		spoiled := bytes.Clone(data)
		for _, at := range places {
			spoiled[at+100] ^= 1
		}
		return OpenElastic(ram.NewBytes(spoiled, true), Elastic{ReadOnly: true, Base: exampleBase()})
	}
	p, err := open()
	require.NoError(t, err)
	require.Empty(t, p.Check())
	want, j := read(t, p), p.commits.journal
	pairs := [][2]uint64{superblocks}
	for n := range j.next {
		pairs = append(pairs, [2]uint64{j.blockOffset(j.area, 0, n), j.blockOffset(j.area, 1, n)})
	}
	require.Greater(t, len(pairs), 3)
	for i, pair := range pairs {
		for _, at := range pair {
			p, err := open(at)
			require.NoError(t, err)
			require.Equal(t, want, read(t, p))
			require.Len(t, p.Check(), 1)
		}
		_, err = open(pair[:]...)
		if i < len(pairs)-1 { // the last change counts as cut
			require.ErrorIs(t, err, ErrDamaged)
		}
	}
}

func exampleBase() block.Disk { return ram.NewBytes(fill(0xbb, 16384), true) }

func TestElasticGolden(t *testing.T) {
	if *update {
		data := make([]byte, 3*slab)
		require.NoError(t, CreateElastic(ram.NewBytes(data, false), minExtent))
		p, err := OpenElastic(ram.NewBytes(data, false), Elastic{Base: exampleBase()})
		require.NoError(t, err)
		c := content{}
		for _, step := range []step{
			fresh("a", 20480), put("a", 1, 0, 512, block.Write), put("a", 0, 4096, 4096, block.WriteZeroes), newJournal,
			snapshot("a"), put("a", 2, 512, 512, block.Write), put("a", 0, 8192, 4096, block.WriteZeroes),
		} {
			require.NoError(t, step(p, c))
		}
		writeGolden(t, "testdata/pool-4.gz", data)
	}
	d := ram.NewBytes(golden(t, "testdata/pool-4.gz"), false)
	p, err := OpenElastic(d, Elastic{Base: exampleBase()})
	require.NoError(t, err)
	join := func(parts ...[]byte) []byte { return bytes.Join(parts, nil) }
	require.Equal(t, content{
		"a@1": join(fill(1, 512), fill(0xbb, 3584), fill(0, 4096), fill(0xbb, 8192), fill(0, 4096)),
		"a":   join(fill(1, 512), fill(2, 512), fill(0xbb, 3072), fill(0, 8192), fill(0xbb, 4096), fill(0, 4096)),
	}, read(t, p))
	_, err = Open(d)
	require.ErrorIs(t, err, ErrNewer)
	_, err = OpenElastic(ram.NewBytes(golden(t, "testdata/pool-3.gz"), false), Elastic{})
	require.ErrorIs(t, err, ErrNoPool)
}

func TestAbortReachesTheBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := oldSlabs(t, mib, minExtent).open(t, Elastic{Base: faulty.Hung(exampleBase())})
		d := withVolume(t, p, mib)
		read, write := async(d, transfer(block.Read, make([]byte, 512), 0)), async(d, writeOf(1, 0, 512))
		synctest.Wait()
		d.Abort(func(*block.Request) bool { return true })
		require.ErrorIs(t, <-read, block.ErrAborted)
		require.ErrorIs(t, <-write, block.ErrAborted)
		require.NoError(t, d.Close())
		p.check(t)
	})
}

// TestLostCacheExposesNothing: the journal is written before any flush has reached the disk.
func TestLostCacheExposesNothing(t *testing.T) {
	below := faulty.New(fill(0xee, small), faulty.Options{})
	require.NoError(t, CreateElastic(below, minExtent))
	p, err := OpenElastic(below, Elastic{})
	require.NoError(t, err)
	d := withVolume(t, p, 16384)
	require.NoError(t, block.Do(d, writeOf(1, 512, 8192)))
	require.NoError(t, d.pool.commits.commitShared())
	for range 10 {
		after, err := OpenElastic(ram.NewBytes(below.AfterCut(), false), Elastic{})
		require.NoError(t, err)
		require.Equal(t, contentOf(t, d), read(t, after)["a"])
	}
}

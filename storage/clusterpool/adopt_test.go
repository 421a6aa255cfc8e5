package clusterpool_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

// fill makes a volume of which so many MiB are written.
func (b *bed) fill(name string, copies int, mib uint64) {
	b.Helper()
	require.NoError(b, b.pool("a").CreateWith(name, 256<<20, copies))
	d := b.open("a", name)
	for at := uint64(0); at < mib<<20; at += 64 << 10 {
		b.put(d, at, 1)
	}
	require.NoError(b, d.Close())
}

// successor ends the cluster, and starts one with the node n.
func (b *bed) successor() *bed {
	b.Close()
	next := newBed(b.T, pooltest.Config{ID: 0xc4, Open: b.luns.Open}, "n")
	next.luns = b.luns
	return next
}

func (b *bed) tryAdoption(pool string, force bool, luns ...string) (*clusterpool.Adoption, error) {
	b.Helper()
	for _, name := range luns {
		require.NoError(b, b.nodes["n"].AdoptLUN(b.Context(), pool, clusterpool.NewLUN{Name: name}))
	}
	return b.nodes["n"].Adopt(b.Context(), pool, force)
}

// spoil overwrites a block of a LUN.
func (b *bed) spoil(lun string, offset uint64) {
	r, free, err := b.luns.Open(b.Context(), "other", &catalog.LUN{Name: lun}, 0)
	require.NoError(b, err)
	require.NoError(b, r.Register(b.Context(), 99))
	b.put(r, offset, 0xee)
	require.NoError(b, free())
}

func TestAdoptionStopsAtVolumeThatContinuesOnMissingLUN(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1", "x/2"}, func(b *bed) {
		b.fill("v", 1, 50)
		luns := b.volume("v").Legs[0].LUNs()
		first, second := b.state().LUNs[luns[0]].Name, b.state().LUNs[luns[1]].Name
		next := b.successor()
		_, err := next.tryAdoption("p", false, first)
		require.ErrorIs(b, err, clusterpool.ErrIncomplete)
		_, err = next.tryAdoption("p", false, second)
		require.NoError(b, err)
		next.expect(next.open("n", "v"), 49<<20, 1)
	})
}

func TestAdoptionKeepsWholeCopyBesideShortOne(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "x/2", "y/1"}, func(b *bed) {
		b.luns["y/1"].Grow(2 * lunSize)
		time.Sleep(time.Minute)
		b.fill("v", 2, 50)
		var first string
		for _, g := range b.volume("v").Legs {
			if g.Domain == "SAN x" {
				first = b.state().LUNs[g.Runs[0].LUN].Name
			}
		}
		next := b.successor()
		_, err := next.tryAdoption("p", true, first, "y/1")
		require.NoError(b, err)
		next.expect(next.open("n", "v"), 49<<20, 1)
	})
}

func TestLUNThatAdoptionLeftOutKeepsItsVolumes(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1", "y/1"}, func(b *bed) {
		b.fill("v", 1, 2)
		b.fill("w", 1, 2)
		b.fill("both", 2, 2)
		lunOf := func(name string) string { return b.state().LUNs[b.volume(name).Legs[0].Runs[0].LUN].Name }
		first, second := lunOf("v"), lunOf("w")
		next := b.successor()
		_, err := next.tryAdoption("p", true, first)
		require.NoError(b, err)
		require.ErrorContains(b, next.nodes["n"].AdoptLUN(b.Context(), "p", clusterpool.NewLUN{Name: second}), "another name")
		_, err = next.tryAdoption("q", false, second)
		require.ErrorContains(b, err, "volume both cannot be used: it is in pool p already")
		_, err = next.tryAdoption("q", true)
		require.NoError(b, err)
		d, err := next.nodes["n"].Pool("q").Volume("w")
		require.NoError(b, err)
		defer d.Close()
		next.expect(d, 1<<20, 1)
	})
}

func TestAdoptionAfterDamageToOneSlotOfHeader(t *testing.T) {
	for _, slot := range []uint64{0, slab.SecondHeader} {
		inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
			require.NoError(b, b.pool("a").Create("v", volumeSize))
			b.spoil("x/1", slab.Size(b.state().Pools["p"].Slab).Offset(b.volume("v").Legs[0].Runs[0].First)+slot)
			a, err := b.successor().tryAdoption("p", false, "x/1")
			require.NoError(b, err)
			require.Equal(b, 1, a.Volumes)
		})
	}
}

// x is lost with the cluster while y is half resynced. z has been stale since before that.
func TestAdoptionRefusesAHalfResyncedCopy(t *testing.T) {
	const z = "z/1"
	for _, luns := range [][]string{{y}, {y, z}, {x, y}} {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(2 * never) })
			all := pooltest.Storage{}
			for _, name := range []string{x, y, z} {
				all[name] = pooltest.NewLUN(pooltest.Standard, name, lunSize)
			}
			b := newBed(t, pooltest.Config{Open: all.Open, ResyncRate: megabyte / 4}, "a", "b", "c")
			b.luns = all
			b.makePool(3, x, y, z)
			d := b.create("a", "v")
			b.fillRange(d, 0, 3*megabyte, 1)
			all[z].SetPower(false)
			all[y].SetBroken(true)
			b.fillRange(d, 0, 6*megabyte, 2)
			all[y].SetBroken(false)
			b.await("a part of the resync", time.Minute, func() bool { return b.progress().Copied > megabyte })
			next := b.successor()
			all[z].SetPower(true)

			_, err := next.tryAdoption("p", false, luns...)
			want := map[byte]int{2: 6 * megabyte / blockSize, 0: 2 * megabyte / blockSize}
			if luns[0] == x {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, clusterpool.ErrIncomplete)
				a, err := next.tryAdoption("p", true)
				require.NoError(t, err)
				if len(luns) == 1 {
					require.Contains(t, a.Warnings[0], "was being resynced")
					require.Nil(t, next.volume("v"))
					next.check("n")
					return
				}
				want = map[byte]int{1: 3 * megabyte / blockSize, 0: 5 * megabyte / blockSize}
			}
			counts, _ := census(next.open("n", "v"))
			require.Equal(t, want, counts, "%v", luns)
		})
	}
}

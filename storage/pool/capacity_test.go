package pool

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// crowd makes a volume "big" in one piece with two snapshots, overwrites a part of it, and takes
// snapshots of a fragmented volume until one is refused.
func (g *guests) crowd(overwritten int) {
	big, small := g.percent(35), g.percent(3)
	g.create("big", big)
	g.create("small", small)
	g.write("big", inOrder(big))
	g.snapshot("big")
	g.snapshot("big")
	g.write("big", g.random.Perm(big)[:big*overwritten/100])
	g.write("small", g.random.Perm(small))
	for g.snapshot("small") != "" {
	}
}

// TestDeletingASnapshotShrinksTheState: the other snapshot is left with extents that it shares
// between extents that it does not.
func TestDeletingASnapshotShrinksTheState(t *testing.T) {
	g := newGuests(t, 64<<20, 1)
	g.crowd(50)
	before := g.pool.meta.state.dump().count
	g.delete("big@1")
	require.Less(t, g.pool.meta.state.dump().count, before)
	g.reopen()
	require.EqualValues(t, 2, g.format())
}

// TestWritesGoOnAfterSnapshots: the pool has version 3 only while its state needs that.
func TestWritesGoOnAfterSnapshots(t *testing.T) {
	g := newGuests(t, 16<<20, 1)
	g.crowd(0)
	g.reopen()
	require.EqualValues(t, 2, g.format())
	g.write("big", g.random.Perm(len(g.model["big"])))
	g.create("rest", g.percent(100))
	g.write("rest", g.random.Perm(g.percent(100)))
	g.reopen()
	require.Zero(t, g.pool.unused())
	require.EqualValues(t, 3, g.format())
	g.delete("rest")
	g.delete("big")
	g.reopen()
	require.EqualValues(t, 2, g.format())
}

// TestVolumesThatShareASnapshot: each volume that is reverted to the same snapshot can come to
// lie in as many pieces as that has extents, without taking any space.
func TestVolumesThatShareASnapshot(t *testing.T) {
	g := newGuests(t, 8<<20, 1)
	n := g.percent(90)
	g.create("a", n)
	g.write("a", inOrder(n))
	s := g.snapshot("a")
	var clones []string
	for i := 0; ; i++ {
		name := fmt.Sprint("clone", i)
		g.create(name, 1)
		if !g.revert(name, s) {
			break
		}
		require.Less(t, i, 100)
		clones = append(clones, name)
	}
	require.NotEmpty(t, clones)
	require.True(t, g.revert(clones[0], s), "it has these extents already")
	for _, name := range clones {
		g.discard(name, slices.DeleteFunc(inOrder(n), func(i int) bool { return i%2 == 0 }))
	}
	g.reopen()
}

// TestAnyAcceptedSequence: whatever was accepted, the pool opens with all its data, and writes
// fail only when every extent is in use.
func TestAnyAcceptedSequence(t *testing.T) {
	for seed := range uint64(tier.Pick(8, 20, 500)) {
		synctest.Test(t, func(t *testing.T) { // the trash is ordered by time
			t.Log("seed", seed)
			g := newGuests(t, 8<<20, seed)
			for range 60 {
				g.step()
				g.checkSpace()
			}
			g.reopen()
		})
	}
}

// step does one random thing.
func (g *guests) step() {
	var volumes, snapshots []string
	for _, name := range slices.Sorted(maps.Keys(g.model)) {
		if strings.Contains(name, "@") {
			snapshots = append(snapshots, name)
		} else {
			volumes = append(volumes, name)
		}
	}
	pick := func(list []string) string { return list[g.random.IntN(len(list))] }
	action := g.random.IntN(16)
	if len(volumes) == 0 || action == 0 {
		g.named++
		g.create(fmt.Sprint(strings.Repeat("v", 1+g.random.IntN(50)), g.named), g.percent(5+g.random.IntN(60)))
		return
	}
	v := pick(volumes)
	size := len(g.model[v])
	some := g.random.Perm(size)[:g.random.IntN(size+1)]
	switch {
	case action <= 3:
		g.write(v, some)
	case action == 4:
		g.write(v, inOrder(size))
	case action == 5:
		g.discard(v, some)
	case action == 6:
		g.snapshot(v)
	case action == 7:
		for i := 0; i < 30 && len(g.model) < 200 && g.snapshot(v) != ""; i++ {
		}
	case action == 8:
		next := make([]uint32, g.percent(5+g.random.IntN(60)))
		copy(next, g.model[v])
		g.trashing(v, func() error { return g.pool.ResizeKeeping(v, uint64(len(next))*minExtent) })
		g.become(v, next)
	case action == 9 && len(volumes) > 2:
		g.delete(v)
	case action <= 11 && len(snapshots) > 0:
		g.delete(pick(snapshots))
	case action == 12 && len(snapshots) > 0:
		g.revert(v, pick(snapshots))
	case action == 13:
		g.trashing(v, func() error { return g.pool.MoveToTrash(v) })
		g.become(v, nil)
	case action == 14:
		g.restore()
	default:
		g.reopen()
	}
}

// TestWorstCaseFits packs the largest state that is accepted: all volumes, with the longest
// names, and every extent a run of its own.
func TestWorstCaseFits(t *testing.T) {
	for _, size := range []uint64{small, 64 << 20} {
		l, err := plan(size, minExtent, [16]byte{})
		require.NoError(t, err)
		d := demand{volumes: baseVolumes}
		require.True(t, l.holds(d), "a pool without snapshots refuses no volume")
		for l.holds(d) {
			d.runs++
		}
		s := emptyState(&l)
		for id := range uint32(baseVolumes) {
			require.NoError(t, s.define(nil, id, 1<<20, 0, fmt.Sprintf("%0*d", maxName, id)))
		}
		for i := range l.extents + uint32(d.runs) - 1 {
			require.NoError(t, s.claim(s.volumes[i%baseVolumes], i/baseVolumes*2, i%l.extents, 1, true))
		}
		require.LessOrEqual(t, len(s.pack().blocks), l.stateBlocks())
	}
}

// TestPlainStatesLeaveRoom: a pool of version 2 may have been filled with snapshots up to what
// plain records can hold. Its guests can still use every extent.
func TestPlainStatesLeaveRoom(t *testing.T) {
	for size := uint64(1 << 30); size <= 32<<40; size *= 2 {
		l, err := plan(size, DefaultExtent(size), [16]byte{})
		require.NoError(t, err)
		plain := (l.stateBlocks() - baseVolumes/volumesPerBlock) * mapsPerBlock
		long := int(l.extents) / maxRun * baseVolumes // runs that packing cuts
		require.True(t, l.holds(demand{volumes: baseVolumes, runs: plain + long}), "%d bytes", size)
	}
}

func TestLongRunsArePackedInParts(t *testing.T) {
	l := layout{extent: minExtent, extents: maxExtents - 1}
	const count = 2*maxRun + 1
	s, again := emptyState(&l), emptyState(&l)
	require.NoError(t, s.define(nil, 7, (maxExtents-1)*minExtent, 0, "a"))
	require.NoError(t, s.claim(s.volumes[7], maxExtents-1-count, maxExtents-2-count, count, false))
	require.Equal(t, 3, s.volumes[7].packedRuns())
	require.NoError(t, again.replay(s.pack().blocks[0]))
	require.Equal(t, s.dump().blocks, again.dump().blocks)
}

// TestPowerCutWhileTheVersionChanges: no layout of version 2 is ever found with packed records.
func TestPowerCutWhileTheVersionChanges(t *testing.T) {
	first := sharing(t)
	for cut, done := 1, false; !done; cut++ {
		d := faulty.New(first, faulty.Options{CutAt: cut, Seed: uint64(cut)})
		p, err := Open(d)
		done = err == nil && p.commits.restart(p.meta.state.pack()) == nil && p.commits.restart(p.meta.state.dump()) == nil
		for range 4 {
			after := ram.NewBytes(d.AfterCut(), false)
			l, err := readLayout(after)
			require.NoError(t, err)
			j := journal{layout: l, below: after}
			s, err := j.recover(nil)
			require.NoError(t, err, "cut at %d", cut)
			require.Equal(t, 1, s.sharedExtents())
			a := areaReader{journal: &j, area: j.area}
			_, err = a.begin()
			require.NoError(t, err)
			b, err := a.block(0)
			require.NoError(t, err)
			if slices.Equal(b.records, s.pack().blocks[0]) {
				require.EqualValues(t, versionPacked, l.version, "cut at %d", cut)
			}
		}
	}
}

// TestCloseLeavesTheOldestVersion: the next to open the pool may be an older Ringo.
func TestCloseLeavesTheOldestVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuests(t, 64<<20, 1)
		n := g.percent(95)
		g.create("a", n)
		g.write("a", g.random.Perm(n))
		require.NoError(t, g.pool.ResizeKeeping("a", uint64(n-1)*minExtent))
		g.pool = reopened(t, g.pool)
		require.NoError(t, g.pool.Close())
		require.EqualValues(t, 3, g.format())
		time.Sleep(Retention)
		require.NoError(t, g.pool.Close())
		require.EqualValues(t, 2, g.format())
	})
}

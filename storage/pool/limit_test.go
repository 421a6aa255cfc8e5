package pool

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/storage/block"
	"ringo/storage/ram"
)

func TestVolumeLimitFollowsThePoolsSize(t *testing.T) {
	for size, want := range map[uint64]int{64 << 20: 1024, 1 << 30: 1836, 100 << 30: 31467, 300 << 30: 23766, 1 << 40: 65536} {
		l, err := plan(size, DefaultExtent(size), [16]byte{})
		require.NoError(t, err)
		require.Equal(t, want, l.volumeLimit(), "%d MiB", size>>20)
		require.True(t, l.holds(demand{volumes: want, runs: want}), "%d MiB", size>>20)
	}
}

// storesManyFlag reports whether earlier releases take a pool for a newer one.
func storesManyFlag(t *testing.T, d block.Disk) bool {
	l, err := readLayout(d)
	require.NoError(t, err)
	return l.many
}

// fillWithVolumes creates volumes with the longest names until the pool has n.
func fillWithVolumes(t *testing.T, p *Pool, n int) {
	for i := p.Usage().Volumes; i < n; i++ {
		require.NoError(t, p.Create(longName(i), 64<<20))
	}
}

func longName(i int) string { return fmt.Sprintf("%0*d", maxName, i) }

func TestPoolFullOfVolumes(t *testing.T) {
	below := ram.NewBytes(make([]byte, 64<<20), false)
	p := create(t, below)
	fillWithVolumes(t, p, baseVolumes)
	err := p.Create("more", 512)
	require.ErrorIs(t, err, ErrVolumeLimit)
	require.ErrorContains(t, err, "finalize the upgrade")
	require.False(t, storesManyFlag(t, below))

	p.AllowManyVolumes(always)
	limit := p.Usage().VolumeLimit
	require.Greater(t, limit, 1700)
	fillWithVolumes(t, p, limit)
	require.True(t, storesManyFlag(t, below))
	for _, err := range []error{
		p.CheckRoom(1), p.Create("more", 512), p.Link(longName(0), "more"), p.Snapshot(Pair{longName(0), "more"}),
		p.Keep("more", 512, func(block.Disk) error { panic("the work has begun") }),
	} {
		require.ErrorIs(t, err, ErrVolumeLimit)
		require.ErrorContains(t, err, "move volumes to another pool")
		require.Equal(t, errcode.NoSpace, errcode.Find(err).Code)
	}

	// Guests can still give each extent a run of its own, which only packed records hold beside these names.
	d, data := use(t, p, longName(0)), fill(7, minExtent)
	for i := range uint64(p.extents) {
		require.NoError(t, block.WriteAt(d, data, (64<<20)-(i+1)*minExtent))
	}
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
	p, err = Open(below)
	require.NoError(t, err)
	require.Len(t, p.Volumes(), limit, "it opens whole, whatever is allowed")
	require.Empty(t, p.Check())

	p.AllowManyVolumes(always)
	require.NoError(t, p.MoveToTrash(longName(1)))
	require.NoError(t, p.Create("more", 512))
	for _, v := range p.Volumes()[baseVolumes:] {
		require.NoError(t, p.Delete(v.Name))
	}
	require.NoError(t, p.Close())
	require.False(t, storesManyFlag(t, below), "earlier releases can open it again")
}

// TestClonesLeaveRoomForWrites: snapshots have taken the journal while the pool had few volumes.
func TestClonesLeaveRoomForWrites(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, 64<<20), false))
	p.AllowManyVolumes(always)
	require.NoError(t, p.Create("empty", 512))
	require.NoError(t, p.Create("a", 4<<20))
	d := use(t, p, "a")
	for i := range uint64(400) {
		require.NoError(t, block.WriteAt(d, fill(1, minExtent), 2*i*minExtent))
	}
	require.NoError(t, d.Close())
	var err error
	for i := 0; err == nil; i++ {
		err = p.Snapshot(Pair{"a", fmt.Sprint("a@", i)})
	}
	u := p.Usage()
	require.Greater(t, u.Runs, u.RunLimit*9/10)
	err = nil
	for i := 0; err == nil; i++ {
		err = p.Link("empty", longName(i))
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.True(t, p.holds(p.admission.demand(0)))
}

// TestThousandVMsWithTenSnapshots: each snapshot of a VM takes a second place for its checkpoint.
func TestThousandVMsWithTenSnapshots(t *testing.T) {
	below := newHollow(t, 512<<30)
	require.NoError(t, (&journal{layout: below.layout, below: below}).restart(new(records)))
	p, err := Open(below)
	require.NoError(t, err)
	p.AllowManyVolumes(always)
	for i := range 1000 {
		name := fmt.Sprint("vm", i)
		require.NoError(t, p.Create(name, 1<<30))
		d := use(t, p, name)
		require.NoError(t, block.WriteAt(d, fill(1, 512), uint64(i)*p.extent))
		require.NoError(t, d.Close())
	}
	pairs := make([]Pair, 1000)
	for n := range 20 {
		for i := range pairs {
			pairs[i] = Pair{fmt.Sprint("vm", i), fmt.Sprint("vm", i, "@", n)}
		}
		require.NoError(t, p.Snapshot(pairs...))
	}
	p, err = Open(below)
	require.NoError(t, err)
	u := p.Usage()
	require.Equal(t, [2]int{21000, 20000}, [2]int{u.Volumes, u.Snapshots})
	require.NoError(t, p.Close())
}

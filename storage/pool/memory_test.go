package pool

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

// TestChargeIsTheHeap: but for buffers that are not needed yet. Opening takes little more, and
// snapshots share what has not changed.
func TestChargeIsTheHeap(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	x := population{volumes: 2, extents: 400 << 10, run: 8, snapshots: 7}
	d := x.store(t, 1<<40)
	account, base := unlimited(), liveHeap()
	p, beyond := d.measured(t, account, base)
	require.Less(t, beyond, int64(2*mib))
	idle := journalBytes + parallelCopies*mib
	require.Less(t, int(account.Used())-idle, 2*4*int(x.volumes*x.extents), "less than twice the volumes' own maps")
	require.InDelta(t, int(account.Used())-idle, liveHeap()-base, mib/4)

	v := use(t, p, "v0")
	before := account.Used()
	for n := uint64(0); n < uint64(x.extents); n += leafSize { // a copy of each leaf
		require.NoError(t, block.WriteAt(v, fill(1, 512), n*mib))
	}
	require.NoError(t, block.Sync(v))
	require.LessOrEqual(t, account.Used()-before, 4*uint64(p.extents), "only reference counts were not charged beforehand")
	require.InDelta(t, account.Used()-journalBytes, liveHeap()-base, mib/4)
	require.NoError(t, v.Close())
	require.NoError(t, p.Close())
	require.Zero(t, account.Used())
}

func TestVolumesKeepNoBuffers(t *testing.T) {
	p, err := Open(population{run: 1}.store(t, 1<<40))
	require.NoError(t, err)
	base := liveHeap()
	for i := range 20 {
		name := fmt.Sprint("v", i)
		require.NoError(t, p.Create(name, 20<<30))
		d := use(t, p, name)
		require.NoError(t, block.WriteAt(d, fill(1, 512), 0))
		require.NoError(t, p.Snapshot(Pair{name, name + "@1"}))
		require.NoError(t, block.WriteAt(d, fill(1, 512), 0))
	}
	require.Less(t, liveHeap()-base, int64(parallelCopies+1)*mib)
	p.check(t)
}

// TestOutOfMemory: administrators are refused and nothing changes, while guests go on.
func TestOutOfMemory(t *testing.T) {
	const limit, size = 8 * mib, 50 * leafSize * minExtent
	below := ram.NewBytes(make([]byte, small), false)
	require.NoError(t, Create(below, minExtent))
	account := budget.Fixed(limit)
	p, err := OpenCharged(below, account)
	require.NoError(t, err)
	for _, name := range []string{"a", "idle"} {
		require.NoError(t, p.Create(name, size))
	}
	require.NoError(t, p.Create("tiny", 512))
	require.NoError(t, p.Snapshot(Pair{"idle", "idle@1"}))
	a := use(t, p, "a")
	volumes, rest := p.Volumes(), limit-account.Used()
	require.True(t, account.Take(rest))
	_, err = p.Volume("idle")
	for _, err := range []error{
		err, p.Create("b", 512), p.Resize("a", 2*size), p.ResizeKeeping("a", 512), p.Snapshot(Pair{"a", "a@1"}),
		p.Revert(Pair{"tiny", "idle@1"}), p.Copy("idle", "copy", CopyOptions{}),
	} {
		require.ErrorIs(t, err, budget.ErrExceeded)
		require.Regexp(t, `needs \d+ KiB more`, err.Error())
	}
	require.Equal(t, volumes, p.Volumes())
	require.EqualValues(t, size, a.Info().Size)
	for at := uint64(0); at < size; at += leafSize * minExtent {
		require.NoError(t, block.WriteAt(a, fill(1, 512), at))
	}
	require.EqualValues(t, limit, account.Used())
	p.check(t)
	require.NoError(t, a.Close())
	needs := account.Used() - rest
	require.NoError(t, p.Close())

	for _, limit := range []uint64{0, needs - 1} {
		account = budget.Fixed(limit)
		_, err = OpenCharged(below, account)
		require.ErrorIs(t, err, budget.ErrExceeded)
		require.NotErrorIs(t, err, ErrDamaged)
		require.Zero(t, account.Used())
	}
	_, err = OpenCharged(below, budget.Fixed(needs))
	require.NoError(t, err)
}

// TestLargestVolume: versions 1 and 2 end one sector before it.
func TestLargestVolume(t *testing.T) {
	const size = maxExtents * minExtent
	g := newGuests(t, small, 1)
	require.ErrorIs(t, g.pool.Create("a", size+512), block.ErrRange)
	require.NoError(t, g.pool.Create("a", size))
	require.EqualValues(t, versionPacked, g.format())
	require.NoError(t, block.WriteAt(use(t, g.pool, "a"), fill(1, 512), size-512))
	require.NoError(t, g.pool.Snapshot(Pair{"a", "a@1"}))
	p, err := Open(ram.NewBytes(g.data, false))
	require.NoError(t, err)
	require.EqualValues(t, versionPacked, g.format())
	d := use(t, p, "a@1")
	require.Equal(t, [][2]uint64{{size - minExtent, size}}, disktest.Data(t, d))
	require.NoError(t, d.Close())
	require.NoError(t, p.Delete("a@1"))
	require.NoError(t, p.Resize("a", size-512))
	require.NoError(t, p.Close())
	require.EqualValues(t, versionSnapshots, g.format())
}

// TestIdleElasticPoolsAreSmall, on a disk of 64 TiB.
func TestIdleElasticPoolsAreSmall(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	const count = 100
	d := sequential(t, mib, 1<<30)
	account, base := unlimited(), liveHeap()
	var disks []*Disk
	for range count {
		p, err := OpenElastic(d, Elastic{Account: account})
		require.NoError(t, err)
		require.NoError(t, p.Resize("a", 100<<30))
		disks = append(disks, use(t, p, "a"))
	}
	live := (liveHeap() - base) / count
	require.Less(t, live, int64(24<<10))
	require.InDelta(t, live, account.Used()/count, 8<<10)
	runtime.KeepAlive(disks)
}

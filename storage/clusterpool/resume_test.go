package clusterpool_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// resyncBytes is the data of the volume of inResync.
const resyncBytes = 6 * megabyte

// inResync runs a test when node a has resynced more than half of the copy of v on y, which was full
// of ones. Afterwards that copy must have what want says for each block, by default a two.
func inResync(t *testing.T, f func(b *bed, d *clusterpool.Disk) *clusterpool.Disk, want map[uint64]byte) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{x: pooltest.NewLUN(pooltest.Standard, "x", lunSize), y: pooltest.NewLUN(pooltest.Standard, "y", lunSize)}
		b := newBed(t, pooltest.Config{Open: luns.Open, ResyncRate: megabyte / 4}, "a", "b", "c")
		b.luns = luns
		b.setRules(x)
		b.setRules(y)
		b.makePool(2, x, y)
		d := b.create("a", "v")
		b.fillRange(d, 0, resyncBytes, 1)
		luns[y].SetBroken(true)
		b.fillRange(d, 0, resyncBytes, 2)
		luns[y].SetBroken(false)
		b.await("half of the resync", time.Minute, func() bool { return b.progress().Copied > resyncBytes/2 })
		d = f(b, d)
		b.awaitCopies(2)
		luns[x].SetPower(false)
		for at := uint64(0); at < resyncBytes; at += 16 * blockSize {
			b.expect(d, at, max(want[at], 2))
		}
	})
}

func (b *bed) progress() catalog.Resync {
	for _, g := range b.volume("v").Legs {
		if g.Resync != nil {
			return *g.Resync
		}
	}
	return catalog.Resync{}
}

// resyncLength waits for the new owner's first report, and returns how much it has to copy.
func (b *bed) resyncLength() uint64 {
	b.await("a report", time.Minute, func() bool { return b.progress().Copied > 0 })
	return b.progress().Total
}

// holdResync keeps the new owner from beginning its resync.
func (b *bed) holdResync() { b.loseUpdates(func(u *catalog.Update) bool { return u.Resync != nil }) }

func TestResyncGoesOnAfterAMigration(t *testing.T) {
	const early, late = 0, megabyte
	inResync(t, func(b *bed, d *clusterpool.Disk) *clusterpool.Disk {
		to := b.arrive("b")
		b.put(d, early, 3)
		b.holdResync()
		b.handOver(d, to, "b")
		b.put(to, late, 4) // to x alone, behind the progress
		b.Cluster.Log.SetFate(prompt)
		require.LessOrEqual(b, b.resyncLength(), uint64(resyncBytes*3/4))
		return to
	}, map[uint64]byte{early: 3, late: 4})
}

func TestResyncStartsOverAfterAnOwnerThatDidNotGoOn(t *testing.T) {
	inResync(t, func(b *bed, d *clusterpool.Disk) *clusterpool.Disk {
		b.holdResync()
		between := b.arrive("b")
		b.handOver(d, between, "b")
		b.put(between, 0, 3)
		last := b.arrive("c")
		b.handOver(between, last, "c")
		b.Cluster.Log.SetFate(prompt)
		require.GreaterOrEqual(b, b.resyncLength(), uint64(resyncBytes))
		return last
	}, map[uint64]byte{0: 3})
}

func TestResyncStartsOverAfterAFailover(t *testing.T) {
	inResync(t, func(b *bed, d *clusterpool.Disk) *clusterpool.Disk {
		b.setRules(y, firstWrite(fillHead(3), pooltest.Timing{Send: never}))
		startWrite(d, 0, 3)
		b.powerCut("a")
		return b.failOver("b")
	}, map[uint64]byte{0: 3})
}

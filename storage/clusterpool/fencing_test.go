package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// The tests in this file and in mirror_test.go are the interleavings of
// docs/internals/cluster-pools.md. rules_test.go shows that each fails without its rule.

const x, y = "x/1", "y/1"

// onTgt runs a test in which the node a has the volume v open, whose first block is 1.
func onTgt(t *testing.T, luns []string, f func(b *bed, d *clusterpool.Disk)) {
	inBed(t, pooltest.Tgt, len(luns), luns, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		f(b, d)
	})
}

// stays writes 3 to the first block, and requires that no older write follows it.
func (b *bed) stays(d block.Disk, meanwhile func()) {
	b.Helper()
	b.put(d, 0, 3)
	meanwhile()
	time.Sleep(30 * time.Second)
	b.expect(d, 0, 3)
}

func nothing() {}

func TestHungNodeWakesWithWritesQueued(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.isolate("a", true)
		b.luns[x].SetCut("a", true)
		late := startWrite(d, 0, 2)
		b.stays(b.failOver("b"), func() { b.luns[x].SetCut("a", false) })
		b.isolate("a", false)
		require.Error(b, <-late)
	})
}

func TestFencedNodeReconnectsAndRegisters(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.isolate("a", true)
		b.luns[x].SetCut("a", true)
		time.Sleep(5 * time.Second)
		late := startWrite(d, 0, 2)
		b.stays(b.failOver("b"), func() { b.luns[x].SetCut("a", false) })
		b.isolate("a", false)
		require.ErrorIs(b, <-late, block.ErrFenced)
	})
}

func TestTargetRestartsAndForgetsReservations(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.isolate("a", true)
		b.stays(b.failOver("b"), func() {
			b.luns[x].SetPower(false)
			startWrite(d, 0, 2)
			b.luns[x].SetPower(true)
		})
		require.NotZero(b, b.luns[x].Fences().Owner)
	})
}

// lingering has the write of a block of 2 stay in the task set for 7 s, and each preemption take 6 s.
func lingering() []rule {
	return []rule{firstWrite(fillHead(2), pooltest.Timing{Run: 7 * time.Second}), steps("preempt", pooltest.Timing{Send: 6 * time.Second})}
}

func TestWriteOnDeadPathLandsAfterNewerOne(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.setRules(x, lingering()...)
		first := startWrite(d, 0, 2)
		b.luns[x].SetCut("a", true)
		require.NoError(b, <-first)
		b.stays(d, nothing)
	})
}

func TestFencingNodeDiesBetweenPreemptAndReset(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.setRules(x, lingering()[0], steps("reset", pooltest.Timing{Send: never}, "b"))
		startWrite(d, 0, 2)
		b.powerCut("a")
		keys := len(b.luns[x].Fences().Keys)
		b.move("c", false)
		b.await("a preemption", 100*time.Millisecond, func() bool { return len(b.luns[x].Fences().Keys) < keys })
		b.powerCut("b")
		b.stays(b.open("c", "v"), nothing)
	})
}

func TestStaleNodePreemptsLate(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, _ *clusterpool.Disk) {
		b.setRules(x, steps("preempt", pooltest.Timing{Send: 8 * time.Second}, "b"))
		b.powerCut("a")
		b.move("a", false)
		time.Sleep(time.Second)
		b.nodes["a"] = b.Start("a", "")
		d := b.open("a", "v")
		route := b.lun(x).Routes["a"]
		b.stays(d, nothing)
		b.put(d, 0, 4)
		require.Equal(b, route, b.lun(x).Routes["a"], "the node has kept its new route")
	})
}

func TestPeerDiesWithForwardedWrites(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		peer := b.redirect("a", x)
		b.setRules(x, lingering()[0])
		first := startWrite(d, 0, 2)
		b.powerCut(peer)
		require.NoError(b, <-first)
		b.stays(d, nothing)
	})
}

func TestRedirectedNodeDiesAndPeerHoldsWrites(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		b.redirect("a", x)
		b.setRules(x, firstWrite(fillHead(2), pooltest.Timing{Send: 500 * time.Millisecond}))
		startWrite(d, 0, 2)
		b.powerCut("a")
		resets := b.luns[x].Resets()
		b.stays(b.failOver("c"), nothing)
		require.Equal(b, resets, b.luns[x].Resets(), "a peer that answers is not fenced")
	})
}

// abortInDoubt leaves a write in the task set whose connection is lost, and which the VM has taken back.
func (b *bed) abortInDoubt(d *clusterpool.Disk) {
	b.setRules(x, lingering()...)
	first := startWrite(d, 0, 2)
	b.luns[x].SetCut("a", true)
	time.Sleep(3500 * time.Millisecond)
	d.Abort(func(*block.Request) bool { return true })
	require.ErrorIs(b, <-first, block.ErrAborted)
}

func TestMigrationWithWriteUnanswered(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		next := b.arrive("b")
		b.abortInDoubt(d)
		b.handOver(d, next, "b")
		b.stays(next, nothing)
	})
}

func TestDeletionWithWriteUnanswered(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		slabs := b.volume("v").Legs[0].FirstRuns(1)
		b.abortInDoubt(d)
		require.NoError(b, d.Close())
		require.NoError(b, b.pool("b").Delete("v"))
		b.await("free slabs", time.Minute, func() bool { return len(b.state().Volumes) == 0 })
		next := b.create("b", "v")
		require.Equal(b, slabs, b.volume("v").Legs[0].FirstRuns(1))
		b.stays(next, nothing)
	})
}

func TestCrashBetweenGrantAndLabel(t *testing.T) {
	inBed(t, pooltest.Tgt, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.setRules(x, func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Send: never}, c.Node == "a" && c.Op == block.Write && string(c.Head()[:8]) == "RINGOSLB"
		})
		b.put(d, 0, 1)
		b.await("a grant", time.Second, func() bool { return b.volume("v").Length > 1 })
		b.powerCut("a")
		d = b.failOver("b")
		for at := uint64(0); at < 2<<20; at += 64 << 10 {
			b.put(d, at, 2)
		}
		b.Close()
		next := b.adopt(x)
		next.expect(next.open("n", "v"), 2<<20-64<<10, 2)
	})
}

func TestOldClusterLivesDuringAdoption(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		next := b.adopt(x)
		adopted := next.open("n", "v")
		next.expect(adopted, 0, 1)
		next.stays(adopted, func() { startWrite(d, 0, 2) })
		require.ErrorContains(b, d.Waiting(), `it belongs to pool "p" of another cluster now`)
	})
}

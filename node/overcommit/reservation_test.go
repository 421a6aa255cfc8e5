package overcommit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/budget"
)

// grab touches up to n bytes, until it would have to wait. No time passes, so nothing is reclaimed.
func (v *testVM) grab(n uint64) {
	for g := memory.GPA(0); g < memory.GPA(n) && v.space.Fault(g, memory.Read) == nil; g += pageSize {
	}
}

// reserve admits a reserved VM, until the test ends.
func (n *testNode) reserve(size uint64) {
	heap := budget.Fixed(0)
	require.NoError(n.t, n.env.Memory.Reserve(size, 0, heap))
	n.t.Cleanup(func() { n.env.Memory.Release(size, 0, heap) })
}

func TestAStartedReservationIsNotLent(t *testing.T) {
	for _, before := range []uint64{0, 62 * mibs} {
		onNode(t, 72*mibs, 0, 72*mibs, func(n *testNode) {
			v := n.start(spec(72*mibs, 4*mibs))
			v.grab(before)
			n.reserve(8 * mibs)
			require.NoError(t, n.AwaitReservations())
			v.grab(72 * mibs)
			require.LessOrEqual(t, int(v.space.Used()), 64*mibs, "after %d bytes", before)
		})
	}
}

func TestARaisedMinimumIsUsedOnlyOnceItIsReclaimed(t *testing.T) {
	onNode(t, 32*mibs, 0, 64*mibs, func(n *testNode) {
		n.reserve(8 * mibs) // and not touched yet
		holder, raised := n.start(spec(24*mibs, 2*mibs)), n.start(spec(16*mibs, 2*mibs))
		raised.grab(4 * mibs)
		holder.grab(24 * mibs)
		require.NoError(t, raised.Update(12*mibs, 20, 100))
		raised.grab(12 * mibs)
		holder.grab(24 * mibs)
		require.LessOrEqual(t, int(holder.space.Used()+raised.space.Used()), 24*mibs)

		time.Sleep(3 * balanceTime) // the holder's pages are zeros
		holder.grab(24 * mibs)
		n.reserve(8 * mibs)
		n.refresh()
		raised.grab(12 * mibs)
		require.EqualValues(t, 12*mibs, raised.space.Used(), "a later debt of the pool does not concern it")
	})
}

func TestAStartWaitsAlthoughAnotherAddsToTheDebt(t *testing.T) {
	onNode(t, 32*mibs, 0, 0, func(n *testNode) {
		n.pool.lent.Add(32 * mibs)
		n.reserve(8 * mibs)
		go func() {
			time.Sleep(time.Second)
			n.reserve(24 * mibs)
			for range 16 {
				time.Sleep(5 * time.Second)
				n.pool.lent.Add(-2 * mibs)
			}
		}()
		require.NoError(t, n.AwaitReservations())
	})
}

func TestVMsPageWithinTheirReservationsSideBySide(t *testing.T) {
	onNode(t, 20*mibs, 64*mibs, 0, func(n *testNode) {
		first, second := n.start(spec(32*mibs, 16*mibs)), n.start(spec(8*mibs, 4*mibs))
		first.use(16 * mibs)
		second.use(4 * mibs)
		time.Sleep(2 * time.Second)
		done := first.background(32 * mibs)
		time.Sleep(150 * time.Microsecond)
		second.use(4*mibs + pageSize)
		evicted := first.Status().Evicted
		<-done
		require.Less(t, int(evicted), 4*mibs, "the second has had its turn")
	})
}

func TestThePinQuotaFollowsTheMinimum(t *testing.T) {
	onNode(t, 32*mibs, 32*mibs, 0, func(n *testNode) {
		v := n.start(spec(24*mibs, 16*mibs))
		require.NoError(t, v.Update(2*mibs, 20, 100))
		require.EqualValues(t, mibs, v.space.PinPart(16*mibs))
	})
}

func TestCompressionRepaysAnOverdrawnPool(t *testing.T) {
	onNode(t, 16*mibs, 0, 32*mibs, func(n *testNode) {
		v := n.start(spec(24*mibs, 4*mibs))
		v.space.SetWaitMode(memory.WaitUrgently) // as during a pause
		v.use(19 * mibs)
		v.space.SetWaitMode(memory.WaitNormally)
		time.Sleep(time.Minute)
		require.Negative(t, n.pool.lent.Load()-n.pool.capacity.Load())
	})
}

package quota

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
)

const mib = 1 << 20

// prompt takes a share that must be free.
func prompt(t *testing.T, g *Gate, role, user string, class Class, bytes uint64) *Share {
	t.Helper()
	began := time.Now()
	s, err := g.Acquire(t.Context(), role, user, class, bytes)
	require.NoError(t, err)
	require.Equal(t, began, time.Now())
	return s
}

// queue lets a request wait for a large share of the role view.
func queue(ctx context.Context, g *Gate, user string, bytes uint64) <-chan *Share {
	got := make(chan *Share, 1)
	go func() {
		s, _ := g.Acquire(ctx, "view", user, Large, bytes)
		got <- s
	}()
	synctest.Wait()
	return got
}

func TestAFullLaneDelaysOnlyItsOwnRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap := budget.Fixed(100 * mib)
		g := New(heap, 512*mib)
		huge := prompt(t, g, "view", "vic", Large, 50*mib)
		prompt(t, g, "view", "vic", Small, mib).Release()
		prompt(t, g, "administer", "ann", Large, 8*mib).Release()
		began := time.Now()
		_, err := g.Acquire(t.Context(), "view", "vic", Large, mib)
		require.Equal(t, ErrBusy, err)
		require.Equal(t, MaxWait, time.Since(began))

		ctx, cancel := context.WithCancel(t.Context())
		gone, next := queue(ctx, g, "vic", 8*mib), queue(t.Context(), g, "vic", mib)
		cancel()
		require.Nil(t, <-gone)
		huge.Release()
		huge.Release()
		(<-next).Release()
		require.Zero(t, heap.Used())
	})
}

func TestTheUserWhoHoldsLeastIsNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(nil, 512*mib)
		first := prompt(t, g, "view", "vic", Large, 4*mib)
		prompt(t, g, "view", "vic", Large, 4*mib)
		again, other := queue(t.Context(), g, "vic", 4*mib), queue(t.Context(), g, "val", 4*mib)
		first.Release()
		require.NotNil(t, <-other)
		require.Nil(t, <-again)
	})
}

func TestASlowClientLosesItsShareOnlyToOneWhoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap := budget.Fixed(100 * mib)
		g := New(heap, 512*mib)
		slow, working := prompt(t, g, "view", "vic", Large, mib), prompt(t, g, "view", "vic", Large, mib)
		slow.AwaitClient(20*mib, slow.Release)
		working.AwaitClient(mib, func() { t.Error("aborted while the node works for it") })
		working.Resume()
		time.Sleep(time.Minute)
		require.EqualValues(t, 21*mib, heap.Used())
		next := prompt(t, g, "view", "vic", Large, mib)
		require.EqualValues(t, 2*mib, heap.Used())

		began := time.Now()
		next.AwaitClient(7*mib, next.Release)
		require.NotNil(t, <-queue(t.Context(), g, "vic", mib))
		require.Equal(t, SlowClient, time.Since(began))
	})
}

func TestWithoutMemoryALaneKeepsItsFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap := budget.Fixed(0)
		g := New(heap, 512*mib)
		_, err := g.Acquire(t.Context(), "view", "vic", Large, 3*mib)
		require.ErrorContains(t, err, "not enough memory")
		first := prompt(t, g, "view", "vic", Large, 2*mib)
		next := queue(t.Context(), g, "vic", mib)
		require.Empty(t, next)
		first.Release()
		(<-next).Release()
		require.Zero(t, heap.Used())
	})
}

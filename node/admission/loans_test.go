package admission

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
)

// greedyCache borrows all that it can get.
type greedyCache struct {
	account *budget.Account
	size    uint64
}

func (g *greedyCache) fill() {
	for g.account.Lend(g, mb) {
		g.size += mb
	}
}

func (g *greedyCache) Shrink() {
	g.size = 0
	g.account.Repay(g)
}

func TestCachesGiveWayToVMs(t *testing.T) {
	r := &fakeRuntime{}
	c := New(8*gb, noneHeld, r)
	cache := &greedyCache{account: c.Account(Pools)}
	cache.fill()
	require.InEpsilon(t, 2*gb, cache.size, 0.05)
	r.live, r.cycle = cache.size, r.cycle+1
	require.EqualValues(t, 8*gb, c.Usage().Free, "a loan is no use of memory")

	require.NoError(t, c.Reserve(gb, 0, nil))
	require.NotZero(t, cache.size)
	collections := r.cycle
	require.NoError(t, c.Reserve(7*gb, 0, nil))
	require.Zero(t, cache.size)
	require.Greater(t, r.cycle, collections, "the memory is free before the VM takes it")
}

func TestCachesGiveWayToThoseWhoCannotWait(t *testing.T) {
	for name, need := range map[string]func(*Controller){
		"a RAM disk":  func(c *Controller) { require.True(t, c.ReserveFrames(6*gb)) },
		"dynamic VMs": func(c *Controller) { c.SetLending(true) },
		"the heap":    func(c *Controller) { require.True(t, c.Account(API).Take(5*gb)) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := New(8*gb, noneHeld, nil)
			cache := &greedyCache{account: c.Account(Pools)}
			cache.fill()
			need(c)
			synctest.Wait()
			require.Zero(t, cache.size, name)
			cache.fill()
			require.NotZero(t, cache.size, name)
			require.Less(t, cache.size, uint64(gb), name)
		})
	}
}

package overcommit

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/storage/faulty"
)

// read accesses so many bytes from the start of its memory, as a guest does.
func (v *testVM) read(n uint64) {
	for g := memory.GPA(0); g < memory.GPA(n); g += pageSize {
		require.NoError(v.node.t, v.space.Demand(g, memory.Read))
	}
}

// besideIdlers starts a VM beside two that have not used their memory for 25 s. It still counts as active,
// and their guests say that they need it. An equal share is 9 MiB.
func (n *testNode) besideIdlers() (busy *testVM, idlers []*testVM) {
	for range 2 {
		v := n.start(spec(12*mibs, 2*mibs))
		v.full.Store(true)
		v.use(12 * mibs)
		idlers = append(idlers, v)
	}
	busy = n.start(spec(20*mibs, 2*mibs))
	time.Sleep(25 * time.Second)
	require.EqualValues(n.t, 12*mibs, idlers[0].Status().Active)
	return busy, idlers
}

func TestABusyVMGetsIdleMemoryBeforeItRefaults(t *testing.T) {
	onNode(t, 30*mibs, 64*mibs, 0, func(n *testNode) {
		busy, idlers := n.besideIdlers()
		busy.use(20 * mibs)
		for range 20 {
			time.Sleep(1500 * time.Millisecond)
			busy.read(20 * mibs)
		}
		s := busy.Status()
		require.Less(t, s.Target, uint64(12*mibs))
		require.Zero(t, s.Refaulted)
		require.Less(t, s.StalledSeconds, 0.5)
		for _, v := range idlers {
			require.GreaterOrEqual(t, v.Status().Assigned, uint64(2*mibs), "its reservation")
		}
	})
}

// A guest that keeps all of its pages in use costs a neighbour that works now and then one refault.
func TestAVMThatRefaultsKeepsItsShare(t *testing.T) {
	onNode(t, 30*mibs, 64*mibs, 0, func(n *testNode) {
		busy, idlers := n.besideIdlers()
		busy.use(20 * mibs)
		cycle := func() (refaulted uint64) {
			for _, v := range idlers {
				before := v.Status().Refaulted
				v.read(6 * mibs)
				refaulted += v.Status().Refaulted - before
			}
			for range 3 {
				time.Sleep(2 * time.Second)
				busy.read(20 * mibs)
			}
			return refaulted
		}
		require.NotZero(t, cycle())
		require.Zero(t, cycle()+cycle())
	})
}

func TestStalledSwapDoesNotHoldBackCompression(t *testing.T) {
	onNode(t, 18*mibs, 64*mibs, 0, func(n *testNode) {
		idle := n.start(spec(4*mibs, mibs/4))
		idle.use(4 * mibs)
		busy := n.start(spec(20*mibs, 2*mibs))
		time.Sleep(25 * time.Second)
		n.disk.Hold(faulty.All)
		defer n.disk.Release()
		done := busy.background(20 * mibs)
		time.Sleep(5 * time.Second)
		require.NotZero(t, idle.space.Usage().Writing)
		require.NotZero(t, busy.Status().Compressed)
		n.disk.Release()
		<-done
	})
}

// fill writes pages that it has never used.
func (v *testVM) fill(from, n uint64) {
	for page := int(from / pageSize); page < int((from+n)/pageSize); page++ {
		v.stamps[page]++
		require.NoError(v.node.t, v.space.WriteAt(content(page, v.stamps[page]), memory.GPA(page*pageSize)))
	}
}

func TestGrowthThatFitsCompressedIsNotSwapped(t *testing.T) {
	onNode(t, 16*mibs, 32*mibs, 0, func(n *testNode) {
		v := n.start(spec(18*mibs, 2*mibs))
		for at := uint64(0); at < 18*mibs; at += mibs / 2 {
			v.fill(at, mibs/2)
			time.Sleep(time.Second)
		}
		s := v.Status()
		require.NotZero(t, s.Compressed)
		require.Zero(t, s.Swapped)
	})
}

func TestSlowSwapDoesNotHoldBackIdlePagesThatCompress(t *testing.T) {
	onNode(t, 56*mibs, 64*mibs, 0, func(n *testNode) {
		n.disk.Delay, n.disk.Serial = 150*time.Millisecond, true
		random, text := n.start(spec(40*mibs, mibs)), n.start(spec(12*mibs, mibs)) // more chunks than swap has buffers
		require.NoError(t, random.space.WriteAt(bytes.Repeat(content(0, 1), 40*mibs/pageSize), 0))
		require.NoError(t, text.space.WriteAt(bytes.Repeat([]byte{1}, 12*mibs), 0))
		busy := n.start(spec(10*mibs, mibs))
		busy.full.Store(true) // which puts the first VM furthest beyond its target
		time.Sleep(45 * time.Second)
		busy.use(10 * mibs)
		require.Less(t, busy.Status().StalledSeconds, 0.1)
	})
}

// One vCPU on a slow disk cannot refault fast, and all the pages that it would use meanwhile look idle.
func TestAVMThatWaitsForSlowSwapKeepsItsShare(t *testing.T) {
	onNode(t, 16*mibs, 16*mibs, 0, func(n *testNode) {
		n.disk.Delay = 50 * time.Millisecond
		v := n.start(spec(4*mibs, mibs))
		v.use(mibs)
		sleepUntilStale()
		v.space.Reclaimer().Evict(memory.SwapResident, 0, 64)
		sleepUntilStale()
		require.False(t, v.claimsShare())
		for page := memory.GPA(63); page > 0; page-- {
			require.NoError(t, v.space.Demand(page*pageSize, memory.Read))
		}
		require.True(t, v.claimsShare())
	})
}

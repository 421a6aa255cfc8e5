package admission

import (
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	mb = 1 << 20
	gb = 1 << 30
)

// fakeRuntime has a heap of live and garbage bytes.
type fakeRuntime struct{ live, garbage, cycle, limit uint64 }

func (r *fakeRuntime) Live() (bytes, cycle uint64) { return r.live + r.garbage, r.cycle }
func (r *fakeRuntime) Collect()                    { r.garbage, r.cycle = 0, r.cycle+1 }
func (r *fakeRuntime) SetLimit(n uint64)           { r.limit = n }

func noneHeld() uint64 { return 0 }

// TestReserveComesFirst: VMs that fill the node to the last byte fit while the reserve covers their devices.
func TestReserveComesFirst(t *testing.T) {
	c := New(8*gb, noneHeld, nil)
	a := c.Account(VMs)
	for range 16 {
		require.NoError(t, c.Reserve(gb/2, 4*mb, a))
	}
	u := c.Usage()
	require.Equal(t, HeapUsage{Owners: [numOwners]uint64{VMs: 64 * mb}, Other: ownHeap, Used: 80 * mb, Limit: 144 * mb / 5 * 4}, u.Heap)
	require.Zero(t, u.Free)
	require.NoError(t, c.Admit())
	require.False(t, c.Account(Pools).Take(64*mb))
	require.True(t, c.Account(Pools).Take(32*mb))
}

func TestOverheadBeyondTheReserve(t *testing.T) {
	c := New(gb, noneHeld, nil)
	a := c.Account(VMs)
	started := uint64(0)
	var err error
	for ; err == nil; started++ {
		err = c.Reserve(2*mb, 4*mb, a)
	}
	require.ErrorIs(t, err, ErrNoMemory)
	require.InDelta(t, (1024+60-20)/7, started-1, 1)
	require.Regexp(t, `^needs 2 MiB.*free of 1024 MiB; Ringo itself takes 7\d\d MiB of that$`, err.Error())
	require.EqualError(t, c.Fits(2*mb, 4*mb), err.Error())
	for range started - 1 {
		c.Release(2*mb, 4*mb, a)
	}
	require.EqualValues(t, gb, c.Usage().Free)
	require.EqualError(t, c.Fits(gb, 40*mb), "needs 1024 MiB and 10 MiB of host memory for its devices, the node has 1024 MiB free of 1024 MiB")
	require.ErrorIs(t, c.Fits(math.MaxUint64, 40*mb), ErrNoMemory)
	require.False(t, a.Take(math.MaxUint64))
}

// TestLeakStopsNewWork: memory on no account is measured, takes from the free memory, and then ends admission.
func TestLeakStopsNewWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeRuntime{}
		c := New(gb, noneHeld, r)
		require.EqualValues(t, gb+60*mb, r.limit)
		require.NoError(t, c.Reserve(gb-100*mb, 0, nil))
		require.EqualValues(t, 160*mb, r.limit)

		r.live, r.cycle = 90*mb, 1
		require.EqualValues(t, 40*mb, c.Usage().Free)
		require.NoError(t, c.Admit())

		r.garbage, r.cycle = 50*mb, 2
		require.Error(t, c.Usage().Shortage())
		require.NoError(t, c.Admit(), "a collection has shown that it is garbage")

		r.live, r.cycle = 140*mb, r.cycle+1
		before := r.cycle
		for range 100 {
			require.EqualError(t, c.Admit(), "not enough memory: Ringo itself uses 144 MiB of the 128 MiB that the VMs leave it, and takes no new work; running VMs go on")
			time.Sleep(collectPause / 10)
		}
		require.InDelta(t, 10, r.cycle-before, 1, "collections")
		require.ErrorIs(t, c.Reserve(0, 0, nil), ErrNoMemory)
		require.False(t, c.ReserveFrames(4096))
		require.False(t, c.Account(API).Take(1))

		c.Release(gb-100*mb, 0, nil)
		require.NoError(t, c.Admit())
	})
}

func TestHeldMemoryLowersTheLimit(t *testing.T) {
	r, held := &fakeRuntime{}, uint64(0)
	c := New(gb, func() uint64 { return held }, r)
	held = 512 * mb
	require.EqualValues(t, 512*mb, c.Usage().Free)
	require.EqualValues(t, 572*mb, r.limit)
}

// TestNeverMoreThanTheMachine: whatever is granted at the same time fits into the machine together.
func TestNeverMoreThanTheMachine(t *testing.T) {
	const machine = 2 * gb
	for seed := range uint64(200) {
		c := New(Allocatable(machine), noneHeld, nil)
		var all sync.WaitGroup
		for o := range numOwners {
			all.Go(func() {
				r, a := rand.New(rand.NewPCG(seed, uint64(o))), c.Account(o)
				for range 100 {
					n := r.Uint64N(32 * mb)
					switch r.IntN(4) {
					case 0:
						_ = c.Reserve(n, r.Uint64N(4*mb), a)
					case 1:
						c.ReserveFrames(n)
					case 2:
						a.Take(n)
					case 3:
						a.Give(min(n/4, a.Used()))
					}
				}
			})
		}
		all.Wait()
		u := c.Usage()
		require.NoError(t, u.Shortage())
		require.LessOrEqual(t, c.reserved+c.reserved/tableShare+u.Heap.Used*5/4, uint64(machine))
		require.Less(t, u.Free, uint64(128*mb), "the test has come to the limit")
	}
}

func TestGoRuntime(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(8 * gb))
	r := goRuntime{newPacer(0)}
	r.SetLimit(16 * gb)
	require.EqualValues(t, 8*gb, debug.SetMemoryLimit(-1), "as by GOMEMLIMIT")
	c := New(gb, noneHeld, r)
	require.EqualValues(t, gb+60*mb, debug.SetMemoryLimit(-1))
	require.NoError(t, c.Reserve(gb, 0, nil))
	leak := make([]byte, 64*mb)
	r.Collect()
	require.ErrorIs(t, c.Usage().Shortage(), ErrNoMemory)
	runtime.KeepAlive(leak)
	require.NoError(t, c.Admit(), "it is garbage by now")
}

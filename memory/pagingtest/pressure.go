package pagingtest

import (
	"math"
	"math/rand/v2"
	"time"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// settleTime is how long a Space spares the pages that it has just faulted in.
const settleTime = 1100 * time.Millisecond

// T is what a VM needs of a testing.T.
type T interface {
	Fatalf(format string, args ...any)
	Cleanup(func())
}

// VM is a dynamic Space of one slot without a stage-2 table, for tests of devices. Its methods
// sleep, so it is used in a synctest bubble.
type VM struct {
	*memory.Space
	Swap *Swap
	t    T
}

// NewVM makes one with size bytes of RAM and that pin quota.
func NewVM(t T, size, pinQuota uint64) *VM {
	arena := memorytest.NewArenaOver(make([]byte, size+2*uint64(memory.Page2M)))
	b := New(arena)
	backing := b.Backing()
	backing.PinQuota = pinQuota
	s, err := memory.NewDynamicSpace(backing, nil, []memory.Slot{{Name: "ram", Size: size}})
	if err != nil {
		t.Fatalf("dynamic memory: %v", err)
	}
	b.Frames.OnFree(s.Wake)
	return &VM{s, b.Swap, t}
}

// SwapOut evicts all pages that are not pinned, and then holds the swap.
func (v *VM) SwapOut() {
	time.Sleep(settleTime)
	for v.Reclaimer().Evict(memory.SwapResident, 0, math.MaxInt32) > 0 {
	}
	v.Swap.Hold(true)
}

// Churn makes swap slow until the test ends, and evicts a random part of RAM during each wait for it.
func (v *VM) Churn() {
	v.SwapOut()
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for random := rand.New(rand.NewPCG(1, 2)); ; {
			select {
			case <-stop:
				v.Swap.Hold(false)
				return
			case <-time.After(settleTime):
			}
			if random.IntN(3) == 0 {
				v.Reclaimer().Evict(memory.SwapResident, 0, 1<<random.IntN(8))
			}
			for range v.Swap.Pending() {
				v.Swap.Complete(0, nil)
			}
		}
	}()
	v.t.Cleanup(func() {
		close(stop)
		<-done
	})
}

package overcommit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// unreliableDisk completes requests out of order, fails some for a while, and refuses or tears some writes.
type unreliableDisk struct{ block.Disk }

func (d unreliableDisk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		time.AfterFunc(rand.N(20*time.Millisecond), func() {
			switch n := rand.N(400); {
			case n < 4:
				r.Finish(block.ErrGone, false)
			case n == 4 && r.Op == block.Write:
				_ = block.WriteAt(d.Disk, bytes.Repeat([]byte{0xEE}, int(r.Length)), r.Offset)
				r.Finish(block.ErrMedium, false)
			default:
				d.Disk.Submit(0, []*block.Request{r})
			}
		})
	}
}

// Three VMs, two of them in one group and with equal pages, are short of memory. Each has writers, slow
// DMA and a balloon, and is copied by its dirty log meanwhile. The VM and its copy must equal the model.
// Several workers evict from them, and further VMs are deleted while they are evicted and read.
func TestPagesStayRightUnderAllPressuresAtOnce(t *testing.T) {
	tier.Long(t)
	const size, workers, steps = 16 * mibs, 4, 2500
	for seed := range tier.Pick[uint64](1, 2, 50) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			onNode(t, 22*mibs, 80*mibs, 0, func(n *testNode) {
				n.swap.await()
				n.disk.Disk = unreliableDisk{n.disk.Disk}
				ctx, stop := context.WithCancel(n.t.Context())
				defer stop()
				go n.evictRandomly(ctx)
				var all sync.WaitGroup
				for i, group := range []string{"g", "g", ""} {
					s := spec(size, 4*mibs)
					s.Group = group
					v := n.start(s)
					go v.evictMuch(ctx)
					all.Go(func() { v.copyUnderLoad(n.t, seed<<8|uint64(i), workers, steps) })
				}
				all.Go(func() {
					for range 8 {
						n.deleteUnderLoad()
					}
				})
				all.Wait()
			})
		})
	}
}

// evictMuch asks for enough pages at a time to need all workers.
func (v *testVM) evictMuch(ctx context.Context) {
	for wait.Sleep(ctx, rand.N(4*time.Second)) {
		v.space.Reclaimer().Evict(memory.Tier(rand.N(int(memory.SwapResident)+1)), 0, 4096)
	}
}

// deleteUnderLoad stops a VM during an eviction, a snapshot's read and faults. Each read is right or fails.
func (n *testNode) deleteUnderLoad() {
	const size = 8 * mibs
	s := spec(size, 2*mibs)
	s.Group = "g"
	v := n.start(s)
	v.use(size)
	sleepUntilStale()
	var all sync.WaitGroup
	all.Go(func() {
		for _, to := range []memory.Tier{memory.Compress, memory.SwapResident, memory.SwapCompressed} {
			v.space.Reclaimer().Evict(to, 0, size/pageSize)
		}
	})
	for _, fault := range []bool{false, true} {
		all.Go(func() {
			got := make([]byte, pageSize)
			for _, page := range rand.Perm(len(v.stamps)) {
				g := memory.GPA(page * pageSize)
				if fault {
					_ = v.space.Fault(g, memory.Read)
				}
				if err := v.space.ReadAt(got, g); errors.Is(err, memory.ErrClosed) {
					return
				} else if err != nil || !bytes.Equal(got, content(page, v.stamps[page])) {
					n.t.Errorf("page %d of a VM that is being deleted is wrong: %v", page, err)
					return
				}
			}
		})
	}
	if rand.N(2) == 0 {
		time.Sleep(rand.N(30 * time.Millisecond))
	} else {
		_ = v.space.ReadAt(make([]byte, rand.N(size)), 0) // takes real time, which the others have too
	}
	v.stop()
	all.Wait()
}

func (v *testVM) copyUnderLoad(t testing.TB, seed uint64, workers, steps int) {
	var working sync.WaitGroup
	for w := range workers {
		working.Go(func() {
			r := rand.New(rand.NewPCG(seed, uint64(w)))
			for range steps {
				if err := v.touchPage(r, r.IntN(len(v.stamps)/workers)*workers+w); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	done := make(chan struct{})
	go func() {
		working.Wait()
		close(done)
	}()
	time.Sleep(5 * time.Second)

	log, err := v.space.NewDirtyLog("move")
	require.NoError(t, err)
	require.NoError(t, log.Start())
	copied := make([]byte, v.space.Size())
	require.NoError(t, v.space.ReadAt(copied, 0))
	for last := false; !last; {
		select {
		case <-done:
			last = true
		case <-time.After(3 * time.Second):
		}
		var dirty []memory.GPA
		require.NoError(t, log.Harvest(func(g memory.GPA) { dirty = append(dirty, g) }))
		for _, g := range dirty {
			require.NoError(t, v.space.ReadAt(copied[g:][:pageSize], g))
		}
	}
	require.NoError(t, log.Stop())
	got := make([]byte, len(copied))
	require.NoError(t, v.space.ReadAt(got, 0))
	for page, stamp := range v.stamps {
		want := content(page, stamp)
		require.True(t, bytes.Equal(want, got[page*pageSize:][:pageSize]), "page %d of the VM", page)
		require.True(t, bytes.Equal(want, copied[page*pageSize:][:pageSize]), "page %d of the copy", page)
	}
	u := v.space.Usage()
	t.Logf("evicted %d MiB, refaulted %d MiB; now %d KiB compressed, %d KiB swapped", u.Evicted>>20, u.Refaulted>>20, u.Compressed>>10, u.Swapped>>10)
}

// touchPage checks a page, and then rewrites or discards it.
func (v *testVM) touchPage(r *rand.Rand, page int) error {
	g, got := memory.GPA(page*pageSize), make([]byte, pageSize)
	if err := v.space.ReadAt(got[:pageSize-r.IntN(2)], g); err != nil || !bytes.Equal(got[:pageSize-1], content(page, v.stamps[page])[:pageSize-1]) {
		return errors.Join(err, fmt.Errorf("page %d is wrong", page))
	}
	switch r.IntN(8) {
	case 0:
		v.stamps[page] = 0
		return v.space.Discard(g, pageSize)
	case 1, 2:
		var pins memory.Pins
		defer pins.Release()
		if err := pins.Add(v.space, g, pageSize, true); err != nil {
			return err
		}
		time.Sleep(time.Duration(r.IntN(50)) * time.Millisecond)
		v.stamps[page] = 1 + r.Uint32N(3)
		copy(pins.Pieces()[0], content(page, v.stamps[page]))
		return nil
	}
	v.stamps[page] = 1 + r.Uint32N(3)
	return v.space.WriteAt(content(page, v.stamps[page]), g)
}

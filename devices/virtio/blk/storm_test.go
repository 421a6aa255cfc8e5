package blk_test

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/virtiotest"
	"ringo/storage/block"
)

// crowd is a disk whose requests are done by several goroutines, in any order.
type crowd struct {
	*disk
	work chan *block.Request
	busy atomic.Int64
}

func newCrowd(workers int) (c *crowd, end func()) {
	c = &crowd{disk: newDisk(1 << 20), work: make(chan *block.Request, 1024)}
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for r := range c.work {
				if rand.IntN(4) == 0 {
					runtime.Gosched()
				}
				c.busy.Add(-1)
				r.Finish(nil, false)
			}
		})
	}
	return c, func() {
		close(c.work)
		wg.Wait()
	}
}

func (c *crowd) Submit(_ int, batch []*block.Request) {
	c.busy.Add(int64(len(batch)))
	for _, r := range batch {
		c.work <- r
	}
}

func (c *crowd) NextData(at uint64) (start, length uint64) { return block.AllData(c, at) }
func (c *crowd) OnResize(func())                           {}

func (c *crowd) Abort(func(*block.Request) bool) {}

// TestStorm: two vCPUs use a queue each, requests come back on other goroutines,
// and all the time the VM is paused. After a pause nothing is under way, nor after a
// reset.
func TestStorm(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		g := virtiotest.New(t)
		c, end := newCrowd(3)
		defer end()
		d, err := blk.New(g.Host(), blk.Config{Name: "disk0", Disk: c, Queues: 2})
		require.NoError(t, err)
		main := g.Plug(1, d)
		main.Start(features, 16)
		var paused sync.RWMutex // a vCPU does nothing while the VM is paused
		var wg sync.WaitGroup
		var done atomic.Int64
		for _, q := range main.Queues {
			out := []virtio.Buffer{g.Put(make([]byte, 16))}
			in := []virtio.Buffer{g.Room(512), g.Room(1)}
			own := main.Twin(q)
			wg.Go(func() {
				for under, n := 0, 0; n < 400; {
					paused.RLock()
					for ; under < 8; under++ {
						own.Add(out, in)
					}
					own.Kick()
					for _, _, ok := own.Used(); ok; _, _, ok = own.Used() {
						under--
						n++
						done.Add(1)
					}
					paused.RUnlock()
					runtime.Gosched()
				}
			})
		}
		stop := make(chan struct{})
		wg.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				paused.Lock()
				require.NoError(t, d.Pause(t.Context()))
				require.Zero(t, c.busy.Load())
				require.NoError(t, d.Resume())
				paused.Unlock()
				runtime.Gosched()
			}
		})
		for done.Load() < 800 {
			runtime.Gosched()
		}
		close(stop)
		wg.Wait()
		require.Empty(t, g.Logged())
		main.SetCommon(virtiotest.Status, 1, 0)
		for main.Common(virtiotest.Status, 1) != 0 {
			runtime.Gosched()
		}
		require.Zero(t, c.busy.Load(), "a reset that is over has nothing under way")
	})
}

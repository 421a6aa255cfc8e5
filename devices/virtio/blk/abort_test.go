package blk_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio/blk"
	"ringo/storage/block"
)

// lateDisk is a layer that hands requests on after a time, as the worker of a pool or the
// scheduler of a shared disk does. Abort does not find them before. The disk below hangs.
type lateDisk struct {
	*disk
	lock sync.Mutex
}

func (d *lateDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		time.AfterFunc(700*time.Millisecond, func() {
			d.lock.Lock()
			defer d.lock.Unlock()
			d.disk.Submit(queue, []*block.Request{r})
		})
	}
}

func (d *lateDisk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *lateDisk) OnResize(func())                           {}

func (d *lateDisk) Abort(mine func(*block.Request) bool) {
	d.lock.Lock()
	defer d.lock.Unlock()
	d.disk.Abort(mine)
}

func TestPauseAbortsARequestThatWasBetweenLayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, all, func(c *blk.Config, d *disk) { c.Disk, d.slow = &lateDisk{disk: d}, true })
		r.send(0, out, 2, r.Room(512))
		r.Queues[0].Kick()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		require.NoError(t, r.device.Pause(ctx))
	})
}

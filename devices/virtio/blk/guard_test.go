package blk_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/virtiotest"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/qos"
)

// faultyDisk takes a second for a request, and panics in Submit once it has completed one.
type faultyDisk struct {
	*disk
	broken atomic.Bool
}

func (d *faultyDisk) Submit(_ int, batch []*block.Request) {
	if d.broken.Load() {
		panic("machine check")
	}
	for _, r := range batch {
		time.AfterFunc(time.Second, func() {
			d.broken.Store(true)
			r.Finish(nil, false)
		})
	}
}

func (d *faultyDisk) Abort(func(*block.Request) bool)           {}
func (d *faultyDisk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }
func (d *faultyDisk) OnResize(func())                           {}

// TestPanicUnderADelayedRequest: it fails the device, as it does on the vCPU, and not the machine.
func TestPanicUnderADelayedRequest(t *testing.T) {
	shared := func(d block.Disk) block.Disk {
		device := qos.NewDevice()
		device.Join("neighbour", d)
		return device.Join("guest", d)
	}
	for name, wrap := range map[string]func(block.Disk) block.Disk{
		"limiter": func(d block.Disk) block.Disk { return qos.NewLimiter(d, qos.Limits{IOPS: 1}) },
		"share":   shared,
		"share below layers": func(d block.Disk) block.Disk {
			p, err := part.New(shared(d), 0, d.Info().Size)
			require.NoError(t, err)
			h := block.NewHandle(p, false, nil)
			h.Watch()
			return h
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := virtiotest.New(t)
				var failure atomic.Value
				host := g.Host()
				host.Failed = func(_ string, p any, _ []byte) { failure.Store(p) }
				d, err := blk.New(host, blk.Config{Name: "disk0", Disk: wrap(&faultyDisk{disk: newDisk(1 << 20)}), Queues: 1})
				require.NoError(t, err)
				r := &rig{Driver: g.Plug(2, d)}
				r.Start(all, 64)
				data := r.Room(512 << 10)
				for range 16 {
					r.send(0, out, 0, data)
					r.Queues[0].Kick()
				}
				time.Sleep(time.Minute)
				require.Equal(t, "machine check", failure.Load())
			})
		})
	}
}

package blk_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/memory"
	"ringo/storage/burst"
	"ringo/storage/part"
	"ringo/storage/qos"
	"ringo/storage/ram"
)

// TestBatchesFromARAMDisk: each request of a batch has its own data and status, in chains that
// had other requests before, and all that the device wrote is in the dirty log.
func TestBatchesFromARAMDisk(t *testing.T) {
	const sectors, depth = 8192, 200
	content := make([]byte, sectors*512)
	for i := range content {
		content[i] = byte(i/512 + i/65536)
	}
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features, func(c *blk.Config, _ *disk) { c.Disk = ram.NewBytes(content, true) })
		r.Alloc(2*4096 - 1024 - int(r.Alloc(0))%4096) // a split queue's used ring will lie in two pages
		r.Start(features, 256)
		q := r.Queues[0]
		log, err := r.NewDirtyLog("test")
		require.NoError(t, err)
		for round := range 4 {
			calls, data, want := make([]call, depth), make([]virtio.Buffer, depth), make([][]byte, depth)
			for i := range depth {
				sector, n := (i*37+round)%4096, 512*(1+(i+round)%3)
				if (i+round)%50 == 7 {
					sector = sectors
				} else {
					want[i] = content[sector*512:][:n]
				}
				data[i] = virtio.Buffer{GPA: memory.GPA(4<<20 + i*4096), Len: uint64(n)} // in no page with a status
				calls[i] = r.send(0, in, uint64(sector), data[i])
			}
			q.WantInterrupt()
			require.NoError(t, log.Start())
			before := r.Get(virtio.Buffer{Len: 8 << 20})
			q.Kick()
			mustBeLogged(t, log, before, r.Get(virtio.Buffer{Len: 8 << 20}))
			require.NoError(t, log.Stop())
			require.Equal(t, 1, r.QueueInterrupts(0))
			for i, c := range calls {
				chain, written, done := q.Used()
				require.True(t, done)
				require.Equal(t, []int{c.chain, len(want[i]) + 1}, []int{chain, int(written)})
				if want[i] == nil {
					require.EqualValues(t, ioError, r.Get(c.status)[0])
					continue
				}
				require.EqualValues(t, ok, r.Get(c.status)[0])
				require.Equal(t, want[i], r.Get(data[i]))
			}
		}
	})
}

func mustBeLogged(t *testing.T, log memory.DirtyLog, before, after []byte) {
	require.NoError(t, log.Harvest(func(g memory.GPA) { copy(before[g:g+4096], after[g:]) }))
	require.True(t, bytes.Equal(before, after), "a page has changed and is not in the dirty log")
}

// TestBurstThroughLayers: a host queue completes the requests of two guest queues in turn, while others
// stay in flight. Each queue gets one interrupt.
func TestBurstThroughLayers(t *testing.T) {
	const depth = 8
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features, func(c *blk.Config, d *disk) {
			p, err := part.New(d, 0, d.info.Size)
			require.NoError(t, err)
			device := qos.NewDevice()
			device.Join("other", d)
			c.Disk, d.slow = device.Join("vm", p), true
		})
		for range depth + 1 {
			for q := range 2 {
				r.send(q, in, 0, r.Room(512))
				r.Queues[q].WantInterrupt()
				r.Queues[q].Kick()
			}
		}
		burst.FinishAll(r.disk.waiting[:2*depth])
		for q := range 2 {
			require.Equal(t, 1, r.QueueInterrupts(q))
			for i := range depth + 1 {
				_, _, done := r.Queues[q].Used()
				require.Equal(t, i < depth, done)
			}
		}
		burst.FinishAll(r.disk.waiting[2*depth:])
	})
}

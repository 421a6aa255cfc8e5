package diskio

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
	"ringo/storage/disktest"
)

// deepRing completes all that it was sent.
type deepRing struct {
	device
	slots []int
}

func (d *deepRing) Send(slot int) { d.slots = append(d.slots, slot) }

func (d *deepRing) Next() (slot int, err error, ok bool) {
	if ok = len(d.slots) > 0; ok {
		slot, d.slots = d.slots[0], d.slots[1:]
	}
	return slot, nil, ok
}

func TestUsersOfOneQueueGetASignalEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(deepRing)
		c, err := New("test", d, []Ring{d}, Limits{Slots: reapBatch, Bytes: 4096, Segments: 1, Align: 1}, pcitest.New().Mem)
		require.NoError(t, err)
		defer c.Free()
		var users [2]disktest.Signals
		var batch []*block.Request
		for i := range reapBatch {
			batch = append(batch, &block.Request{Op: block.Flush, Done: &users[i%2]})
		}
		c.NewDisk("test", 0, block.Info{Size: 4096, Sector: 512, Cache: true}, nil).Submit(0, batch)
		c.Serve(0)
		for i := range users {
			requests, signals := users[i].Count()
			require.Equal(t, []int{reapBatch / 2, 1}, []int{requests, signals})
		}
	})
}

// faultyRing panics at its first command.
type faultyRing struct {
	deepRing
	panicked bool
}

func (d *faultyRing) Send(slot int) {
	if !d.panicked {
		d.panicked = true
		panic("a fault")
	}
	d.deepRing.Send(slot)
}

func TestAPanicOfOneUserLeavesTheQueueToTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(faultyRing)
		c, err := New("test", d, []Ring{d}, Limits{Slots: reapBatch, Bytes: 4096, Segments: 1, Align: 1}, pcitest.New().Mem)
		require.NoError(t, err)
		defer c.Free()
		disk := c.NewDisk("test", 0, block.Info{Size: 4096, Sector: 512, Cache: true}, nil)
		var faulty, other disktest.Signals
		require.Panics(t, func() { disk.Submit(0, []*block.Request{{Op: block.Flush, Done: &faulty}}) })
		require.True(t, c.queues[0].mu.TryLock(), "the lock is still held")
		c.queues[0].mu.Unlock()

		disk.Submit(0, []*block.Request{{Op: block.Flush, Done: &other}})
		c.Serve(0)
		requests, _ := other.Count()
		require.Equal(t, 1, requests)
	})
}

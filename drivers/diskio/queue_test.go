package diskio

import (
	"bytes"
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

// unfillableRing panics when it is to prepare one of its commands. It learns of a command only by Tell.
type unfillableRing struct {
	deepRing
	sound  int // commands before that one
	untold []int
}

func (d *unfillableRing) Fill(int, *Command) {
	d.sound--
	if d.sound == -1 {
		panic("a fault")
	}
}

func (d *unfillableRing) Send(slot int) { d.untold = append(d.untold, slot) }

func (d *unfillableRing) Tell() {
	d.slots = append(d.slots, d.untold...)
	d.untold = nil
}

// afterSoundCommands runs a test on a disk whose commands carry a page. A buffer that is not aligned needs a bounce page.
func afterSoundCommands(t *testing.T, sound int, test func(*testing.T, *Controller, *Disk)) {
	synctest.Test(t, func(t *testing.T) {
		d := &unfillableRing{sound: sound}
		c, err := New("test", d, []Ring{d}, Limits{Slots: reapBatch, Bytes: pageBytes, Segments: 2, Align: 4}, pcitest.New().Mem)
		require.NoError(t, err)
		defer c.Free()
		test(t, c, c.NewDisk("test", 0, block.Info{Size: 1 << 20, Sector: 512, Cache: true}, nil))
	})
}

func transfer(op block.Op, data []byte, done block.Completer) []*block.Request {
	return []*block.Request{{Op: op, Length: uint64(len(data)), Pieces: [][]byte{data}, Done: done}}
}

func TestAPanicLeavesItsDataToNoOtherUser(t *testing.T) {
	afterSoundCommands(t, 0, func(t *testing.T, c *Controller, disk *Disk) {
		var faulty, other disktest.Signals
		unaligned := bytes.Repeat([]byte{'s'}, 1024)[1:513]
		require.Panics(t, func() { disk.Submit(0, transfer(block.Write, unaligned, &faulty)) })

		read := make([]byte, 512)
		disk.Submit(0, transfer(block.Read, read, &other))
		c.Serve(0)
		requests, _ := other.Count()
		require.Equal(t, 1, requests)
		require.Zero(t, bytes.Count(read, []byte{'s'}))
		require.EqualValues(t, 1<<bounces-1, c.queues[0].bounces, "a bounce page is lost")
	})
}

func TestAWriteThatAPanicHasCutShortDoesNotSucceed(t *testing.T) {
	afterSoundCommands(t, 1, func(t *testing.T, c *Controller, disk *Disk) {
		var faulty, other disktest.Signals
		require.Panics(t, func() { disk.Submit(0, transfer(block.Write, make([]byte, 2*pageBytes), &faulty)) })
		disk.Submit(0, []*block.Request{{Op: block.Flush, Done: &other}})
		c.Serve(0)
		requests, _ := faulty.Count()
		require.Zero(t, requests)
	})
}

func TestAPanicLeavesNoWindowOpen(t *testing.T) {
	afterSoundCommands(t, 0, func(t *testing.T, c *Controller, disk *Disk) {
		windows := new(countedWindows)
		c.queues[0].windows = windows
		require.Panics(t, func() { disk.Submit(0, transfer(block.Write, make([]byte, 512), new(disktest.Signals))) })
		require.Zero(t, windows.open)
	})
}

// countedWindows counts the bytes that the device can reach.
type countedWindows struct{ mapped, open int }

func (w *countedWindows) Map(_ int, addr uint64, n int, _ bool) (at uint64, fit int) {
	w.mapped += n
	return addr, n
}

func (w *countedWindows) Show(int)  { w.open = w.mapped }
func (w *countedWindows) Close(int) { w.mapped = 0 }
func (w *countedWindows) Settle()   { w.open = w.mapped }
func (w *countedWindows) Free()     {}

func TestTheRequestsBeforeAPanicReachTheDevice(t *testing.T) {
	afterSoundCommands(t, 1, func(t *testing.T, c *Controller, disk *Disk) {
		var first, faulty disktest.Signals
		batch := []*block.Request{{Op: block.Flush, Done: &first}, {Op: block.Flush, Done: &faulty}}
		require.Panics(t, func() { disk.Submit(0, batch) })
		c.Serve(0)
		requests, _ := first.Count()
		require.Equal(t, 1, requests)
	})
}

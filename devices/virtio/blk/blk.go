package blk

import (
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/diskerror"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/snapshot"
	"ringo/storage/block"
)

// MaxQueues bounds a disk's queues.
const MaxQueues = 16

// Config describes a disk of a guest.
type Config struct {
	Name   string
	Disk   block.Disk // stays the caller's, who closes it after the device
	Queues int        // 1 to MaxQueues: one for each vCPU is best
	Serial string     // what the guest reads as ID, up to 20 bytes; empty for the Disk's own
	diskerror.Policy
}

// popMax is the batch size for popping and pushing chains.
const popMax = 32

// model is the block device.
type model struct {
	device    *virtio.Device
	space     *memory.Space
	disk      block.Disk
	serial    string
	part      uint64 // bytes of a request that are pinned at a time
	policy    diskerror.Policy
	writeback atomic.Bool
	queues    []queue
	retry     devices.Timer
	meter     *devices.Meter
}

// queue is the state of one request queue. It is the Completer of its requests, whose Tags are their
// places in the list.
type queue struct {
	model      *model
	index      int
	chains     [popMax]*virtio.Chain // that were popped last
	batch      []*block.Request      // of this turn
	bytes      uint64                // of the batch
	requests   atomic.Pointer[[]*request]
	submitting atomic.Bool // Serve is in the disk's Submit
}

var schema = snapshot.Schema{Name: "virtio-blk", Version: 1}

// New makes a block device.
func New(h virtio.Host, c Config) (*virtio.Device, error) {
	i := c.Disk.Info()
	if c.Queues < 1 || c.Queues > MaxQueues || len(c.Serial) > idSize || i.Sector < sectorSize {
		return nil, fmt.Errorf("%w: disk %s: %d queues, a serial of %d bytes and sectors of %d bytes asked; it takes 1 to %d, up to %d, and %d or more",
			virtio.ErrConfig, c.Name, c.Queues, len(c.Serial), i.Sector, MaxQueues, idSize, sectorSize)
	}
	f := features(h.Features.Block, &i)
	m := &model{space: h.Memory, disk: c.Disk, serial: c.Serial, policy: c.Policy, meter: h.Meter, queues: make([]queue, c.Queues)}
	if m.serial == "" {
		m.serial = i.Serial
	}
	m.part = h.Memory.PinPart(partMax)
	m.writeback.Store(true)
	m.retry = h.Clock.NewTimer(m.again)
	sizes := make([]uint16, c.Queues)
	for i := range sizes {
		sizes[i] = queueSize
		m.queues[i].model, m.queues[i].index = m, i
		m.queues[i].requests.Store(new([]*request))
	}
	var err error
	m.device, err = virtio.New(c.Name, h, virtio.Type{
		ID: 2, Class: 0x01_80_00, Features: f, Queues: sizes, Chain: segMax + 2, Head: headerSize, Config: configSize, Schema: schema,
	}, m)
	if err != nil {
		return nil, err
	}
	for i := range sizes {
		m.device.Queue(i).AllowPolling()
		m.device.Queue(i).ReportInFlight()
	}
	c.Disk.OnResize(m.device.ConfigChanged)
	return m.device, nil
}

// Ready sets the cache as a driver that knows nothing of it expects: writes are
// stable at once if it cannot flush.
func (m *model) Ready() {
	if m.device.Features()&featureFlush == 0 {
		m.writeback.Store(false)
	}
}

// Reset turns the write cache on, which is its initial state.
func (m *model) Reset() { m.writeback.Store(true) }

// Close unsubscribes from the disk's notifications.
func (m *model) Close() {
	m.retry.Stop()
	m.disk.OnResize(nil)
}

// Abort asks the disk to give up this device's requests in flight.
func (m *model) Abort() {
	m.disk.Abort(m.owns)
}

// Recall cancels the requests that wait in the disk's throttle.
func (m *model) Recall() {
	if r, ok := m.disk.(block.Recaller); ok {
		r.Recall(m.owns)
	}
}

// Freeze implements virtio.Freezer.
func (m *model) Freeze(keep func(*virtio.Chain)) bool {
	f, ok := m.disk.(block.Freezer)
	if !ok || !f.Freeze() {
		return false
	}
	for r := range f.InFlight() {
		keep((*r.Done.(*queue).requests.Load())[r.Tag].chain)
	}
	return true
}

// owns reports whether a request is one of the device's.
func (m *model) owns(r *block.Request) bool {
	q, ok := r.Done.(*queue)
	return ok && q.model == m
}

// again tries what was held.
func (m *model) again() {
	for i := range m.queues {
		m.device.Queue(i).ReplayLater()
	}
}

// Save writes what the driver has set, and the size that it was told.
func (m *model) Save(e *snapshot.Encoder) {
	e.Bool("writeback", m.writeback.Load())
	e.Uint64("size", m.disk.Info().Size)
}

// Restore notifies the driver if the disk's size has changed.
func (m *model) Restore(d *snapshot.Decoder) func() {
	writeback, size := d.Bool("writeback"), d.Uint64("size")
	return func() {
		m.writeback.Store(writeback)
		if size != m.disk.Info().Size {
			m.device.ConfigChanged()
		}
	}
}

// HostMemory is the heap that a disk with that many queues needs; see virtio.HostMemory.
func HostMemory(queues int) uint64 {
	// A part has a piece for each page, and two more for each buffer that is not aligned.
	load := virtio.Load{Chains: queueSize, Buffers: segMax + 2, Request: 320, Slices: memory.PinsSize(partMax>>12 + 2*(segMax+2))}
	return virtio.HostMemory(slices.Repeat([]virtio.Load{load}, queues)...)
}

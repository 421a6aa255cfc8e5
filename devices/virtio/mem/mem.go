package mem

import (
	"encoding/binary"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/snapshot"
)

// BlockSize is the unit of plugging.
const BlockSize = uint64(memory.Page2M)

// featureInaccessible forbids reading unplugged blocks (section 5.15.3 "Feature bits"). A driver that
// does not know it reads them as it does any address without a device.
const featureInaccessible = 1 << 1

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureInaccessible

// The configuration (section 5.15.4 "Device configuration layout").
const (
	configBlockSize = 0
	configAddress   = 16
	configRegion    = 24
	configUsable    = 32
	configPlugged   = 40
	configRequested = 48
	configSize      = 56
)

const (
	queueSize = 16
	chainMax  = 8
)

// Config describes a device.
type Config struct {
	Name string
	// Region is a Hotplug slot of the host's Memory.
	Region memory.Range
	// Limit is the most that the guest can be asked to plug, a multiple of BlockSize.
	Limit uint64
}

// Mem is the device with its other side.
type Mem struct {
	*virtio.Device
	model model
}

// model is the device's side of the transport interface.
type model struct {
	blocks
	requested atomic.Uint64
	retry     devices.Timer // for an unplug that found a block busy

	// The queue's turn guards the rest, which is an unplug that takes several turns.
	unplugging request
	unplugged  uint64 // bytes of it that are done
	underWay   bool
}

// New makes a device that asks for nothing.
func New(h virtio.Host, c Config) (*Mem, error) {
	d := &Mem{model: model{blocks: blocks{h.Memory, c.Region, c.Limit}}}
	var err error
	d.Device, err = virtio.New(c.Name, h, virtio.Type{
		ID: 24, Class: 0x05_00_00, Features: h.Features.Mem & FeaturesV1, Queues: []uint16{queueSize}, Chain: chainMax,
		Head: requestSize, Config: configSize, Schema: snapshot.Schema{Name: "virtio-mem", Version: 1},
	}, &d.model)
	d.model.retry = h.Clock.NewTimer(func() { d.Queue(0).Later() })
	return d, err
}

// Request sets the size that the guest should plug, rounded up to blocks and at most the limit. It plugs
// or unplugs the difference at its own pace, and may keep more.
func (d *Mem) Request(bytes uint64) {
	bytes = (min(bytes, d.model.limit) + BlockSize - 1) / BlockSize * BlockSize
	if d.model.requested.Swap(bytes) != bytes {
		d.ConfigChanged()
	}
}

// Requested returns the requested size.
func (d *Mem) Requested() uint64 { return d.model.requested.Load() }

// UnplugAll unplugs the blocks when the machine is reset. It runs after all other devices are reset, because they pin
// memory. A reset of this device alone keeps the blocks. Blocks that are being evicted stay too: a driver that finds
// any plugged begins by unplugging them.
func (d *Mem) UnplugAll() {
	m := &d.model
	m.requested.Store(0)
	if m.plugged() != 0 {
		_ = m.memory.Hotplug().Unplug(m.region.GPA, m.region.Size)
	}
}

// Blocks is the state of the region. It is restored before all that may have buffers there,
// including the device itself.
func (d *Mem) Blocks() snapshot.Snapshotter { return &d.model.blocks }

// ReadConfig describes the region, all of which is usable.
func (m *model) ReadConfig(p []byte) {
	le := binary.LittleEndian
	le.PutUint64(p[configBlockSize:], BlockSize)
	le.PutUint64(p[configAddress:], uint64(m.region.GPA))
	le.PutUint64(p[configRegion:], m.region.Size)
	le.PutUint64(p[configUsable:], m.region.Size)
	le.PutUint64(p[configPlugged:], m.plugged())
	le.PutUint64(p[configRequested:], m.requested.Load())
}

// WriteConfig does nothing: the configuration is read-only.
func (m *model) WriteConfig(uint64, []byte) {}

// Ready does nothing: the driver begins.
func (m *model) Ready() {}

// Reset forgets the request under way.
func (m *model) Reset() { m.unplugging, m.unplugged, m.underWay = request{}, 0, false }

// Close stops the timer.
func (m *model) Close() { m.retry.Stop() }

// Save writes what was asked for, and the unplug under way.
func (m *model) Save(e *snapshot.Encoder) {
	e.Uint64("requested", m.requested.Load())
	e.Bool("under-way", m.underWay)
	e.Uint16("type", m.unplugging.kind)
	e.Uint64("address", uint64(m.unplugging.GPA))
	e.Uint64("size", m.unplugging.Size)
	e.Uint64("unplugged", m.unplugged)
}

// Restore takes it back.
func (m *model) Restore(d *snapshot.Decoder) func() {
	requested, underWay := d.Uint64("requested"), d.Bool("under-way")
	r := request{d.Uint16("type"), memory.Range{GPA: memory.GPA(d.Uint64("address")), Size: d.Uint64("size")}}
	unplugged := d.Uint64("unplugged")
	if requested > m.limit || requested%BlockSize != 0 {
		d.Refuse("requested", "%d bytes, expected whole blocks up to %d", requested, m.limit)
	}
	if unplugged > r.Size || unplugged%BlockSize != 0 {
		d.Refuse("unplugged", "%d bytes, expected whole blocks up to %d", unplugged, r.Size)
	}
	return func() {
		m.requested.Store(requested)
		m.unplugging, m.unplugged, m.underWay = r, unplugged, underWay
	}
}

// HostMemory is the heap that the device needs; see virtio.HostMemory.
func HostMemory() uint64 { return virtio.HostMemory(virtio.Load{Chains: 2, Buffers: chainMax}) }

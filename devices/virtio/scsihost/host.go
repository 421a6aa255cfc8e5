package scsihost

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/diskio"
	"ringo/devices/scsi"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/snapshot"
	"ringo/storage/block"
)

var le = binary.LittleEndian

// Feature bits (section 5.6.3 "Feature bits").
const (
	featureHotplug = 1 << 1 // Linux: 1 << VIRTIO_SCSI_F_HOTPLUG
	featureChange  = 1 << 2 // Linux: 1 << VIRTIO_SCSI_F_CHANGE
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureHotplug | featureChange

// The queues. There is one for requests for each vCPU, up to MaxQueues.
const (
	controlQueue = iota
	eventQueue
	firstRequestQueue

	MaxQueues = 16
)

// Limits that the driver is told.
const (
	queueSize      = 256
	smallQueueSize = 64  // of the control and event queues
	segMax         = 126 // pieces of data in a command
	maxSectors     = 0xFFFF
	commandsPerLUN = 128
	maxTarget      = 255
	maxLUN         = 255
)

const (
	batchMax = 64 << 20 // bytes, after which the rest has to wait
	partMax  = 2 << 20  // bytes of a command that are pinned and submitted at a time
)

// The sizes of the CDB and of the sense data, which a driver may change.
const (
	defaultCDBSize   = 32 // Linux: VIRTIO_SCSI_CDB_DEFAULT_SIZE
	defaultSenseSize = 96 // Linux: VIRTIO_SCSI_SENSE_DEFAULT_SIZE
	maxFieldSize     = 255
)

// Config describes a controller.
type Config struct {
	Name   string
	Bus    *scsi.Bus // belongs to the controller; its disks stay the caller's
	Queues int       // 1 to MaxQueues
}

// model is the device.
type model struct {
	device   *virtio.Device
	bus      *scsi.Bus
	space    *memory.Space
	meter    *devices.Meter
	queues   []queue
	retry    devices.Timer // of held requests
	retryDue atomic.Bool   // that timer runs; a further failure must not put it off
	recheck  devices.Timer // of an abort that waits

	cdbSize, senseSize atomic.Uint32
	// aborting is the task management function that is under way, or nil.
	aborting atomic.Pointer[abort]
}

var schema = snapshot.Schema{Name: "virtio-scsi", Version: 1}

// New makes a controller.
func New(h virtio.Host, c Config) (*virtio.Device, error) {
	if c.Queues < 1 || c.Queues > MaxQueues {
		return nil, fmt.Errorf("%w: %s: %d queues asked; it takes 1 to %d", virtio.ErrConfig, c.Name, c.Queues, MaxQueues)
	}
	m := &model{bus: c.Bus, space: h.Memory, meter: h.Meter, queues: make([]queue, c.Queues)}
	m.retry = h.Clock.NewTimer(m.retryHeld)
	m.recheck = h.Clock.NewTimer(func() { m.device.Queue(controlQueue).ReplayLater() })
	m.Reset()
	sizes := append([]uint16{smallQueueSize, smallQueueSize}, slices.Repeat([]uint16{queueSize}, c.Queues)...)
	var err error
	m.device, err = virtio.New(c.Name, h, virtio.Type{
		ID: 8, Class: 0x01_00_00, Features: h.Features.SCSI & FeaturesV1, Queues: sizes,
		Chain: segMax + 2, Head: headSize, Config: configSize, Schema: schema,
	}, m)
	if err != nil {
		return nil, err
	}
	for i := range m.queues {
		m.queues[i].init(m, i, h.Memory.PinPart(partMax))
	}
	c.Bus.OnEvent(m.device.Queue(eventQueue).Later)
	c.Bus.OnFormerMedium(func(d block.Disk) { d.Abort(m.owns) })
	return m.device, nil
}

// HostMemory is the heap that a controller with that many request queues needs; see virtio.HostMemory.
func HostMemory(queues int) uint64 {
	const taskBytes, requestBytes = 6 << 10, 384
	// A part has a piece for each page, and two more for each buffer that is not aligned.
	requests := virtio.Load{Chains: queueSize, Buffers: segMax + 2, Request: requestBytes, Slices: memory.PinsSize(partMax>>12 + 2*(segMax+2))}
	small := virtio.Load{Chains: smallQueueSize, Buffers: segMax + 2, Request: headSize}
	return uint64(queues)*taskBytes + virtio.HostMemory(append(slices.Repeat([]virtio.Load{requests}, queues), small, small)...)
}

// Serve implements virtio.Model.
func (m *model) Serve(q *virtio.Queue) {
	switch q.Index {
	case controlQueue:
		m.serveControl(q)
	case eventQueue:
		m.serveEvents(q)
	default:
		m.queues[q.Index-firstRequestQueue].serve()
	}
}

// Ready implements virtio.Model.
func (m *model) Ready() {}

// Reset implements virtio.Model.
func (m *model) Reset() {
	m.cdbSize.Store(defaultCDBSize)
	m.senseSize.Store(defaultSenseSize)
	m.aborting.Store(nil)
	m.bus.Reset()
}

// Pause implements virtio.Pauser.
func (m *model) Pause() {}

// Resume implements virtio.Pauser.
func (m *model) Resume() { m.bus.Resume() }

// Close implements virtio.Closer.
func (m *model) Close() {
	m.retry.Stop()
	m.recheck.Stop()
	m.bus.Close()
}

// Abort implements virtio.Aborter.
func (m *model) Abort() {
	for d := range m.bus.Disks() {
		d.Abort(m.owns)
	}
}

// Recall implements virtio.Recaller.
func (m *model) Recall() { diskio.RecallAll(m.bus.Disks(), m.owns) }

// Freeze implements virtio.Freezer.
func (m *model) Freeze(keep func(*virtio.Chain)) bool {
	if !diskio.FreezeAll(m.bus.Disks()) {
		return false
	}
	for d := range m.bus.Disks() {
		for r := range d.(block.Freezer).InFlight() {
			keep(r.Done.(*queue).requestAt(r.Tag).chain)
		}
	}
	return true
}

// owns reports whether a request is one of the controller's.
func (m *model) owns(r *block.Request) bool {
	q, ok := r.Done.(*queue)
	return ok && q.model == m
}

func (m *model) retryHeld() {
	m.retryDue.Store(false)
	for i := range m.queues {
		m.queues[i].ring.ReplayLater()
	}
}

// Save implements virtio.Model. An abort that is under way is saved as its chain, and begins again from that.
func (m *model) Save(e *snapshot.Encoder) {
	e.Uint8("cdb-size", uint8(m.cdbSize.Load()))
	e.Uint8("sense-size", uint8(m.senseSize.Load()))
	m.bus.Save(e)
}

// Restore implements virtio.Model.
func (m *model) Restore(d *snapshot.Decoder) func() {
	cdbSize, senseSize := d.Uint8("cdb-size"), d.Uint8("sense-size")
	restoreBus := m.bus.Restore(d)
	return func() {
		m.cdbSize.Store(uint32(cdbSize))
		m.senseSize.Store(uint32(senseSize))
		m.aborting.Store(nil)
		restoreBus()
	}
}

// The configuration (section 5.6.4 "Device configuration layout").
const (
	configQueues         = 0x00
	configSegMax         = 0x04
	configMaxSectors     = 0x08
	configCommandsPerLUN = 0x0C
	configEventSize      = 0x10
	configSenseSize      = 0x14
	configCDBSize        = 0x18
	configMaxTarget      = 0x1E
	configMaxLUN         = 0x20
	configSize           = 0x24
)

// ReadConfig implements virtio.Model.
func (m *model) ReadConfig(p []byte) {
	le.PutUint32(p[configQueues:], uint32(len(m.queues)))
	le.PutUint32(p[configSegMax:], segMax)
	le.PutUint32(p[configMaxSectors:], maxSectors)
	le.PutUint32(p[configCommandsPerLUN:], commandsPerLUN)
	le.PutUint32(p[configEventSize:], eventSize)
	le.PutUint32(p[configSenseSize:], m.senseSize.Load())
	le.PutUint32(p[configCDBSize:], m.cdbSize.Load())
	le.PutUint16(p[configMaxTarget:], maxTarget)
	le.PutUint32(p[configMaxLUN:], maxLUN)
}

// WriteConfig implements virtio.Model. A size that is too large is ignored, as the driver can read back.
func (m *model) WriteConfig(off uint64, p []byte) {
	switch size := devices.Value(p); {
	case len(p) != 4 || size > maxFieldSize:
	case off == configSenseSize:
		m.senseSize.Store(uint32(size))
	case off == configCDBSize:
		m.cdbSize.Store(uint32(size))
	}
}

// Values of a response.
const (
	responseOK           = 0  // Linux: VIRTIO_SCSI_S_OK
	responseOverrun      = 1  // Linux: VIRTIO_SCSI_S_OVERRUN
	responseAborted      = 2  // Linux: VIRTIO_SCSI_S_ABORTED
	responseBadTarget    = 3  // Linux: VIRTIO_SCSI_S_BAD_TARGET
	responseReset        = 4  // Linux: VIRTIO_SCSI_S_RESET
	responseFailure      = 9  // Linux: VIRTIO_SCSI_S_FAILURE
	responseRejected     = 11 // Linux: VIRTIO_SCSI_S_FUNCTION_REJECTED
	responseIncorrectLUN = 12 // Linux: VIRTIO_SCSI_S_INCORRECT_LUN
)

// addressOf reads a LUN field: 1, the target, and a single-level LUN in the peripheral or the flat format. It is false for
// an address that no unit can have.
func addressOf(lun []byte) (a scsi.Address, ok bool) {
	const flatFormat = 0x40
	return scsi.Address{Target: lun[1], LUN: lun[3]}, lun[0] == 1 && lun[2]&^flatFormat == 0
}

package virtio

import (
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/dma"
	"ringo/devices/pci"
	"ringo/snapshot"
)

// Host has the machine's services for its virtio devices.
type Host struct {
	dma.Host
	Features FeatureSet // of the machine version
}

// Type describes a device type.
type Type struct {
	ID       uint16   // as chapter 5 "Device Types" has it
	Class    uint32   // PCI class code
	Features uint64   // bits of the type that this device offers
	Queues   []uint16 // how many descriptors each queue has at most: powers of two
	Chain    int      // how many buffers a chain may have
	Head     int      // how many bytes of a chain Pop copies
	Config   int      // size of the device's configuration in bytes
	Schema   snapshot.Schema
}

// Model is the part of a device that its type makes. Serve is called for one
// queue at a time, but for several queues at once; the others come one at a
// time.
type Model interface {
	// ReadConfig fills in the whole configuration; WriteConfig is a store of the
	// driver's, at most 8 bytes.
	ReadConfig(p []byte)
	WriteConfig(off uint64, p []byte)
	// Ready is called when the driver has set DRIVER_OK, before any queue is
	// served, and when such a state is restored, before the Model's own is.
	Ready()
	// Serve pops and handles chains of a queue until there are no more.
	Serve(q *Queue)
	// Reset forgets what a driver has told. Chains that are under way may come
	// back later.
	Reset()
	// Save and Restore are for the state that no register of the transport
	// holds. Restore reads; what it gives back then makes that the state.
	Save(e *snapshot.Encoder)
	Restore(d *snapshot.Decoder) (apply func())
}

// Device is a virtio device on the guest's PCI bus. It is the devices.Device of
// every type.
type Device struct {
	name     string
	host     Host
	kind     Type
	offered  uint64
	model    Model
	follower Follower // the model, or nil
	function pci.Function
	access   configAccess
	queues   []Queue

	mu        sync.Mutex
	regs      registers
	resetting bool // until the last chain is back
	paused    bool

	features   atomic.Uint64 // that the driver has taken
	running    atomic.Bool   // queues may be served
	broken     atomic.Bool   // DEVICE_NEEDS_RESET
	generation atomic.Uint32
	changed    atomic.Bool // the configuration, and the driver was not told
	told       atomic.Bool // Log was called

	vector atomic.Uint32 // for changes of the configuration

	isrMu sync.Mutex
	isr   uint8

	draining atomic.Bool
	drained  chan struct{}
	tasks    []devices.Timer // one for each queue
}

// MaxQueues bounds a device's queues.
const MaxQueues = notifySize / notifyMultiplier

// New makes a device, which is off. Function is to be added to the root
// complex.
func New(name string, h Host, t Type, m Model) (*Device, error) {
	bits := h.Features.Transport & supported
	if bits&FeatureVersion1 == 0 {
		return nil, fmt.Errorf("%w: %s: the machine version has no virtio transport", ErrConfig, name)
	}
	if len(t.Queues) > MaxQueues {
		return nil, fmt.Errorf("%w: %s: %d queues asked, at most %d", ErrConfig, name, len(t.Queues), MaxQueues)
	}
	d := &Device{
		name: name, host: h, kind: t, offered: bits | t.Features, model: m, paused: true,
		queues: make([]Queue, len(t.Queues)), drained: make(chan struct{}, 1), tasks: make([]devices.Timer, len(t.Queues)),
	}
	for i := range d.queues {
		q := &d.queues[i]
		q.Index, q.device, q.max = i, d, t.Queues[i]
		q.near, q.far = h.Memory.NewRecent(), h.Memory.NewRecent()
		d.tasks[i] = h.Meter.NewTask(h.Clock, q.deferred)
		q.loan = h.NewLoan(q.trim)
		q.lazy.reminder = h.Clock.NewTimer(q.remind)
	}
	d.follower, _ = m.(Follower)
	d.describe()
	d.clear()
	return d, nil
}

// Function is the device's place on the PCI bus.
func (d *Device) Function() *pci.Function { return &d.function }

// Name is the name given to New.
func (d *Device) Name() string { return d.name }

// Features are the bits that the driver has taken.
func (d *Device) Features() uint64 { return d.features.Load() }

// Queue is queue i.
func (d *Device) Queue(i int) *Queue { return &d.queues[i] }

// Running reports whether a driver uses the device, and the VM runs.
func (d *Device) Running() bool { return d.running.Load() }

// notify serves a queue for the driver, on the vCPU's own thread.
func (d *Device) notify(i uint64) {
	if i < uint64(len(d.queues)) {
		d.queues[i].notified()
	}
}

// serveAll serves every queue, for what was notified while that had no effect.
func (d *Device) serveAll() {
	for i := range d.queues {
		d.queues[i].serve()
	}
}

// fail stops the device until its driver resets it.
func (d *Device) fail(err error) {
	if d.broken.Swap(true) {
		return
	}
	d.running.Store(false)
	if d.host.Memory.Excuses(err) {
		return
	}
	if d.host.Log != nil && !d.told.Swap(true) {
		d.host.Log("%s: the guest's driver broke a rule of virtio, the device waits for a reset: %v", d.name, err)
	}
	d.configInterrupt()
}

// ConfigChanged notifies the driver of a configuration change, once a driver is running.
func (d *Device) ConfigChanged() {
	d.generation.Add(1)
	d.changed.Store(true)
	d.tellChange()
}

func (d *Device) tellChange() {
	if d.running.Load() && d.changed.Swap(false) {
		d.configInterrupt()
	}
}

// Guard is deferred by what a Model has others call, such as a disk's driver or a frame's sender.
// A panic then ends the VM and not its caller, and the device touches nothing any more.
func (d *Device) Guard() {
	if p := recover(); p != nil {
		d.Panicked(p)
	}
}

// Panicked is Guard for a Model that has recovered the panic itself.
func (d *Device) Panicked(reason any) {
	d.broken.Store(true)
	d.running.Store(false)
	d.host.Panicked(d.name, reason)
}

package pvscsi

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/diskio"
	"ringo/devices/dma"
	"ringo/devices/pci"
	"ringo/devices/scsi"
	"ringo/memory"
)

var le = binary.LittleEndian

const (
	// Targets is how many targets the driver is told of. VMware uses all but 7, each with LUN 0 alone.
	Targets = 65

	// depth is the size of the largest ring. So a disk that hangs with its commands cannot keep others from being fetched.
	depth   = maxRingPages * pageSize / requestSize
	partMax = 2 << 20 // bytes of a command that are pinned and submitted at a time
)

// HostMemory is the heap that an adapter needs to make progress.
func HostMemory() uint64 {
	const adapterBytes = 32 << 10
	// A part has a piece for each page, and two more for each element that is not aligned.
	return adapterBytes + diskio.HostMemory(depth, partMax>>12+2*maxElements)
}

// Stall keeps the guest's vCPUs from running, while the devices go on.
type Stall interface {
	// BeginNow is called on a vCPU's thread, which does not enter the guest again before End.
	BeginNow()
	// Begin prolongs the stall, which otherwise ends by itself after some seconds.
	Begin()
	End()
}

// Config describes an adapter.
type Config struct {
	Name  string
	Bus   *scsi.Bus // belongs to the adapter; its disks stay the caller's
	Stall Stall
	ROM   []byte // the option ROM; may be nil
}

// Adapter is the device.
type Adapter struct {
	*diskio.Engine
	function pci.Function
	bus      *scsi.Bus
	queue    *diskio.Queue
	memory   *memory.Space
	stall    Stall
	settling devices.Timer // runs while commands are being ended

	commanding sync.Mutex
	command    command

	requests, completions, messages atomic.Pointer[ring] // nil until the driver has set them up
	halted                          atomic.Bool          // by an address that is not RAM
	resetting                       atomic.Pointer[reset]

	turn turn
	// These are the adapter's indexes in the rings. The driver's view of them is never read back.
	fetched, posted, told atomic.Uint32
	full                  atomic.Bool // a completion waits for room

	mu           sync.Mutex
	causes, mask uint32 // of interrupts
	intx         devices.Output
}

// New makes an adapter that waits for its rings.
func New(h dma.Host, c Config) *Adapter {
	const vendor, device = 0x15AD, 0x07C0
	a := &Adapter{Engine: diskio.NewEngine(c.Name, h), bus: c.Bus, memory: h.Memory, stall: c.Stall}
	a.function = pci.Function{
		Name: c.Name, Pin: 1, MSI: true, OnReset: a.resetFunction, OnMaster: a.ServeAll, ROM: c.ROM,
		ID: pci.ID{Vendor: vendor, Device: device, SubVendor: vendor, Subsystem: device, Class: 0x01_07_00, Revision: 2},
	}
	a.function.BARs[0] = pci.BAR{Size: barSize, Handler: registers{a}}
	a.intx = devices.NewOutput(devices.LineFunc(a.function.SetINTx))
	a.turn.recent = h.Memory.NewRecent()
	a.turn.task.Part, a.turn.task.DataOut = h.Memory.PinPart(partMax), &a.turn
	a.queue = a.NewSharedQueue(model{a}, c.Bus, depth)
	a.settling = h.Meter.NewTask(h.Clock, a.settle)
	c.Bus.OnEvent(a.queue.Later)
	return a
}

// Function is the adapter on its bus.
func (a *Adapter) Function() *pci.Function { return &a.function }

// resetFunction is a function-level reset by the guest, which waits for it as for any other.
func (a *Adapter) resetFunction() {
	a.Reset()
	a.commanding.Lock()
	defer a.commanding.Unlock()
	a.beginReset(reset{scope: wholeAdapter})
}

// Reset resets the adapter, when the machine or the PCI function is reset.
func (a *Adapter) Reset() {
	a.commanding.Lock()
	defer a.commanding.Unlock()
	a.command = command{}
	a.resetAdapter()
}

// resetAdapter drops the rings with all commands. The queue fetches no other until the disks have given those back.
func (a *Adapter) resetAdapter() {
	a.dropRings()
	a.bus.Reset()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.causes, a.mask = 0, 0
	a.intx.Set(false)
}

func (a *Adapter) dropRings() {
	a.requests.Store(nil)
	a.completions.Store(nil)
	a.messages.Store(nil)
	a.queue.Cancel()
	a.fetched.Store(0)
	a.posted.Store(0)
	a.told.Store(0)
	a.halted.Store(false)
	a.full.Store(false)
}

// Resume goes on, also with the aborts and resets that were under way.
func (a *Adapter) Resume() error {
	a.bus.Resume()
	if a.resetting.Load() != nil {
		a.stall.Begin()
	}
	a.settling.Reset(0)
	return a.Engine.Resume()
}

// Close ends a paused adapter.
func (a *Adapter) Close() error {
	a.settling.Stop()
	a.bus.Close()
	return a.Engine.Close()
}

// halt stops all DMA until the driver resets the adapter.
func (a *Adapter) halt(err error) {
	a.Complain(err)
	a.halted.Store(true)
}

// Causes of interrupts.
const (
	causeCompletion = 1 << 0 // Linux: PVSCSI_INTR_CMPL_0
	causeMessage    = 1 << 2 // Linux: PVSCSI_INTR_MSG_0
	allCauses       = 0xF    // Linux: PVSCSI_INTR_ALL_SUPPORTED
)

// raise sends a message also if the cause is pending already, since a driver with MSI never clears it.
func (a *Adapter) raise(cause uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.causes |= cause
	a.signal(cause)
}

// signal drives the pin, and sends a message if one of some causes is pending and enabled. mu is held.
func (a *Adapter) signal(news uint32) {
	pending := a.causes & a.mask
	a.intx.Set(pending != 0)
	if pending&news != 0 {
		a.function.SignalMSI()
	}
}

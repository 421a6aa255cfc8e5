package nvme

import (
	"encoding/binary"
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/devices/diskio"
	"ringo/devices/dma"
	"ringo/devices/pci"
)

var le = binary.LittleEndian

// Config describes a controller and its namespace.
type Config struct {
	Name string
	diskio.Backend
	Serial string   // up to 20 bytes
	NGUID  [16]byte // not zero
	VCPUs  int      // there is a pair of I/O queues for each
}

// How many commands of a submission queue are in flight at a time. The others stay in the queue.
const adminDepth, ioDepth = 16, 128

// ioQueues is how many pairs of I/O queues there are. OVMF creates two without asking.
func ioQueues(vcpus int) int { return min(max(vcpus, 2), 64) }

// HostMemory is the heap that a controller needs to make progress.
func HostMemory(vcpus int) uint64 {
	const controllerBytes, queueBytes = 16 << 10, 3 << 10
	return controllerBytes + diskio.HostMemory(adminDepth, 2) + uint64(ioQueues(vcpus))*(queueBytes+diskio.HostMemory(ioDepth, maxPages+1))
}

// Controller is the device.
type Controller struct {
	*diskio.Engine
	function     pci.Function
	cfg          Config
	shift        int // of the size of a block
	submissions  []submissionQueue
	completions  []completionQueue
	writeThrough atomic.Bool
	fatal        atomic.Bool // CSTS.CFS

	switching sync.Mutex
	mu        sync.Mutex
	state

	pinMu     sync.Mutex
	mask      uint32 // INTMS
	asserting int    // completion queues that assert the pin
}

// state is the registers, and what admin commands have set.
type state struct {
	configuration, adminSizes        uint32 // CC, AQA
	adminSubmission, adminCompletion uint64 // ASQ, ACQ
	session
}

// session is what a reset of the controller clears.
type session struct {
	ready    bool
	shutdown uint8 // CSTS.SHST
	flushDue bool  // for the shutdown
	features [features]uint32
	// The identifiers of the Asynchronous Event Requests that wait.
	requests [maxEventRequests]uint16
	waiting  uint8
	// The namespace has another size, and that was reported; both last until the log is read.
	resized, reported bool
}

// New makes a controller that is disabled.
func New(h dma.Host, cfg Config) *Controller {
	n := 1 + ioQueues(cfg.VCPUs)
	c := &Controller{
		Engine: diskio.NewEngine(cfg.Name, h), cfg: cfg, shift: bits.TrailingZeros32(cfg.Disk.Info().Sector),
		submissions: make([]submissionQueue, n), completions: make([]completionQueue, n),
	}
	c.function = pci.Function{
		Name: cfg.Name, Pin: 1, Vectors: n, VectorBAR: 4, OnReset: c.Reset, OnMaster: c.ServeAll,
		ID: pci.ID{Vendor: 0x1B36, Device: 0x0010, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x01_08_02, Revision: 2},
	}
	c.function.BARs[0] = pci.BAR{Size: barSize, Wide: true, Handler: registers{c}}
	for i := range c.submissions {
		s := &c.submissions[i]
		s.c, s.id, s.recent = c, uint16(i), h.Memory.NewRecent()
		if i == 0 {
			s.queue = c.NewQueue(admin{s}, cfg.Backend, 0, adminDepth)
		} else {
			s.queue = c.NewQueue(s, cfg.Backend, i-1, ioDepth)
		}
	}
	c.Reset()
	cfg.Disk.OnResize(c.noteResize)
	return c
}

// Function is the controller on its bus.
func (c *Controller) Function() *pci.Function { return &c.function }

// Reset resets the controller, when the machine or the PCI function is reset.
func (c *Controller) Reset() {
	c.switching.Lock()
	defer c.switching.Unlock()
	c.disable()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = state{session: c.session}
}

// disable is a reset of the controller. It is not ready until the disk has given back all
// requests. switching is held.
func (c *Controller) disable() {
	for i := range c.submissions { // the admin queue first, so that it creates no other any more
		c.submissions[i].ring.Store(nil)
		c.submissions[i].queue.Cancel()
	}
	for i := range c.completions {
		c.completions[i].set(c, completionRing{})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = session{}
	c.features[featureTemperature], c.features[featureWriteCache] = warningKelvin, 1
	c.writeThrough.Store(false)
	c.fatal.Store(false)
	c.setMask(0, ^uint32(0))
}

// Close ends what the disk tells.
func (c *Controller) Close() error {
	c.cfg.Disk.OnResize(nil)
	return c.Engine.Close()
}

func (c *Controller) noteResize() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resized = true
	c.submissions[0].queue.Later()
}

// setMask sets and clears bits of the pin's mask, and returns it.
func (c *Controller) setMask(set, clear uint32) uint32 {
	c.pinMu.Lock()
	defer c.pinMu.Unlock()
	c.mask = c.mask&^clear | set
	c.drivePin()
	return c.mask
}

func (c *Controller) drivePin() { c.function.SetINTx(c.asserting != 0 && c.mask&1 == 0) }

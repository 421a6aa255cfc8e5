package xhci

import (
	"sync"

	"ringo/devices"
	"ringo/devices/pci"
	"ringo/internal/usbdev"
	"ringo/memory"
)

// Controller is the device.
type Controller struct {
	devices.Passive
	function pci.Function
	memory   memory.Guest
	clock    devices.Clock
	timer    devices.Timer // delivers the tablet's reports, or the results of the host's devices
	// Each socket has one port for USB 2 and one for USB 3. The USB 2 ports are numbered first.
	sockets int
	host    *passthrough // nil for a controller with the tablet

	pointer pointer

	mu sync.Mutex // guards state; held during DMA, which may wait. See lock.
	state
}

// state is all that a reset of the controller clears.
type state struct {
	command, status, notify, config uint32
	contexts                        uint64 // DCBAAP
	commands                        ring
	commandsRun                     bool
	ports                           [2 * usbdev.MaxDevices]uint32 // PORTSC
	interrupter
	slots  [slots]slot
	tablet tablet
}

const (
	slots = 8
	// With the tablet, there is one socket.
	tabletPorts = 2
	tabletPort  = 1
)

func newController(name string, mem memory.Guest, clock devices.Clock, sockets int) *Controller {
	const serialBusRelease, usb3 = 0x60, 0x30
	c := &Controller{memory: mem, clock: clock, sockets: sockets}
	c.function = pci.Function{
		Name: name, Pin: 1, MSI: true, Conventional: true,
		ID:        pci.ID{Vendor: 0x1B36, Device: 0x000D, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x0C_03_30, Revision: 1},
		Registers: []pci.Register{{Offset: serialBusRelease, Value: []byte{usb3}}},
	}
	c.function.BARs[0] = pci.BAR{Size: barSize, Wide: true, Handler: registers{c}}
	return c
}

// New makes a halted controller with the tablet.
func New(mem memory.Guest, clock devices.Clock) *Controller {
	c := newController("xhci", mem, clock, tabletPorts/2)
	c.timer = clock.NewTimer(func() {
		c.lock()
		defer c.unlock()
		if id := c.polling(); id != 0 && c.running() {
			c.transfer(id, reportEndpoint)
		}
	})
	c.Reset()
	return c
}

// Name is "xhci" or "xhci-passthrough".
func (c *Controller) Name() string { return c.function.Name }

// Function is the controller on its bus.
func (c *Controller) Function() *pci.Function { return &c.function }

// Reset halts the controller and forgets all that the driver has set up.
func (c *Controller) Reset() {
	c.lock()
	defer c.unlock()
	c.reset()
}

func (c *Controller) reset() {
	c.state = state{status: statusHalted}
	for i := range 2 * c.sockets {
		c.ports[i] = portEmpty
	}
	if c.host != nil {
		c.host.resetDevices()
	} else {
		c.ports[tabletPort-1] = portStatus(usbdev.Full)
	}
	c.driveINTx()
}

// Close stops the timer for good, and cancels the transfers on the host.
func (c *Controller) Close() error {
	if c.host != nil {
		c.lock()
		defer c.unlock()
		c.state = state{status: statusHalted}
		c.host.review()
	}
	c.timer.Stop()
	return nil
}

// running reports whether the controller may use memory.
func (c *Controller) running() bool {
	return c.started() && c.function.Master()
}

func (c *Controller) started() bool { return c.status&(statusHalted|statusError) == 0 }

// fail is a host controller error.
func (c *Controller) fail() { c.status |= statusError }

// polling is the slot by which a driver reads the tablet's reports; 0 if none does.
func (c *Controller) polling() uint8 {
	for i := range c.slots {
		if e := &c.slots[i].endpoints[reportEndpoint]; c.started() && e.state == endpointRunning && e.rung {
			return uint8(i + 1)
		}
	}
	return 0
}

package e1000e

import (
	"context"
	"sync"

	"ringo/devices"
	"ringo/devices/backlog"
	"ringo/devices/nicio"
	"ringo/devices/pci"
)

// HostMemory is the heap that a NIC needs to make progress: itself, a state while that is restored,
// and the smallest backlog.
const HostMemory = 256<<10 + backlog.SmallSize

const vendorID, deviceID = 0x8086, 0x10D3

// Config describes a NIC and what it is wired to.
type Config = nicio.Config

// NIC is the device.
type NIC struct {
	devices.Passive
	cfg      Config
	function pci.Function
	inlet    *nicio.Inlet
	eeprom   eeprom
	task     devices.Timer // runs a deferred turn

	turn sync.Mutex
	tx   transmitter

	mu sync.Mutex
	state
	rx      receiver
	intx    devices.Output
	running bool
	told    bool // Log was called
}

// New makes a paused NIC.
func New(c Config) (*NIC, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	n := &NIC{cfg: c, eeprom: newEEPROM(c.MAC)}
	n.function = pci.Function{
		Name: c.Name, Pin: 1, MSI: true, Vectors: vectors, VectorBAR: 3, OnReset: n.Reset, OnMaster: n.later,
		ID:           pci.ID{Vendor: vendorID, Device: deviceID, SubVendor: vendorID, Class: 0x02_00_00},
		Capabilities: []pci.Capability{pci.PowerManagement()},
	}
	n.function.BARs[0] = pci.BAR{Size: barSize, Handler: dwords{n.read, n.write}}
	n.function.BARs[2] = pci.BAR{Size: portsSize, IO: true, Handler: dwords{n.readPort, n.writePort}}
	n.intx = devices.NewOutput(devices.LineFunc(n.function.SetINTx))
	n.inlet = n.cfg.NewInlet((*port)(n))
	n.rx.backlog.Budget = c.Budget
	n.task = c.Meter.NewTask(c.Clock, n.deferred)
	n.Reset()
	return n, nil
}

// Name returns the name from the NIC's Config.
func (n *NIC) Name() string { return n.cfg.Name }

// Function is the NIC on its bus.
func (n *NIC) Function() *pci.Function { return &n.function }

// Reset resets the whole NIC, when the machine or the PCI function is reset.
func (n *NIC) Reset() { n.reset(true) }

// reset resets the NIC. Without all it is a software reset, which leaves the PHY alone.
func (n *NIC) reset(all bool) {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if all {
		n.phy.reset()
		n.ioAddress = 0
	}
	n.regs.reset(n.cfg.MAC)
	n.context, n.halted = offloadContext{}, false
	n.rx.causes = 0
	n.rx.backlog.Drop()
	n.intx.Set(false)
}

// Resume takes frames from the link, and goes on with what was left.
func (n *NIC) Resume() error {
	n.setRunning(true)
	n.cfg.Link.OnChange(n.followLink)
	n.followLink()
	n.cfg.Link.Connect(n.inlet)
	n.later()
	return nil
}

// Pause leaves the link, and waits for the end of a turn.
func (n *NIC) Pause(context.Context) error {
	n.cfg.Link.Connect(nil)
	n.cfg.Link.OnChange(nil)
	n.setRunning(false)
	return nil
}

func (n *NIC) setRunning(on bool) {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running = on
}

// Close stops the timer of a paused NIC, and gives the backlog's memory back.
func (n *NIC) Close() error {
	n.task.Stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rx.backlog.Drop()
	return nil
}

// followLink tells the driver if the link is not as it knows it.
func (n *NIC) followLink() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if up := n.cfg.Link.Up(); n.running && up != n.plugged {
		n.plugged = up
		n.raise(causeLSC)
	}
}

func (n *NIC) linkUp() bool { return n.plugged && n.phy.powered() }

// mayDMA reports whether the NIC may use guest memory. mu is held.
func (n *NIC) mayDMA() bool {
	return n.running && !n.halted && n.function.Master() && n.regs[regCTRL]&ctrlMasterDisable == 0
}

// later schedules a deferred turn. Any thread may call it, with any lock held.
func (n *NIC) later() { n.task.Reset(0) }

func (n *NIC) deferred() {
	n.transmit()
	n.drain(true)
}

// halt stops DMA until a reset.
func (n *NIC) halt(err error) { n.cfg.Complain(err, n.markHalted()) }

func (n *NIC) markHalted() (first bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	first = !n.told
	n.halted, n.told = true, true
	n.rx.backlog.Drop()
	return first
}

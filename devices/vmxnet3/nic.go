package vmxnet3

import (
	"context"
	"encoding/binary"
	"sync"

	"ringo/devices"
	"ringo/devices/backlog"
	"ringo/devices/nicio"
	"ringo/devices/pci"
	"ringo/network/ether"
)

var le, be = binary.LittleEndian, binary.BigEndian

// HostMemory is the heap that a NIC needs to make progress: itself, a state while that is restored, and the smallest
// backlog.
const HostMemory = 160<<10 + backlog.SmallSize

const vendorID, deviceID = 0x15AD, 0x07B0

// NIC is the device.
type NIC struct {
	devices.Passive
	cfg      nicio.Config
	function pci.Function
	inlet    *nicio.Inlet
	task     devices.Timer // runs a deferred turn

	turn sync.Mutex
	tx   transmitter

	mu sync.Mutex
	state
	rx      receiver
	intx    devices.Output
	running bool
	told    bool // a complaint was logged
}

// New makes a paused NIC.
func New(c nicio.Config) (*NIC, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	n := &NIC{cfg: c}
	n.function = pci.Function{
		Name: c.Name, Pin: 1, MSI: true, Vectors: maxInterrupts, VectorBAR: 2, OnReset: n.Reset, OnMaster: n.later,
		ID:           pci.ID{Vendor: vendorID, Device: deviceID, SubVendor: vendorID, Subsystem: deviceID, Class: 0x02_00_00, Revision: 1},
		Capabilities: []pci.Capability{pci.PowerManagement()},
		Extended:     pci.SerialNumber(serialNumber(c.MAC)),
	}
	n.function.BARs[0] = pci.BAR{Size: barSize, Handler: doorbells{n}}
	n.function.BARs[1] = pci.BAR{Size: barSize, Handler: registers{n}}
	n.intx = devices.NewOutput(devices.LineFunc(n.function.SetINTx))
	n.inlet = n.cfg.NewInlet((*port)(n))
	n.rx.backlog.Budget = c.Budget
	n.rx.recent, n.tx.recent = c.Memory.NewRecent(), c.Memory.NewRecent()
	n.task = c.Meter.NewTask(c.Clock, n.deferred)
	n.Reset()
	return n, nil
}

// serialNumber has the bytes in the order of VMware's device. Windows identifies a NIC by it, and so finds the
// NIC's addresses again in another slot.
func serialNumber(mac ether.MAC) [8]byte {
	return [8]byte{0xFE, mac[3], mac[4], mac[5], mac[0], mac[1], mac[2], 0xFF}
}

// Name returns the name from the NIC's Config.
func (n *NIC) Name() string { return n.cfg.Name }

// Function is the NIC on its bus.
func (n *NIC) Function() *pci.Function { return &n.function }

// Reset resets the whole NIC, when the machine or the PCI function is reset.
func (n *NIC) Reset() {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state = state{mac: n.cfg.MAC, plugged: n.plugged}
	n.deactivate()
}

// deactivate forgets the queues, and masks all interrupts. Both locks are held.
func (n *NIC) deactivate() {
	n.session = session{masked: allInterrupts}
	n.rx.backlog.Drop()
	n.rx.delivered = false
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

// followLink leaves it to a turn to tell the driver of a change, since the event goes into guest memory.
func (n *NIC) followLink() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if up := n.cfg.Link.Up(); n.running && up != n.plugged {
		n.plugged, n.linkEventDue = up, n.active
		n.later()
	}
}

// mayDMA reports whether the NIC may use guest memory. mu is held.
func (n *NIC) mayDMA() bool { return n.running && n.active && !n.halted && n.function.Master() }

// later schedules a deferred turn. Any thread may call it, with any lock held.
func (n *NIC) later() { n.task.Reset(0) }

func (n *NIC) deferred() {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.reportLink()
	n.tx.Turn = nicio.BeginTurn(n.cfg.Memory)
	n.tx.first++ // so that a busy queue starves no other
	for i := range n.txQueues {
		n.transmit((n.tx.first%n.txQueues + i) % n.txQueues)
	}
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

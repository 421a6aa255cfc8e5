package ahci

import (
	"encoding/binary"
	"fmt"
	"sync"

	"ringo/devices/diskio"
	"ringo/devices/dma"
	"ringo/devices/pci"
	"ringo/memory"
)

var le = binary.LittleEndian

// MaxPorts is how many drives a controller can have.
const MaxPorts = (barSize - portsStart) / portSize

// Drive describes what is on a port.
type Drive struct {
	// Backend has the disk, or the medium of a CD drive, which may have none.
	diskio.Backend
	Serial string // up to 20 bytes
	CDROM  bool
	// OnEject is called when the guest has ejected the medium, and again at each Resume until the
	// medium is changed. It must not wait, and may be nil.
	OnEject func()
}

// Controller is the device.
type Controller struct {
	*diskio.Engine
	function pci.Function
	memory   *memory.Space
	ports    []*port

	mu      sync.Mutex
	control uint32 // GHC
	pending uint32 // IS: the ports that have an enabled cause of an interrupt
	intx    bool
	// resetting says that no command was fetched since a reset, which lasts while a disk has a request.
	resetting bool
}

// New makes a controller with one port for each drive.
func New(h dma.Host, drives []Drive) (*Controller, error) {
	if len(drives) == 0 || len(drives) > MaxPorts {
		return nil, fmt.Errorf("ahci: %d drives asked; it takes 1 to %d", len(drives), MaxPorts)
	}
	c := &Controller{Engine: diskio.NewEngine("ahci", h), memory: h.Memory}
	c.function = pci.Function{
		Name: "ahci", Pin: 1, MSI: true, Conventional: true, OnMaster: c.ServeAll,
		ID: pci.ID{Vendor: 0x8086, Device: 0x2922, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x01_06_01, Revision: 2},
	}
	c.function.BARs[5] = pci.BAR{Size: barSize, Handler: registers{c}}
	for i, d := range drives {
		p := &port{c: c, number: i, serial: d.Serial, onEject: d.OnEject, recent: h.Memory.NewRecent(), part: h.Memory.PinPart(partMax)}
		depth := slots + 1 // one more, to find that no command is left
		if d.CDROM {
			p.cd, depth = newCDROM(d.Disk), 1 // see port.padded, and diskio.Queue.SetDisk
		} else {
			p.disk, p.sector = d.Disk, uint64(d.Disk.Info().Sector)
		}
		p.queue = c.NewQueue(p, d.Backend, i, depth)
		c.ports = append(c.ports, p)
	}
	c.Reset()
	return c, nil
}

// HostMemory is the heap that one port needs to make progress.
func HostMemory() uint64 {
	const portBytes = 52 << 10 // with a CD drive's copy of a list of pieces
	// A part has a piece for each page, and two more for each region that is not aligned.
	return portBytes + diskio.HostMemory(slots+1, partMax>>12+2*partRegions)
}

// Function is the controller on its bus.
func (c *Controller) Function() *pci.Function { return &c.function }

// Reset is the machine's reset. A medium that the guest has ejected stays out.
func (c *Controller) Reset() {
	c.CancelAll()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.ports {
		p.commandList, p.fisArea = 0, 0
		p.settings = settings{multiple: maxMultiple, transferMode: defaultTransferMode}
		if p.cd != nil {
			p.cd.PowerOn()
		}
	}
	c.reset()
}

// reset resets the HBA. The ports keep their base addresses.
func (c *Controller) reset() {
	c.control, c.pending = 0, 0
	for _, p := range c.ports {
		p.portRegisters = portRegisters{commandList: p.commandList, fisArea: p.fisArea}
		p.resetDevice()
	}
	c.interrupt(false)
}

// interrupt drives the pin. With MSI it sends a message if news says that a cause is new.
func (c *Controller) interrupt(news bool) {
	level := c.pending != 0 && c.control&controlInterrupts != 0
	if c.function.MSIEnabled() {
		if level && news {
			c.function.SignalMSI()
		}
		level = false
	}
	if level != c.intx {
		c.intx = level
		c.function.SetINTx(level)
	}
}

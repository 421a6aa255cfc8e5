package pci

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/drivers/dma"
)

// ErrAbsent is the lack of something that only some devices have.
var ErrAbsent = errors.New("the device does not have it")

// Device is a function with a driver or in want of one. Its methods are for one
// goroutine at a time.
type Device struct {
	Address
	Vendor, Product       uint16
	SubVendor, SubProduct uint16
	Class                 uint32 // base class, subclass and interface, a byte each
	Revision              uint8
	Config                Registers
	Bridges               []Bridge // from the host to the device
	Alias                 uint16   // one more of its Requesters, if the firmware knows of one
	SRIOV                 *SRIOV   // of a physical function, after PrepareSRIOV
	PF                    *Device  // of a virtual function

	vf     int   // the index of a virtual function
	card   *card // nil unless it is in a hot-plug slot that Ringo runs
	m      Machine
	mem    dma.Memory
	driver atomic.Pointer[string]
	irqs   []Interrupt
	turn   <-chan struct{} // see AwaitTurn
	floods *floodWatch
	remap  Remapper // nil: its messages go to the CPUs
}

// String names the device as logs do.
func (d *Device) String() string {
	return fmt.Sprintf("%v [%04x:%04x]", d.Address, d.Vendor, d.Product)
}

// Driver is the name of the driver that Start has given the device to, or "".
func (d *Device) Driver() string {
	if name := d.driver.Load(); name != nil {
		return *name
	}
	return ""
}

// SetDriver names who uses a device that Start has not given to a driver; "" is nobody.
func (d *Device) SetDriver(name string) { d.driver.Store(&name) }

// DMA is the memory that the device reaches, once Enable was called.
func (d *Device) DMA() dma.Memory { return d.mem }

// Confine says that an IOMMU leaves the device only this memory. No driver has it yet.
func (d *Device) Confine(mem dma.Memory) { d.mem = mem }

// SendBy says that the device's messages go by an IOMMU, or with nil that they do not. It
// has no interrupts yet.
func (d *Device) SendBy(r Remapper) { d.remap = r }

// Remapped reports whether the device can raise no interrupts but its own.
func (d *Device) Remapped() bool { return d.remap != nil }

// Roam says that the device goes around the IOMMU, if there is one, and uses physical
// addresses. Its driver has asked for no memory yet.
func (d *Device) Roam() { d.mem = d.m.DMA() }

// Gone says that nobody answers at the device's address: it was unplugged, or has
// lost its link. Its registers then read as all ones.
func (d *Device) Gone() bool { return d.Config.Load16(regVendor) == nobody }

// Command register bits.
const (
	commandPorts  = 1 << 0  // Linux: PCI_COMMAND_IO
	commandMemory = 1 << 1  // Linux: PCI_COMMAND_MEMORY
	commandMaster = 1 << 2  // Linux: PCI_COMMAND_MASTER
	commandNoLine = 1 << 10 // Linux: PCI_COMMAND_INTX_DISABLE
)

// Enable lets the device answer at its registers and use memory by itself. It enables the
// bridges above it too: without Bus Master Enable, which UEFI may leave clear and Linux
// clears before a kexec, a bridge forwards neither DMA nor MSI.
func (d *Device) Enable() { d.enable(commandMaster, 0) }

// Reach makes the device's registers accessible, and leaves its DMA as it is. A driver stops the device between Reach and
// Enable: after a warm restart it still has the last start's rings, whose memory has other uses now.
func (d *Device) Reach() { d.enable(0, 0) }

func (d *Device) enable(set, clear uint16) {
	if d.isCutOff() {
		return
	}
	for _, b := range d.Bridges {
		d.bridge(b).command(commandMemory|commandMaster, 0)
	}
	d.command(d.decoding()|set, clear)
}

// bridge returns access to the configuration space of one of d.Bridges.
func (d *Device) bridge(b Bridge) *Device { return bridgeAt(d.m, b.Address) }

// port returns the bridge directly above d.
func (d *Device) port() *Device { return d.bridge(d.Bridges[len(d.Bridges)-1]) }

func bridgeAt(m Machine, a Address) *Device {
	c := m.Config(a)
	id := c.Load32(regVendor)
	return &Device{Address: a, Vendor: uint16(id), Product: uint16(id >> 16), Config: c, m: m}
}

// DisableASPM keeps the device's PCI Express link out of the power states L0s and L1.
// The device comes first, then the port above it, as the specification orders for L1.
func (d *Device) DisableASPM() {
	const aspm = 3
	if d.Capability(CapExpress) == 0 {
		return
	}
	ends := []*Device{d}
	if n := len(d.Bridges); n > 0 {
		ends = append(ends, d.bridge(d.Bridges[n-1]))
	}
	for _, end := range ends {
		if c := end.Capability(CapExpress); c != 0 {
			end.Config.Store16(c+expressLinkCtl, end.Config.Load16(c+expressLinkCtl)&^aspm)
		}
	}
}

// EnableRegisters makes the device's registers accessible, but does not allow it DMA.
func (d *Device) EnableRegisters() { d.enable(commandNoLine, commandMaster) }

// DecodesMemory reports whether the device's registers are enabled. After Enable, only a reset disables them.
func (d *Device) DecodesMemory() bool { return d.Config.Load16(regCommand)&commandMemory != 0 }

// Disable ends its use of memory. A driver does this first when it gives up a
// device, and then frees what the device has used.
func (d *Device) Disable() { d.command(0, commandMaster) }

func (d *Device) command(set, clear uint16) {
	if !d.Gone() {
		d.Config.Store16(regCommand, d.Config.Load16(regCommand)&^clear|set)
	}
}

// Capability IDs.
const (
	CapPower   = 0x01 // Linux: PCI_CAP_ID_PM
	CapMSI     = 0x05 // Linux: PCI_CAP_ID_MSI
	CapVendor  = 0x09 // Linux: PCI_CAP_ID_VNDR
	CapExpress = 0x10 // Linux: PCI_CAP_ID_EXP
	CapMSIX    = 0x11 // Linux: PCI_CAP_ID_MSIX
)

// Capability returns where the first capability with an ID begins in Config, or 0.
func (d *Device) Capability(id uint8) uint32 { return d.NextCapability(id, 0) }

// NextCapability finds the next capability with an ID after the one at from. The list of a broken device may loop.
func (d *Device) NextCapability(id uint8, from uint32) uint32 {
	const hasList = 1 << 4
	if d.Gone() || d.Config.Load16(regStatus)&hasList == 0 {
		return 0
	}
	at := uint32(d.Config.Load8(regCapability))
	if from != 0 {
		at = uint32(d.Config.Load8(from + 1))
	}
	for range 48 { // more do not fit
		at &^= 3
		if at < 0x40 {
			return 0
		}
		if d.Config.Load8(at) == id {
			return at
		}
		at = uint32(d.Config.Load8(at + 1))
	}
	return 0
}

package virtio

import (
	"encoding/binary"
	"sync"

	"ringo/devices"
	"ringo/devices/pci"
)

// The device's BAR has a page for each structure, and one where the driver
// notifies queues.
const (
	commonOffset = 0x0000
	isrOffset    = 0x1000
	configOffset = 0x2000
	notifyOffset = 0x3000
	notifySize   = 0x1000
	barSize      = 0x4000

	notifyMultiplier = 4

	registerBAR = 0
	vectorBAR   = 1
)

// Types of the capabilities (section 4.1.4 "Virtio Structure PCI Capabilities").
const (
	capVendor = 0x09

	capCommon = 1
	capNotify = 2
	capISR    = 3
	capDevice = 4
	capAccess = 5
)

// PCI IDs of all virtio devices.
const (
	vendorID = 0x1AF4
	firstID  = 0x1040
)

// describe makes the PCI function.
func (d *Device) describe() {
	id := firstID + d.kind.ID
	d.access.device = d
	d.function = pci.Function{
		Name:    d.name,
		ID:      pci.ID{Vendor: vendorID, Device: id, SubVendor: vendorID, Subsystem: id, Class: d.kind.Class, Revision: 1},
		Vectors: len(d.queues) + 1, VectorBAR: vectorBAR, Pin: 1,
		Capabilities: []pci.Capability{
			structure(capCommon, commonOffset, commonSize),
			structure(capISR, isrOffset, 1),
			structure(capNotify, notifyOffset, uint32(len(d.queues)*notifyMultiplier), notifyMultiplier),
			d.access.capability(),
		},
		OnReset: d.functionReset, OnMaster: d.serveAll,
	}
	if d.kind.Config > 0 {
		d.function.Capabilities = append(d.function.Capabilities, structure(capDevice, configOffset, uint32(d.kind.Config)))
	}
	d.function.BARs[registerBAR] = pci.BAR{Size: barSize, Handler: d}
}

// structure is a capability that locates one of the virtio structures. The bytes of pci.Capability begin
// behind the next pointer.
func structure(kind uint8, offset, length uint32, more ...uint32) pci.Capability {
	b := []byte{uint8(16 + 4*len(more)), kind, registerBAR, 0, 0, 0}
	for _, v := range append([]uint32{offset, length}, more...) {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return pci.Capability{ID: capVendor, Body: b}
}

// Read serves the BAR.
func (d *Device) Read(off uint64, p []byte) {
	switch off &^ 0xFFF {
	case commonOffset:
		d.readCommon(off, p)
	case isrOffset:
		devices.PutValue(p, 0)
		if off == isrOffset {
			p[0] = d.acknowledge()
		}
	case configOffset:
		b := make([]byte, d.kind.Config+len(p))
		d.model.ReadConfig(b[:d.kind.Config])
		devices.PutValue(p, 0)
		copy(p, b[min(off-configOffset, uint64(len(b))):])
	default:
		devices.PutValue(p, 0)
	}
}

// Write serves the BAR. Most stores notify a queue.
func (d *Device) Write(off uint64, p []byte) {
	switch {
	case off >= notifyOffset:
		d.notify((off - notifyOffset) / notifyMultiplier)
	case off < isrOffset:
		d.writeCommon(off, p)
	case off >= configOffset && off-configOffset+uint64(len(p)) <= uint64(d.kind.Config):
		d.model.WriteConfig(off-configOffset, p)
	}
}

// window has the registers for access to the BAR through configuration space (section 4.1.4.9 "PCI
// configuration access capability").
type window struct {
	bar            uint8
	offset, length uint32
}

// configAccess implements the PCI configuration access capability.
type configAccess struct {
	device *Device
	mu     sync.Mutex
	window window
}

// Registers of the capability, from its start.
const (
	accessBAR    = 4
	accessOffset = 8
	accessLength = 12
	accessData   = 16
)

func (a *configAccess) capability() pci.Capability {
	c := structure(capAccess, 0, 0, 0)
	c.Handler = a
	return c
}

func (a *configAccess) get() window {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.window
}

func (a *configAccess) set(w window) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.window = w
}

// Read reads the window's registers, or the BAR through it.
func (a *configAccess) Read(off uint64, p []byte) {
	w := a.get()
	if off >= accessData {
		devices.PutValue(p, ^uint64(0))
		if w.valid(len(p)) {
			a.device.Read(uint64(w.offset), p)
		}
		return
	}
	var b [accessData]byte
	b[accessBAR] = w.bar
	binary.LittleEndian.PutUint32(b[accessOffset:], w.offset)
	binary.LittleEndian.PutUint32(b[accessLength:], w.length)
	copy(p, b[off:])
}

// Write moves the window, or writes through it.
func (a *configAccess) Write(off uint64, p []byte) {
	w, v := a.get(), devices.Value(p)
	switch off {
	case accessData:
		if w.valid(len(p)) {
			a.device.Write(uint64(w.offset), p)
		}
		return
	case accessBAR:
		w.bar = uint8(v)
	case accessOffset:
		w.offset = uint32(v)
	case accessLength:
		w.length = uint32(v)
	}
	a.set(w)
}

// valid reports whether an access of n bytes goes through the window: to the
// registers' BAR, aligned, and with the width that the driver has set.
func (w *window) valid(n int) bool {
	return w.bar == registerBAR && w.length == uint32(n) && w.offset%uint32(n) == 0 && w.offset < barSize
}

package virtiotest

import (
	"ringo/devices"
	"ringo/devices/pci"
	"ringo/devices/virtio"
	"ringo/memory"
)

// Driver is the guest's driver of one device.
type Driver struct {
	*Guest
	slot     int
	ecam     uint64 // where configuration space is in MMIO, without a Guest.PCI
	bars     [6]uint64
	common   uint64 // addresses of the structures
	notify   uint64
	isr      uint64
	config   uint64
	Features uint64 // taken
	Queues   []*Ring
	word     [8]byte
}

// Registers of the common configuration that a driver needs.
const (
	DeviceSelect  = 0x00
	DeviceFeature = 0x04
	DriverSelect  = 0x08
	DriverFeature = 0x0C
	ConfigVector  = 0x10
	NumQueues     = 0x12
	Status        = 0x14
	Generation    = 0x15
	QueueSelect   = 0x16
	QueueSize     = 0x18
	QueueVector   = 0x1A
	QueueEnable   = 0x1C
	QueueDesc     = 0x20
	QueueDriver   = 0x28
	QueueDevice   = 0x30
	QueueReset    = 0x3A
)

// Plug puts a device into a slot of the bus and turns that on. All devices are
// plugged before the first is used.
func (g *Guest) Plug(slot int, d *virtio.Device) *Driver {
	g.t.Helper()
	g.must(g.PCI.Add(slot, d.Function()))
	g.must(g.PCI.Start())
	g.must(d.Resume())
	return &Driver{Guest: g, slot: slot}
}

// Attach is the driver of the device in a slot of a machine that others have made and
// started. It takes the RAM from free on.
func Attach(t T, space *memory.Space, mmio *devices.Bus, root *pci.Root, slot int, free memory.GPA) *Driver {
	return &Driver{Guest: &Guest{Space: space, MMIO: mmio, PCI: root, t: t, free: free, base: free &^ (Size - 1)}, slot: slot}
}

// AttachECAM attaches a driver in a machine whose configuration space is on its MMIO bus.
func AttachECAM(t T, space *memory.Space, mmio *devices.Bus, ecam uint64, slot int, free memory.GPA) *Driver {
	d := Attach(t, space, mmio, nil, slot, free)
	d.ecam = ecam
	return d
}

// Config accesses the function's configuration space.
func (d *Driver) pciRead(reg, n int) uint64 {
	if d.PCI == nil {
		return d.Read(d.ecam+uint64(d.slot<<15+reg), n)
	}
	p := make([]byte, n)
	d.PCI.ECAM().Read(uint64(d.slot<<15+reg), p)
	return devices.Value(p)
}

func (d *Driver) pciWrite(reg, n int, v uint64) {
	if d.PCI == nil {
		d.Write(d.ecam+uint64(d.slot<<15+reg), n, v)
		return
	}
	p := make([]byte, n)
	devices.PutValue(p, v)
	d.PCI.ECAM().Write(uint64(d.slot<<15+reg), p)
}

// Probe finds the device's structures by its capabilities, and turns on memory,
// bus master and MSI-X: vector n sends the data slot<<16 + n, which to an APIC is no interrupt.
func (d *Driver) Probe() {
	d.t.Helper()
	for i := range d.bars {
		d.bars[i] = d.pciRead(0x10+4*i, 4) &^ 0xF
	}
	d.pciWrite(4, 2, 6)
	for at := int(d.pciRead(0x34, 1)); at != 0; at = int(d.pciRead(at+1, 1)) {
		switch d.pciRead(at, 1) {
		case 0x09:
			// The capability of type 5 is left out: its BAR is whatever the guest has written there.
			to := map[uint64]*uint64{1: &d.common, 2: &d.notify, 3: &d.isr, 4: &d.config}[d.pciRead(at+3, 1)]
			if to != nil {
				*to = d.bars[d.pciRead(at+4, 1)] + d.pciRead(at+8, 4)
			}
		case 0x11:
			table := d.pciRead(at+4, 4)
			for i := range d.pciRead(at+2, 2)&0x7FF + 1 {
				entry := d.bars[table&7] + table&^7 + 16*i
				d.Write(entry, 4, 0xFEE0_0000)
				d.Write(entry+8, 4, uint64(d.slot)<<16+i)
				d.Write(entry+12, 4, 0)
			}
			d.pciWrite(at+2, 2, 0x8000)
		}
	}
	if d.common == 0 || d.notify == 0 || d.isr == 0 {
		d.t.Fatalf("slot %d: no virtio device", d.slot)
	}
}

// PinInterrupts turns MSI-X off.
func (d *Driver) PinInterrupts() {
	for at := int(d.pciRead(0x34, 1)); at != 0; at = int(d.pciRead(at+1, 1)) {
		if d.pciRead(at, 1) == 0x11 {
			d.pciWrite(at+2, 2, 0)
		}
	}
}

// Read loads n bytes of device memory.
func (d *Driver) Read(addr uint64, n int) uint64 {
	d.MMIO.Read(addr, d.word[:n])
	return devices.Value(d.word[:n])
}

// Write stores n bytes.
func (d *Driver) Write(addr uint64, n int, v uint64) {
	devices.PutValue(d.word[:n], v)
	d.MMIO.Write(addr, d.word[:n])
}

// Common loads a register of the common configuration; SetCommon stores it.
func (d *Driver) Common(reg uint64, n int) uint64       { return d.Read(d.common+reg, n) }
func (d *Driver) SetCommon(reg uint64, n int, v uint64) { d.Write(d.common+reg, n, v) }

// ISR reads and clears the interrupt status.
func (d *Driver) ISR() uint64 { return d.Read(d.isr, 1) }

// Config reads the device's configuration; SetConfig stores there.
func (d *Driver) Config(off uint64, n int) uint64       { return d.Read(d.config+off, n) }
func (d *Driver) SetConfig(off uint64, n int, v uint64) { d.Write(d.config+off, n, v) }

// Reset resets the device, and reports whether that is over.
func (d *Driver) Reset() bool {
	d.SetCommon(Status, 1, 0)
	return d.Common(Status, 1) == 0
}

// Start initializes the device as a driver would. It accepts the wanted features that are offered, and enables every
// queue with up to size descriptors.
func (d *Driver) Start(want uint64, size int) {
	d.t.Helper()
	d.Probe()
	if !d.Reset() {
		d.t.Fatalf("slot %d: the reset is not over", d.slot)
	}
	d.SetCommon(Status, 1, virtio.StatusAcknowledge|virtio.StatusDriver)
	d.Negotiate(want)
	d.SetCommon(ConfigVector, 2, 0)
	d.Queues = make([]*Ring, d.Common(NumQueues, 2))
	for i := range d.Queues {
		d.Queues[i] = d.Enable(i, size)
	}
	d.SetCommon(Status, 1, d.Common(Status, 1)|virtio.StatusDriverOK)
}

// Negotiate takes features.
func (d *Driver) Negotiate(want uint64) {
	d.t.Helper()
	d.Features = 0
	for i := range uint64(2) {
		d.SetCommon(DeviceSelect, 4, i)
		d.Features |= d.Common(DeviceFeature, 4) << (32 * i)
	}
	d.Features &= want | virtio.FeatureVersion1
	for i := range uint64(2) {
		d.SetCommon(DriverSelect, 4, i)
		d.SetCommon(DriverFeature, 4, d.Features>>(32*i)&0xFFFF_FFFF)
	}
	d.SetCommon(Status, 1, d.Common(Status, 1)|virtio.StatusFeaturesOK)
	if d.Common(Status, 1)&virtio.StatusFeaturesOK == 0 {
		d.t.Fatalf("slot %d: the features %#x were refused", d.slot, d.Features)
	}
}

// Enable makes a ring for queue i, whose vector is i+1.
func (d *Driver) Enable(i, size int) *Ring {
	d.SetCommon(QueueSelect, 2, uint64(i))
	r := newRing(d, i, min(size, int(d.Common(QueueSize, 2))))
	d.SetCommon(QueueSize, 2, uint64(r.size))
	d.SetCommon(QueueVector, 2, uint64(i+1))
	for reg, a := range map[uint64]uint64{QueueDesc: uint64(r.desc), QueueDriver: uint64(r.driver), QueueDevice: uint64(r.device)} {
		d.SetCommon(reg, 4, a&0xFFFF_FFFF)
		d.SetCommon(reg+4, 4, a>>32)
	}
	d.SetCommon(QueueEnable, 2, 1)
	return r
}

// Twin is a ring with a word of its own to access devices with, for a vCPU that
// runs beside others.
func (d *Driver) Twin(r *Ring) *Ring {
	owner, ring := *d, *r
	ring.owner = &owner
	return &ring
}

// QueueInterrupts is how often queue i has interrupted since the last call.
func (d *Driver) QueueInterrupts(i int) int { return d.Interrupts(d.slot<<16 + i + 1) }

// ConfigInterrupts is the same for changes of the configuration.
func (d *Driver) ConfigInterrupts() int { return d.Interrupts(d.slot << 16) }

package virtio

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

// Vendor is the PCI vendor ID of all virtio devices.
const Vendor = 0x1af4

// Features that this package uses.
const (
	featureIndirect = 1 << 28
	featureEvent    = 1 << 29
	featureVersion1 = 1 << 32
	// featurePlatform is VIRTIO_F_ACCESS_PLATFORM: the device uses memory as others do.
	// One without it knows physical addresses only, and goes around an IOMMU.
	featurePlatform = 1 << 33
)

// Device status bits.
const (
	statusAcknowledge = 1
	statusDriver      = 2
	statusDriverOK    = 4
	statusFeaturesOK  = 8
	statusNeedsReset  = 64
)

// Registers of the common configuration.
const (
	comDeviceFeatureSelect = 0x00
	comDeviceFeature       = 0x04
	comDriverFeatureSelect = 0x08
	comDriverFeature       = 0x0c
	comConfigVector        = 0x10
	comQueues              = 0x12
	comStatus              = 0x14
	comQueueSelect         = 0x16
	comQueueSize           = 0x18
	comQueueVector         = 0x1a
	comQueueEnable         = 0x1c
	comQueueNotify         = 0x1e
	comQueueDescriptors    = 0x20
	comQueueDriver         = 0x28
	comQueueDevice         = 0x30

	noVector = 0xffff
)

// Device is a virtio device as its driver sees it.
type Device struct {
	PCI      *pci.Device
	Features uint64 // agreed upon

	mem      dma.Memory
	common   window
	notify   window
	isr      window
	config   window // of this kind of device
	multiply uint32 // between the queues' notification registers
	irqs     []pci.Interrupt
	line     bool // its interrupt is a line
	lost     bool // it does not stop
	queues   []*Queue
}

// window is a structure in a device's registers.
type window struct {
	regs pci.Registers
	at   uint32
}

var errSilent = errors.New("the device does not answer")

// Open finds a device's structures. It does nothing until Start.
func Open(d *pci.Device) (*Device, error) {
	v := &Device{PCI: d, mem: d.DMA()}
	const common, notify, isr, config = 1, 2, 3, 4
	found := map[uint8]window{}
	for c := d.Capability(pci.CapVendor); c != 0; c = d.NextCapability(pci.CapVendor, c) {
		kind := d.Config.Load8(c + 3)
		if _, known := found[kind]; known || kind < common || kind > config {
			continue // the first one is meant to be used
		}
		regs, err := d.Registers(int(d.Config.Load8(c + 4)))
		if err != nil {
			return nil, err
		}
		found[kind] = window{regs, d.Config.Load32(c + 8)}
		if kind == notify {
			v.multiply = d.Config.Load32(c + 16)
		}
	}
	v.common = found[common]
	v.notify = found[notify]
	v.isr = found[isr]
	v.config = found[config]
	if v.common.regs == nil || v.notify.regs == nil || v.isr.regs == nil {
		return nil, fmt.Errorf("%v: it only knows virtio before version 1, which Ringo does not", d)
	}
	d.Reach()
	return v, nil
}

func (v *Device) status() uint8 { return v.common.regs.Load8(v.common.at + comStatus) }

func (v *Device) setStatus(bits uint8) {
	v.common.regs.Store8(v.common.at+comStatus, v.status()|bits)
}

// Reset makes the device forget everything. It then uses no memory.
func (v *Device) Reset() error {
	v.common.regs.Store8(v.common.at+comStatus, 0)
	for end := time.Now().Add(5 * time.Second); v.status() != 0; time.Sleep(time.Millisecond) {
		if v.PCI.Gone() || time.Now().After(end) {
			return fmt.Errorf("%v: reset: %w", v.PCI, errSilent)
		}
	}
	return nil
}

// Agree resets the device and negotiates the features in want that it offers. Afterwards the configuration can be read
// and queues can be created.
func (v *Device) Agree(want uint64) error {
	if err := v.Reset(); err != nil {
		return err
	}
	v.PCI.Enable()
	v.setStatus(statusAcknowledge)
	v.setStatus(statusDriver)
	r, at := v.common.regs, v.common.at
	var offered uint64
	for half := range uint32(2) {
		r.Store32(at+comDeviceFeatureSelect, half)
		offered |= uint64(r.Load32(at+comDeviceFeature)) << (32 * half)
	}
	v.Features = offered & (want | featureIndirect | featureEvent | featureVersion1 | featurePlatform)
	if v.Features&featurePlatform == 0 {
		v.PCI.Roam()
		v.mem = v.PCI.DMA()
	}
	for half := range uint32(2) {
		r.Store32(at+comDriverFeatureSelect, half)
		r.Store32(at+comDriverFeature, uint32(v.Features>>(32*half)))
	}
	v.setStatus(statusFeaturesOK)
	if v.Features&featureVersion1 == 0 || v.status()&statusFeaturesOK == 0 {
		return fmt.Errorf("%v: it does not take features %#x of its %#x", v.PCI, v.Features, offered)
	}
	return nil
}

// Interrupts connects up to n interrupts. The i-th queue that is made uses number i
// modulo their count.
func (v *Device) Interrupts(n int) ([]pci.Interrupt, error) {
	var err error
	v.irqs, err = v.PCI.Interrupts(n)
	v.line = !v.PCI.Messages()
	return v.irqs, err
}

// Acknowledge is called after each interrupt: a line is silent only then.
func (v *Device) Acknowledge() {
	if v.line {
		v.isr.regs.Load8(v.isr.at)
	}
}

// Ready lets the device begin. All queues have been made.
func (v *Device) Ready() error {
	v.common.regs.Store16(v.common.at+comConfigVector, noVector)
	for i, q := range v.queues {
		if err := v.announce(q, i); err != nil {
			return err
		}
	}
	v.setStatus(statusDriverOK)
	return nil
}

// Clear empties all queues of a device that was reset.
func (v *Device) Clear() {
	for _, q := range v.queues {
		q.Clear()
	}
}

// Restart is Agree and Ready for a device that was at work: its queues are empty.
func (v *Device) Restart() error {
	before := v.Features
	if err := v.Agree(before); err != nil {
		return err
	}
	if v.Features != before {
		return fmt.Errorf("%v: its features changed from %#x to %#x", v.PCI, before, v.Features)
	}
	return v.Ready()
}

// Failed says that the device wants to be reset.
func (v *Device) Failed() bool { return v.status()&statusNeedsReset != 0 }

// Silence ends all that the device does, and whoever waits for its interrupts. A device
// that does not stop may still write, so its memory is lost.
func (v *Device) Silence() {
	v.lost = !v.PCI.Gone() && v.Reset() != nil && !v.PCI.Gone()
	v.PCI.Disable()
	v.PCI.CloseInterrupts()
}

// Free gives back the queues of a silent device, which nobody looks at any more, and
// other memory that it has used.
func (v *Device) Free(blocks ...dma.Block) {
	for _, q := range v.queues {
		blocks = append(blocks, q.block)
	}
	v.queues = nil
	for _, b := range blocks {
		if !v.lost {
			v.mem.Free(b)
		}
	}
}

// Read8, Read16, Read32 and Read64 read the configuration of this kind of device.
func (v *Device) Read8(off uint32) uint8   { return v.config.regs.Load8(v.config.at + off) }
func (v *Device) Read16(off uint32) uint16 { return v.config.regs.Load16(v.config.at + off) }
func (v *Device) Read32(off uint32) uint32 { return v.config.regs.Load32(v.config.at + off) }
func (v *Device) Read64(off uint32) uint64 {
	return uint64(v.Read32(off)) | uint64(v.Read32(off+4))<<32
}

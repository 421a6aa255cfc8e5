package scsi

import (
	"runtime"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/scsi"
	"ringo/drivers/virtio"
)

// Match says whether a device is an adapter, of this or of the transitional kind.
var Match = pci.ByID(virtio.Vendor, 0x1048, 0x1004)

// Configuration registers.
const (
	cfgQueues    = 0x00
	cfgSegments  = 0x04
	cfgSectors   = 0x08 // of 512 bytes, in a transfer
	cfgMaxTarget = 0x1e
)

const (
	slots        = 128
	firstRequest = 2 // the queues before it are for the adapter itself
)

// adapter is the diskio.Device.
type adapter struct {
	v     *virtio.Device
	heads []dma.Block
}

// Open starts an adapter and returns its disks, as scsi.Adapter.Open does.
func Open(d *pci.Device) ([]*scsi.Disk, error) {
	v, err := virtio.Open(d)
	if err != nil {
		return nil, err
	}
	a := &adapter{v: v}
	host := &scsi.Adapter{PCI: d, Device: a, Silence: v.Silence, Free: func() { v.Free(a.heads...) }}
	irqs, err := a.setUp(host)
	if err != nil {
		host.Silence()
		host.Free()
		return nil, err
	}
	return host.Open(irqs, v.Acknowledge)
}

// setUp makes the queues, and starts the device.
func (a *adapter) setUp(host *scsi.Adapter) ([]pci.Interrupt, error) {
	v := a.v
	if err := v.Agree(0); err != nil {
		return nil, err
	}
	n := int(min(max(v.Read32(cfgQueues), 1), uint32(runtime.NumCPU())))
	irqs, err := v.Interrupts(n)
	if err != nil {
		return nil, err
	}
	host.Targets = int(v.Read16(cfgMaxTarget)) + 1
	host.Limits = diskio.Limits{Bytes: 1 << 20, Segments: int(min(64, max(v.Read32(cfgSegments), 1))), Align: 1}
	if sectors := v.Read32(cfgSectors); sectors >= 8 {
		host.Limits.Bytes = min(host.Limits.Bytes, uint64(sectors)*512&^4095)
	}
	for i := range n {
		r, err := a.newRing(firstRequest+i, host.Limits.Segments)
		if err != nil {
			return nil, err
		}
		host.Limits.Slots = r.Slots()
		host.Queues = append(host.Queues, r)
	}
	return irqs, v.Ready()
}

// Gone, Failed, AbortCommand, Stop, Isolate and Start implement diskio.Device.
func (a *adapter) Gone() bool                  { return a.v.PCI.Gone() }
func (a *adapter) Failed() bool                { return a.v.Failed() }
func (a *adapter) AbortCommand(int, int) error { return nil } // a reset does it later
func (a *adapter) Stop() error                 { return a.v.Reset() }
func (a *adapter) Isolate()                    { a.v.PCI.Isolate() }
func (a *adapter) Start() error                { return a.v.Restart() }

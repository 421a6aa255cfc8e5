package scsi

import (
	"fmt"
	"runtime"
	"sync/atomic"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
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

// adapter is a host adapter with its disks.
type adapter struct {
	v        *virtio.Device
	io       *diskio.Controller
	rings    []*ring
	segments int
	open     atomic.Int32 // disks in use
}

// Disk is a logical unit.
type Disk struct {
	*diskio.Disk
	// Reset takes the adapter back to its beginning. Requests notice nothing but time.
	Reset func() error
}

// Open starts an adapter and gives its disks, by target and unit.
func Open(d *pci.Device) ([]*Disk, error) {
	v, err := virtio.Open(d)
	if err != nil {
		return nil, err
	}
	a := &adapter{v: v}
	disks, err := a.setUp()
	if err != nil || len(disks) == 0 {
		a.release()
		return nil, err
	}
	a.open.Store(int32(len(disks)))
	return disks, nil
}

func (a *adapter) setUp() ([]*Disk, error) {
	v := a.v
	if err := v.Agree(0); err != nil {
		return nil, err
	}
	a.segments = int(min(64, max(v.Read32(cfgSegments), 1)))
	n := int(min(max(v.Read32(cfgQueues), 1), uint32(runtime.NumCPU())))
	irqs, err := v.Interrupts(n)
	if err != nil {
		return nil, err
	}
	limits := diskio.Limits{Bytes: 1 << 20, Segments: a.segments, Discard: 1 << 30, Zeroes: 1 << 30, Align: 1, FUA: true}
	if sectors := v.Read32(cfgSectors); sectors >= 8 {
		limits.Bytes = min(limits.Bytes, uint64(sectors)*512&^4095)
	}
	var rings []diskio.Ring
	for i := range n {
		r, err := a.newRing(firstRequest + i)
		if err != nil {
			return nil, err
		}
		limits.Slots = r.q.Slots()
		a.rings, rings = append(a.rings, r), append(rings, r)
	}
	if err := v.Ready(); err != nil {
		return nil, err
	}
	units, err := a.units(&limits)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", v.PCI, err)
	}
	name := v.PCI.Address.String()
	if a.io, err = diskio.New(name, a, rings, limits, v.PCI.DMA()); err != nil {
		return nil, err
	}
	var disks []*Disk
	for _, u := range units {
		disk := a.io.NewDisk(fmt.Sprintf("%s target %d unit %d", name, u.id>>16, u.id&0xffff), u.id, u.info, a.closed)
		disks = append(disks, &Disk{disk, a.io.Reset})
	}
	a.io.Attend(irqs, v.Acknowledge)
	return disks, nil
}

// closed counts the disks. The last one takes the adapter with it.
func (a *adapter) closed() {
	if a.open.Add(-1) == 0 {
		a.release()
	}
}

// release ends what the adapter does and frees its memory.
func (a *adapter) release() {
	a.v.Silence()
	if a.io != nil {
		a.io.Free()
	}
	var heads []dma.Block
	for _, r := range a.rings {
		heads = append(heads, r.heads)
	}
	a.v.Free(heads...)
}

// Gone, Failed, Abort, Stop, Isolate and Start implement diskio.Device.
func (a *adapter) Gone() bool           { return a.v.PCI.Gone() }
func (a *adapter) Failed() bool         { return a.v.Failed() }
func (a *adapter) Abort(int, int) error { return nil } // a reset does it later
func (a *adapter) Stop() error          { return a.v.Reset() }
func (a *adapter) Isolate()             { a.v.PCI.Disable() }
func (a *adapter) Start() error         { return a.v.Restart() }

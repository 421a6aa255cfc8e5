package blk

import (
	"fmt"
	"runtime"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/virtio"
	"ringo/storage/block"
)

// Match says whether a device is a block device, of this or of the transitional kind.
var Match = pci.ByID(virtio.Vendor, 0x1042, 0x1001)

// Features of block devices.
const (
	featureSegments = 1 << 2
	featureReadOnly = 1 << 5
	featureSize     = 1 << 6 // of sectors
	featureFlush    = 1 << 9
	featureTopology = 1 << 10
	featureQueues   = 1 << 12
	featureDiscard  = 1 << 13
	featureZeroes   = 1 << 14
	wanted          = featureSegments | featureReadOnly | featureSize | featureFlush | featureTopology | featureQueues | featureDiscard | featureZeroes
)

// Configuration registers.
const (
	cfgCapacity    = 0x00 // in units of 512 bytes
	cfgSegments    = 0x0c
	cfgSector      = 0x14
	cfgExponent    = 0x18 // of sectors in a physical block
	cfgQueues      = 0x22
	cfgDiscardMost = 0x24 // in units of 512 bytes
	cfgZeroesMost  = 0x30
)

// Disk is a virtio block device.
type Disk struct {
	*diskio.Disk
	v     *virtio.Device
	io    *diskio.Controller
	rings []*ring
}

const (
	slots    = 128
	segments = 64 // of a request
)

// Open starts a block device.
func Open(d *pci.Device) (*Disk, error) {
	v, err := virtio.Open(d)
	if err != nil {
		return nil, err
	}
	disk := &Disk{v: v}
	if err := disk.setUp(); err != nil {
		disk.release()
		return nil, err
	}
	return disk, nil
}

func (d *Disk) setUp() error {
	v := d.v
	if err := v.Agree(wanted); err != nil {
		return err
	}
	info, limits, err := d.read()
	if err != nil {
		return err
	}
	n := 1
	if v.Features&featureQueues != 0 {
		n = min(max(int(v.Read16(cfgQueues)), 1), runtime.NumCPU())
	}
	irqs, err := v.Interrupts(n)
	if err != nil {
		return err
	}
	var rings []diskio.Ring
	for i := range n {
		r, err := d.newRing(i, limits.Segments)
		if err != nil {
			return err
		}
		limits.Slots = r.q.Slots()
		d.rings, rings = append(d.rings, r), append(rings, r)
	}
	if err := v.Ready(); err != nil {
		return err
	}
	info.Serial = d.rings[0].serial()
	if d.io, err = diskio.New(v.PCI.Address.String(), d, rings, limits, v.PCI.DMA()); err != nil {
		return err
	}
	d.Disk = d.io.NewDisk(v.PCI.Address.String(), 0, info, d.release)
	d.io.Attend(irqs, v.Acknowledge)
	return nil
}

// read learns from the configuration what the device is.
func (d *Disk) read() (block.Info, diskio.Limits, error) {
	v := d.v
	has := func(feature uint64) bool { return v.Features&feature != 0 }
	i := block.Info{
		Model: "virtio disk", Size: v.Read64(cfgCapacity) * 512, Sector: 512,
		ReadOnly: has(featureReadOnly), Cache: has(featureFlush), Discard: has(featureDiscard), Zeroes: has(featureZeroes),
	}
	if has(featureSize) && v.Read32(cfgSector) == 4096 {
		i.Sector = 4096
	}
	i.Physical = i.Sector
	if e := v.Read8(cfgExponent); has(featureTopology) && e < 16 {
		i.Physical = i.Sector << e
	}
	l := diskio.Limits{Slots: slots, Bytes: 1 << 20, Segments: segments, Align: 1}
	if has(featureSegments) {
		l.Segments = min(l.Segments, int(v.Read32(cfgSegments)))
	}
	if has(featureDiscard) {
		l.Discard = uint64(v.Read32(cfgDiscardMost)) * 512 &^ uint64(i.Sector-1)
		i.Discard = l.Discard != 0
	}
	if has(featureZeroes) {
		l.Zeroes = uint64(v.Read32(cfgZeroesMost)) * 512 &^ uint64(i.Sector-1)
		i.Zeroes = l.Zeroes != 0
	}
	if i.Size == 0 || l.Segments < 1 {
		return i, l, fmt.Errorf("%v: a disk of %d bytes, with %d segments in a request", v.PCI, i.Size, l.Segments)
	}
	i.Size &^= uint64(i.Sector - 1)
	return i, l, nil
}

// Reset takes the device back to its beginning. Requests notice nothing but time.
func (d *Disk) Reset() error { return d.io.Reset() }

// release ends what the device does and frees its memory.
func (d *Disk) release() {
	d.v.Silence()
	if d.io != nil {
		d.io.Free()
	}
	var heads []dma.Block
	for _, r := range d.rings {
		heads = append(heads, r.heads)
	}
	d.v.Free(heads...)
}

// Gone, Failed, AbortCommand, Stop, Isolate and Start implement diskio.Device.
func (d *Disk) Gone() bool                  { return d.v.PCI.Gone() }
func (d *Disk) Failed() bool                { return d.v.Failed() }
func (d *Disk) AbortCommand(int, int) error { return nil } // there is no such request
func (d *Disk) Stop() error                 { return d.v.Reset() }
func (d *Disk) Isolate()                    { d.v.PCI.Isolate() }
func (d *Disk) Start() error                { return d.v.Restart() }

package scsi

import (
	"errors"
	"fmt"
	"sync/atomic"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/storage/block"
)

// Address is where a logical unit is on an adapter.
type Address struct {
	Target uint8
	LUN    uint16
}

func (a Address) String() string { return fmt.Sprintf("target %d unit %d", a.Target, a.LUN) }

// Request is a command for a logical unit, with its data.
type Request struct {
	Address
	CDB  CDB
	Data []diskio.Segment
	In   bool // the unit writes the data
}

// Queue is a request queue of an adapter: a diskio.Ring that takes SCSI commands.
type Queue interface {
	// Prepare is the ring's Fill. The request is valid during the call only.
	Prepare(slot int, r *Request)
	Send(slot int)
	Tell()
	// Next gives ErrNoTarget, an error of the transport, or the command's Result.
	Next() (slot int, err error, ok bool)
	Clear()
}

// Adapter is a host adapter that has been started.
type Adapter struct {
	PCI     *pci.Device
	Device  diskio.Device
	Queues  []Queue
	Targets int
	// Limits are the adapter's limits. Each disk's own limits may lower them.
	Limits diskio.Limits
	// Silence ends the device's DMA and interrupts. Free then frees the driver's memory.
	Silence, Free func()

	io     *diskio.Controller
	blocks []dma.Block
	open   atomic.Int32 // disks
}

// Disk is a logical unit of an adapter.
type Disk struct {
	*diskio.Disk
	// Reset resets the adapter. Requests notice nothing but time.
	Reset func() error

	lostWrite atomic.Bool // see Health
}

// Open scans the adapter and returns its disks, by target and LUN. An error that comes with disks
// wraps pci.ErrPartly, and names the units that cannot be used. The adapter is released when it
// has no disk, or the last one is closed. acknowledge is called first after each interrupt.
func (a *Adapter) Open(irqs []pci.Interrupt, acknowledge func()) ([]*Disk, error) {
	units, skipped, err := a.scan()
	if err == nil && len(units) > 0 {
		err = a.start(units)
	}
	if err != nil || len(units) == 0 {
		a.release()
		if err = errors.Join(err, skipped); err != nil {
			err = fmt.Errorf("%v: %w", a.PCI, err)
		}
		return nil, err
	}
	var disks []*Disk
	for _, u := range units {
		name := fmt.Sprintf("%v %v", a.PCI.Address, u.Address)
		disks = append(disks, &Disk{Disk: a.io.NewDisk(name, uint32(u.Target)<<16|uint32(u.LUN), u.Info, a.closed), Reset: a.io.Reset})
	}
	a.open.Store(int32(len(disks)))
	a.io.Attend(irqs, acknowledge)
	if skipped != nil {
		return disks, fmt.Errorf("%v: %w; %w", a.PCI, skipped, pci.ErrPartly)
	}
	return disks, nil
}

// start makes the controller, with limits that all units accept.
func (a *Adapter) start(units []found) (err error) {
	l := a.Limits
	l.Discard, l.Zeroes, l.FUA = 1<<30, 1<<30, true
	unmappedZero := map[Address]bool{}
	for _, u := range units {
		unmappedZero[u.Address] = u.UnmappedZero
		lower := func(limit *uint64, sectors uint64) {
			if sectors != 0 && sectors < *limit/uint64(u.Sector) {
				*limit = max(sectors*uint64(u.Sector)&^(pageSize-1), pageSize)
			}
		}
		lower(&l.Bytes, u.MaxTransfer)
		lower(&l.Discard, u.MaxUnmap)
		lower(&l.Zeroes, u.MaxWriteSame)
		l.FUA = l.FUA && (u.FUA || !u.Cache)
	}
	var rings []diskio.Ring
	for _, q := range a.Queues {
		b, err := a.alloc(pageSize + l.Slots*listStride)
		if err != nil {
			return err
		}
		rings = append(rings, &ring{Queue: q, memory: b, unmappedZero: unmappedZero})
	}
	a.io, err = diskio.New(a.PCI.Address.String(), a.Device, rings, l, a.PCI.DMA())
	return err
}

// alloc returns memory that is freed with the adapter.
func (a *Adapter) alloc(n int) (dma.Block, error) {
	b, err := a.PCI.DMA().Alloc(n, 0)
	if err == nil {
		a.blocks = append(a.blocks, b)
	}
	return b, err
}

func (a *Adapter) closed() {
	if a.open.Add(-1) == 0 {
		a.release()
	}
}

func (a *Adapter) release() {
	a.Silence()
	if a.io != nil {
		a.io.Free()
	}
	a.Free()
	for _, b := range a.blocks {
		a.PCI.DMA().Free(b)
	}
}

const (
	pageSize   = 4096
	listStride = 32
)

// ring is a Queue as a diskio.Ring.
type ring struct {
	Queue
	memory  dma.Block // a page of zeros, then a parameter list for each slot
	request Request
	own     [1]diskio.Segment

	unmappedZero map[Address]bool // as in Unit
}

// Fill implements diskio.Ring.
func (r *ring) Fill(slot int, c *diskio.Command) {
	unit := Address{uint8(c.Unit >> 16), uint16(c.Unit)}
	if c.Query != 0 {
		r.request = Request{Address: unit, CDB: LogSense(c.Query &^ queryLog), Data: c.Segments, In: true}
		r.Prepare(slot, &r.request)
		return
	}
	c.Unmap = c.Unmap && r.unmappedZero[unit]
	r.request = Request{Address: unit, CDB: Encode(c), In: c.Op == block.Read}
	switch c.Op {
	case block.Read, block.Write:
		r.request.Data = c.Segments
	case block.Discard:
		at := pageSize + slot*listStride
		PutUnmapList(r.memory.Bytes[at:], c)
		r.own[0], r.request.Data = diskio.Segment{Addr: r.memory.Addr + uint64(at), Bytes: UnmapLength}, r.own[:]
	case block.WriteZeroes:
		r.own[0], r.request.Data = diskio.Segment{Addr: r.memory.Addr, Bytes: 1 << c.Shift}, r.own[:]
	}
	r.Prepare(slot, &r.request)
}

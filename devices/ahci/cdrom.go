package ahci

import (
	"ringo/devices/diskio"
	"ringo/devices/scsi/mmc"
	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// cdrom is a CD drive on a port.
type cdrom struct {
	*mmc.Drive
	sector uint64 // of the medium's backend
}

func newCDROM(medium block.Disk) *cdrom {
	info := infoOf(medium)
	return &cdrom{mmc.NewDrive(mmc.SerialATAPI, info.Size), uint64(info.Sector)}
}

// infoOf is zero without a medium.
func infoOf(medium block.Disk) block.Info {
	if medium == nil {
		return block.Info{}
	}
	return medium.Info()
}

// Change puts a medium into the CD drive on a port, or takes it out for nil, even if the guest has
// locked the tray. The old medium gets no more requests. Any goroutine may call it.
func (c *Controller) Change(port int, medium block.Disk) {
	p, info := c.ports[port], infoOf(medium)
	p.queue.SetDisk(medium, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		p.cd.sector = uint64(info.Sector)
		p.cd.Change(info.Size)
	})
}

// Ejected reports whether the guest has ejected the medium that was last put into the CD drive.
func (c *Controller) Ejected(port int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ports[port].cd.Ejected()
}

// Resume goes on, and reminds of the media that the guest has ejected.
func (c *Controller) Resume() error {
	for i, p := range c.ports {
		if p.cd != nil && p.onEject != nil && c.Ejected(i) {
			p.onEject()
		}
	}
	return c.Engine.Resume()
}

// reasonStatus is the count register at the end of a packet command.
const reasonStatus = 3 << countShift

// check ends a command with CHECK CONDITION.
func (d *cdrom) check(c *diskio.Command, why sense.Code) diskio.Outcome {
	d.KeepSense(why)
	return refuse(c, reasonStatus|uint32(why.Key())<<12|statusReady|statusError)
}

func (p *port) prepareATAPI(c *diskio.Command) diskio.Outcome {
	switch fisOf(c)[fisOpcode] {
	case ataPacket:
		return p.preparePacket(c)
	case ataIdentifyPacket:
		c.Kind = kindPIOIn
		return p.answer(c, p.identifyCD())
	case ataDeviceReset:
		c.Kind, c.Status = kindSignature, uint32(p.diagnosis())
		return diskio.Done
	case ataIdentify, ataReadSectors:
		c.Kind = kindSignature
		return refuse(c, errorAborted)
	}
	return p.prepareCommon(c)
}

func (p *port) preparePacket(c *diskio.Command) diskio.Outcome {
	c.Status |= reasonStatus
	p.c.mu.Lock()
	sector := p.cd.sector
	r := p.cd.Execute(c.Raw[rawPacket:rawSlot], p.buffer[:0])
	if r.Sense != 0 {
		p.cd.check(c, r.Sense)
	}
	p.c.mu.Unlock()
	if r.Ejected && p.onEject != nil {
		p.onEject()
	}
	switch {
	case r.Sense != 0:
		return diskio.Done
	case r.Count == 0:
		return p.answer(c, r.Data)
	}
	c.Offset = uint64(r.First) * mmc.BlockSize
	total := uint64(r.Count) * mmc.BlockSize
	if !p.reserve(c, total) {
		return diskio.NoQuota
	}
	if total >= 1<<32 || !p.pin(c, total, mmc.BlockSize) {
		p.c.mu.Lock()
		defer p.c.mu.Unlock()
		return p.cd.check(c, sense.DataPhaseError)
	}
	if sector > mmc.BlockSize {
		p.pad(c, sector)
	}
	return diskio.Submit
}

// pad widens a read to whole sectors of a medium whose sectors are larger than a block.
func (p *port) pad(c *diskio.Command, sector uint64) {
	if uint64(len(p.waste)) < sector {
		p.waste = make([]byte, sector)
	}
	before, after := c.Offset%sector, -(c.Offset+c.Length)%sector
	pieces := p.padded[:0]
	if before != 0 {
		pieces = append(pieces, p.waste[:before])
	}
	pieces = append(pieces, c.Pieces...)
	if after != 0 {
		pieces = append(pieces, p.waste[:after])
	}
	c.Offset = c.Offset - before
	c.Length = c.Length + before + after
	c.Pieces = pieces
	p.padded = pieces
}

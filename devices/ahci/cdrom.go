package ahci

import (
	"ringo/devices/diskio"
	"ringo/storage/block"
)

const (
	blockSize = 2048
	// cdBlocks is the capacity of a CD of 80 minutes. A larger medium is a DVD.
	cdBlocks = 80 * 60 * 75
)

// cdrom is the state of a CD drive.
type cdrom struct {
	size, sector uint64 // of the medium that the host has put in; 0 without one
	tray
}

// tray is what is saved of it.
type tray struct {
	ejected          bool // by the guest, which does not see the medium any more
	open, locked     bool
	attention        bool // the next command learns that the medium has changed
	removed, arrived bool // media events that are not reported yet
	sense            uint32
}

// Sense key, additional sense code and its qualifier.
const (
	senseTrayClosed     = 0x02_3A_01 // medium not present
	senseTrayOpen       = 0x02_3A_02
	senseReadError      = 0x03_11_00
	senseOpcode         = 0x05_20_00
	senseRange          = 0x05_21_00
	senseField          = 0x05_24_00
	senseIncompatible   = 0x05_30_02
	senseNotSaved       = 0x05_39_00
	senseLocked         = 0x05_53_02
	senseTrackMode      = 0x05_64_00
	senseMediumChanged  = 0x06_28_00
	senseDataPhaseError = 0x0B_4B_00
)

// blocks is the capacity of the medium that the guest sees; 0 without one.
func (d *cdrom) blocks() uint32 {
	if d.ejected {
		return 0
	}
	return uint32(min(d.size/blockSize, 1<<32-1))
}

func (d *cdrom) isDVD() bool { return d.blocks() > cdBlocks }

func (d *cdrom) load(medium block.Disk) {
	d.size, d.sector = 0, 0
	if medium != nil {
		info := medium.Info()
		d.size, d.sector = info.Size, uint64(info.Sector)
	}
}

// changed tells the guest of another medium, or of none. had says whether it saw one before.
func (d *cdrom) changed(had bool) {
	d.ejected, d.open = false, false
	d.removed, d.arrived = d.removed || had, d.blocks() != 0
	d.attention = d.arrived
}

func (d *cdrom) powerOn() { d.tray = tray{ejected: d.ejected} }

// Change puts a medium into the CD drive on a port, or takes it out for nil, even if the guest has
// locked the tray. The old medium gets no more requests. Any goroutine may call it.
func (c *Controller) Change(port int, medium block.Disk) {
	p := c.ports[port]
	var next cdrom
	next.load(medium)
	p.queue.SetDisk(medium, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		had := p.cd.blocks() != 0
		p.cd.size, p.cd.sector = next.size, next.sector
		p.cd.changed(had)
	})
}

// Ejected reports whether the guest has ejected the medium that was last put into the CD drive.
func (c *Controller) Ejected(port int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ports[port].cd.ejected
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
func (d *cdrom) check(c *diskio.Command, sense uint32) diskio.Outcome {
	d.sense = sense
	return refuse(c, reasonStatus|sense>>16<<12|statusReady|statusError)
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
	had, sector := p.cd.blocks() != 0, p.cd.sector
	r := p.cd.execute(c.Raw[rawPacket:rawSlot], p.buffer[:0])
	if r.sense != 0 {
		p.cd.check(c, r.sense)
	}
	ejected := had && p.cd.ejected
	p.c.mu.Unlock()
	if ejected && p.onEject != nil {
		p.onEject()
	}
	switch {
	case r.sense != 0:
		return diskio.Done
	case r.count == 0:
		return p.answer(c, r.data)
	}
	c.Offset = uint64(r.first) * blockSize
	total := uint64(r.count) * blockSize
	if !p.reserve(c, total) {
		return diskio.NoQuota
	}
	if total >= 1<<32 || !p.pin(c, total, blockSize) {
		p.c.mu.Lock()
		defer p.c.mu.Unlock()
		return p.cd.check(c, senseDataPhaseError)
	}
	if sector > blockSize {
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

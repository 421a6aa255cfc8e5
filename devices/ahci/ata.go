package ahci

import (
	"ringo/devices/diskio"
	"ringo/storage/block"
)

// fis is a Register FIS from the host.
type fis [20]byte

// Its fields.
const (
	fisOpcode   = 2
	fisFeatures = 3
	fisLBA      = 4
	fisDevice   = 7
	fisCount    = 12
	fisControl  = 15

	deviceLBA = 0x40
	deviceFUA = 0x80 // of a queued command
)

func fisOf(c *diskio.Command) *fis { return (*fis)(c.Raw[rawFIS:]) }

func (f *fis) isCommand() bool  { return f[0] == fisHostToDevice && f[1]&fisCommand != 0 }
func (f *fis) features() uint64 { return uint64(f[fisFeatures]) | uint64(f[11])<<8 }
func (f *fis) count() uint64    { return uint64(le.Uint16(f[fisCount:])) }
func (f *fis) lba48() uint64 {
	return uint64(le.Uint32(f[fisLBA:])&0xFF_FFFF) | uint64(le.Uint32(f[8:])&0xFF_FFFF)<<24
}

// The geometry for addresses by cylinder, head and sector.
const heads, sectorsPerTrack = 16, 63

// extent is the first sector and the number of sectors of a transfer.
func (f *fis) extent(t transfer) (lba, count uint64) {
	low := uint64(le.Uint32(f[fisLBA:]) & 0x0FFF_FFFF)
	switch {
	case t&queued != 0:
		return f.lba48(), (f.features()-1)&0xFFFF + 1
	case t&extended != 0:
		return f.lba48(), (f.count()-1)&0xFFFF + 1
	case f[fisDevice]&deviceLBA == 0: // sector 0 does not exist, and wraps to beyond any disk
		low = ((low>>8&0xFFFF*heads+low>>24)*sectorsPerTrack + low&0xFF - 1) & (1<<48 - 1)
	}
	return low, (f.count()-1)&0xFF + 1
}

// Commands (ACS-2 section 7).
const (
	ataTrim           = 0x06 // DATA SET MANAGEMENT
	ataDeviceReset    = 0x08
	ataRecalibrate    = 0x10
	ataReadSectors    = 0x20
	ataReadLog        = 0x2F
	ataReadLogDMA     = 0x47
	ataReadQueued     = 0x60
	ataWriteQueued    = 0x61
	ataSeek           = 0x70
	ataDiagnose       = 0x90
	ataSetGeometry    = 0x91
	ataPacket         = 0xA0
	ataIdentifyPacket = 0xA1
	ataSetMultiple    = 0xC6
	ataStandbyNow     = 0xE0
	ataIdleNow        = 0xE1
	ataStandby        = 0xE2
	ataIdle           = 0xE3
	ataCheckPower     = 0xE5
	ataSleep          = 0xE6
	ataFlush          = 0xE7
	ataFlushExt       = 0xEA
	ataIdentify       = 0xEC
	ataSetFeatures    = 0xEF
)

// transfer describes a command that addresses sectors.
type transfer uint8

const (
	reads transfer = 1 << iota
	writes
	verifies
	extended
	queued
	pio
	fua
)

var transfers = [256]transfer{
	ataReadSectors: reads | pio, 0x21: reads | pio, 0x24: reads | pio | extended, // READ SECTOR(S)
	0xC4: reads | pio, 0x29: reads | pio | extended, // READ MULTIPLE
	0xC8: reads, 0xC9: reads, 0x25: reads | extended, // READ DMA
	0x30: writes, 0x31: writes, 0x34: writes | extended, // WRITE SECTOR(S)
	0xC5: writes, 0x39: writes | extended, 0xCE: writes | extended | fua, // WRITE MULTIPLE
	0xCA: writes, 0xCB: writes, 0x35: writes | extended, 0x3D: writes | extended | fua, // WRITE DMA
	0x40: verifies, 0x41: verifies, 0x42: verifies | extended, // READ VERIFY SECTOR(S)
	ataReadQueued: reads | queued, ataWriteQueued: writes | queued,
}

// settings is the state of a drive that commands change.
type settings struct {
	writeThrough           bool
	multiple, transferMode uint8
	// The last queued command that has failed; failedTaskFile is 0 if none has.
	failedTag      uint8
	failedTaskFile uint16
	failedLBA      uint64
}

const (
	maxMultiple         = 16
	defaultTransferMode = 0x45 // Ultra DMA 5
)

func (p *port) prepareATA(c *diskio.Command) diskio.Outcome {
	f := fisOf(c)
	if t := transfers[f[fisOpcode]]; t != 0 {
		return p.prepareTransfer(c, t)
	}
	switch f[fisOpcode] {
	case ataFlush, ataFlushExt, ataStandbyNow, ataStandby, ataSleep:
		c.Op = block.Flush
		return diskio.Submit
	case ataTrim:
		return p.prepareTrim(c)
	case ataIdentify:
		c.Kind = kindPIOIn
		return p.answer(c, p.identifyDisk())
	case ataReadLog, ataReadLogDMA:
		return p.readLog(c)
	case ataSetMultiple:
		n := f[fisCount]
		if n > maxMultiple || n&(n-1) != 0 {
			return refuse(c, errorAborted)
		}
		p.c.mu.Lock()
		defer p.c.mu.Unlock()
		p.multiple = n
		return diskio.Done
	case ataRecalibrate, ataSeek, ataSetGeometry:
		return diskio.Done
	}
	return p.prepareCommon(c)
}

// prepareCommon has the commands of both kinds of drives.
func (p *port) prepareCommon(c *diskio.Command) diskio.Outcome {
	switch fisOf(c)[fisOpcode] {
	case ataSetFeatures:
		return p.setFeatures(c)
	case ataCheckPower:
		c.Status |= 0xFF << countShift // active
	case ataStandbyNow, ataIdleNow, ataStandby, ataIdle, ataSleep, ataFlush:
	default:
		return refuse(c, errorAborted)
	}
	return diskio.Done
}

func (p *port) prepareTransfer(c *diskio.Command, t transfer) diskio.Outcome {
	f := fisOf(c)
	lba, count := f.extent(t)
	c.Offset = lba * p.sector
	total := count * p.sector
	// The disk sees only parts, and must change nothing for a command that is wrong.
	if (t&verifies != 0 || count > 1 && le.Uint16(c.Raw[rawHeader+2:]) > partRegions || total > p.part) && c.Offset+total > p.disk.Info().Size {
		return refuse(c, errorNotFound)
	}
	switch {
	case t&verifies != 0:
		return diskio.Done
	case t&pio != 0:
		c.Kind = kindPIOIn
	case t&writes != 0:
		p.c.mu.Lock()
		c.Op, c.FUA = block.Write, p.writeThrough || t&fua != 0 || t&queued != 0 && f[fisDevice]&deviceFUA != 0
		p.c.mu.Unlock()
	}
	if !p.reserve(c, total) {
		return diskio.NoQuota
	}
	if !p.pin(c, total, p.sector) {
		return refuse(c, errorAborted)
	}
	return diskio.Submit
}

// trimBlocks is how many blocks of ranges a TRIM may have. Linux fills a logical sector.
const trimBlocks = 8

// prepareTrim discards the next run of adjacent ranges. Progress counts the bytes of their list.
func (p *port) prepareTrim(c *diskio.Command) diskio.Outcome {
	const trim, entrySize = 1, 8
	f := fisOf(c)
	if f.features()&trim == 0 || f.count() == 0 || f.count() > trimBlocks || !p.disk.Info().Discard {
		return refuse(c, errorAborted)
	}
	list := p.ranges[c.Progress : f.count()*512]
	if n, _ := p.copyData(c, list, c.Progress, p.c.memory.ReadAt); n != len(list) {
		return refuse(c, errorAborted)
	}
	c.Op, c.Value = block.Discard, uint32(f.count()*512)
	for at := 0; at < len(list); at += entrySize {
		entry := le.Uint64(list[at:])
		switch offset, n := entry&(1<<48-1)*p.sector, entry>>48*p.sector; {
		case n == 0:
		case c.Length == 0:
			c.Offset, c.Length = offset, n
		case offset == c.Offset+c.Length && c.Length+n <= discardMax:
			c.Length += n
		default:
			c.Step = uint64(at)
			return diskio.Submit
		}
	}
	if c.Length == 0 {
		return diskio.Done
	}
	return diskio.Submit
}

// discardMax is up to how many bytes ranges are joined.
const discardMax = 128 << 20

func (p *port) setFeatures(c *diskio.Command) diskio.Outcome {
	const cacheOn, setMode, lookAheadOff, keepSettings, cacheOff, lookAheadOn, revertSettings = 0x02, 0x03, 0x55, 0x66, 0x82, 0xAA, 0xCC
	const enableSATAFeature, preservation = 0x10, 0x06
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	switch f := fisOf(c); f[fisFeatures] {
	case cacheOn:
		p.writeThrough = false
	case cacheOff:
		p.writeThrough = true
		if p.cd == nil {
			c.Op = block.Flush
			return diskio.Submit
		}
	case setMode:
		if mode := f[fisCount]; mode&(modeMultiword|modeUltra) != 0 {
			p.transferMode = mode
		}
	case enableSATAFeature: // preservation is always enabled
		if f[fisCount] != preservation {
			return refuse(c, errorAborted)
		}
	case lookAheadOff, lookAheadOn, keepSettings, revertSettings:
	default:
		return refuse(c, errorAborted)
	}
	return diskio.Done
}

// readLog returns the directory of logs, or the log of the last queued command that has failed.
func (p *port) readLog(c *diskio.Command) diskio.Outcome {
	const directory, queuedError, notQueued = 0x00, 0x10, 0x80
	f, page := fisOf(c), p.buffer[:]
	if f[fisOpcode] == ataReadLog {
		c.Kind = kindPIOIn
	}
	clear(page)
	switch address := f.lba48(); {
	case f.count() != 1:
		return refuse(c, errorAborted)
	case address == directory:
		page[0], page[2*queuedError] = 1, 1
	case address == queuedError:
		p.c.mu.Lock()
		page[0] = p.failedTag
		if p.failedTaskFile == 0 {
			page[0] = notQueued
		}
		le.PutUint16(page[2:], p.failedTaskFile)
		le.PutUint32(page[4:], uint32(p.failedLBA&0xFF_FFFF)|deviceLBA<<24)
		le.PutUint32(page[8:], uint32(p.failedLBA>>24))
		p.failedTag, p.failedTaskFile, p.failedLBA = 0, 0, 0
		p.c.mu.Unlock()
		seal(page)
	default:
		return refuse(c, errorAborted)
	}
	return p.answer(c, page)
}

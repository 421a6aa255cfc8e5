package ahci

import (
	"encoding/binary"
	"math/bits"
	"sync/atomic"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/storage/block"
)

// Layout of a port's memory: the command list, received FIS, data of the driver's own
// commands, and a table for each command, the ranges of a trim behind its segments.
const (
	slots      = 32
	segments   = 52
	fisAt      = 1024
	ownAt      = 4096
	tablesAt   = 8192
	tableBytes = 1024
	prdAt      = 0x80
	allBytes   = tablesAt + slots*tableBytes
	rangesAt   = prdAt + segments*16 // 64 bytes are left
)

// port is a port during the stay of one disk. Its commands are queued ones or others, which do not mix:
// one kind waits until the other is through.
type port struct {
	regs  pci.Registers
	at    uint32
	mem   dma.Memory
	block dma.Block
	io    *diskio.Controller
	gone  func() bool
	// isolate takes the whole adapter out of service.
	isolate func()
	// alarm reports that the port has stopped for an event of its link. closing says that the adapter is being closed.
	alarm   func()
	closing func() bool
	lost    atomic.Bool // the disk may have lost power

	id       []byte // IDENTIFY DEVICE data of the disk that was found at the start
	queueing bool   // the disk queues reads and writes
	parked   bool   // the port is stopped for good, and uses no memory

	waiting [slots]uint8 // slots that were sent and not started, in order
	first   int
	count   int
	queued  uint32 // slots whose command is a queued one
	alone   uint32 // slots whose command runs beside no other
	active  uint32 // started
	ended   uint32 // of those, through
	failed  uint32 // ended with an error
	err     error  // why the port has failed
	stopped bool
	status  statusQuery
}

var (
	_ diskio.Ring   = (*port)(nil)
	_ diskio.Device = (*port)(nil)
)

func (p *port) load(reg uint32) uint32     { return p.regs.Load32(p.at + reg) }
func (p *port) store(reg uint32, v uint32) { p.regs.Store32(p.at+reg, v) }

// command writes a slot's command, whose data are the segments, and gives its frame.
func (p *port) command(slot int, ata byte, data []diskio.Segment, write bool) (fis []byte) {
	table := p.block.Bytes[tablesAt+slot*tableBytes : tablesAt+(slot+1)*tableBytes]
	for i, s := range data {
		d := table[prdAt+16*i:]
		binary.LittleEndian.PutUint64(d, s.Addr)
		binary.LittleEndian.PutUint64(d[8:], (s.Bytes-1)<<32)
	}
	flags := uint32(5) | uint32(len(data))<<16 // length of the frame in words
	if write {
		flags |= 1 << 6
	}
	head := p.block.Bytes[slot*32:]
	binary.LittleEndian.PutUint64(head, uint64(flags))
	binary.LittleEndian.PutUint64(head[8:], p.block.Addr+tablesAt+uint64(slot)*tableBytes)
	fis = table[:20]
	clear(fis)
	fis[0] = 0x27
	fis[1] = 1 << 7
	fis[2] = ata
	fis[7] = deviceLBA
	return fis
}

// place enters sectors into a frame.
func place(fis []byte, first uint64) {
	fis[4], fis[5], fis[6] = byte(first), byte(first>>8), byte(first>>16)
	fis[8], fis[9], fis[10] = byte(first>>24), byte(first>>32), byte(first>>40)
}

// Fill implements diskio.Ring.
func (p *port) Fill(slot int, c *diskio.Command) {
	p.queued &^= 1 << slot
	p.alone &^= 1 << slot
	if slot == p.status.slot {
		p.status.data = nil
	}
	if c.Query != 0 {
		p.fillQuery(slot, c)
		return
	}
	first, count := c.Offset>>c.Shift, uint16(c.Length>>c.Shift)
	switch c.Op {
	case block.Flush:
		p.command(slot, ataFlush, nil, false)
		return
	case block.Discard:
		p.trim(slot, first, c.Length>>c.Shift)
		return
	}
	write := c.Op == block.Write
	if p.queueing {
		p.queued |= 1 << slot
		fis := p.command(slot, ataReadQueued, c.Segments, write)
		place(fis, first)
		fis[3], fis[11] = byte(count), byte(count>>8)
		fis[12] = byte(slot) << 3
		if write {
			fis[2] = ataWriteQueued
		}
		if c.FUA {
			fis[7] |= deviceFUA
		}
		return
	}
	fis := p.command(slot, ataReadDMA, c.Segments, write)
	place(fis, first)
	fis[12], fis[13] = byte(count), byte(count>>8)
	if write {
		fis[2] = ataWriteDMA
	}
	if c.FUA {
		fis[2] = ataWriteDMAFUA
	}
}

// maxTrim is how many sectors the ranges of a slot can name, in 8 entries of 8 bytes.
// The disk wants 512 bytes of them; the rest is in a page of zeroes.
const maxTrim = 8 * 0xffff

// trim writes a command that gives sectors back.
func (p *port) trim(slot int, first, count uint64) {
	table := p.block.Addr + tablesAt + uint64(slot)*tableBytes
	ranges := p.block.Bytes[tablesAt+slot*tableBytes+rangesAt:][:64]
	clear(ranges)
	for i := 0; count > 0; i++ {
		n := min(count, 0xffff)
		binary.LittleEndian.PutUint64(ranges[8*i:], first|n<<48)
		first, count = first+n, count-n
	}
	zeroes := p.block.Addr + ownAt + 2048
	fis := p.command(slot, ataDataset, []diskio.Segment{{Addr: table + rangesAt, Bytes: 64}, {Addr: zeroes, Bytes: 512 - 64}}, true)
	fis[3], fis[12] = 1, 1 // TRIM, one block of ranges
}

// Send implements diskio.Ring.
func (p *port) Send(slot int) {
	p.waiting[(p.first+p.count)%slots] = uint8(slot)
	p.count++
}

// Tell implements diskio.Ring: it starts what may run beside what runs.
func (p *port) Tell() {
	var start uint32
	for p.count > 0 && !p.stopped {
		bit := uint32(1) << p.waiting[p.first]
		if others := p.active | start; others != 0 && ((others|bit)&p.alone != 0 || (others&p.queued != 0) != (bit&p.queued != 0)) {
			break
		}
		start |= bit
		p.first = (p.first + 1) % slots
		p.count--
	}
	if start == 0 {
		return
	}
	p.active |= start
	if q := start & p.queued; q != 0 {
		p.store(regSACT, q)
	}
	p.store(regCI, start)
}

// Next implements diskio.Ring.
func (p *port) Next() (slot int, err error, ok bool) {
	if p.ended == 0 && !p.stopped {
		p.look()
	}
	if p.ended == 0 {
		return 0, nil, false
	}
	slot = bits.TrailingZeros32(p.ended)
	bit := uint32(1) << slot
	p.ended &^= bit
	p.active &^= bit
	if p.failed&bit != 0 {
		p.failed &^= bit
		return slot, p.err, true
	}
	if slot == p.status.slot && p.status.data != nil {
		copy(p.status.data, p.block.Bytes[registerFISAt+5:][:2]) // LBA 23:8
	}
	return slot, nil, true
}

// look finds out which commands have ended, if anything has happened.
func (p *port) look() {
	what := p.load(regPxIS)
	if what == 0 || what == ^uint32(0) && p.gone() {
		return
	}
	if what&irqLinkLost != 0 { // not even a command that seems complete counts: its data may have been in the cache
		p.lost.Store(true)
		p.awaitReset()
		return
	}
	p.store(regPxIS, what)
	p.ended = p.active &^ (p.load(regCI) | p.load(regSACT))
	switch {
	case what&irqLinkError != 0: // no fault of a command: all are sent again
		p.awaitReset()
	case what&irqDiskError != 0:
		p.recover()
	}
}

// Clear implements diskio.Ring.
func (p *port) Clear() {
	p.first = 0
	p.count = 0
	p.active = 0
	p.ended = 0
	p.failed = 0
}

// Gone implements diskio.Device.
func (p *port) Gone() bool { return p.lost.Load() || p.gone() }

// Failed implements diskio.Device.
func (p *port) Failed() bool {
	return p.load(regCMD)&(cmdStart|cmdRuns) != cmdStart|cmdRuns || !p.linked()
}

// AbortCommand implements diskio.Device. A reset does it later.
func (p *port) AbortCommand(int, int) error { return nil }

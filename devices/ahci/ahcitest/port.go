package ahcitest

import (
	"encoding/binary"

	"ringo/devices/diskio/diskiotest"
	"ringo/memory"
)

var le = binary.LittleEndian

// Registers of the HBA.
const (
	CAP = 0x00
	GHC = 0x04
	IS  = 0x08
	PI  = 0x0C
)

// Registers of a port.
const (
	PxCLB  = 0x00
	PxFB   = 0x08
	PxIS   = 0x10
	PxIE   = 0x14
	PxCMD  = 0x18
	PxTFD  = 0x20
	PxSIG  = 0x24
	PxSSTS = 0x28
	PxSCTL = 0x2C
	PxSACT = 0x34
	PxCI   = 0x38
)

// Bits of GHC, PxCMD and PxIS.
const (
	HR, IE, AE      = 1 << 0, 1 << 1, 1 << 31
	ST, FRE, FR, CR = 1 << 0, 1 << 4, 1 << 14, 1 << 15
	DHRS, PSS, SDBS = 1 << 0, 1 << 1, 1 << 3
	HBFS, TFES      = 1 << 29, 1 << 30
)

// Where a FIS of each type is received.
const (
	PIOSetup, Register, DeviceBits = 0x20, 0x40, 0x58
)

// A port's memory has its command list, the received FISes, and a command table for each slot.
const (
	fisAt     = 0x400
	tablesAt  = 0x1000
	tableSize = 0x2000
	// MaxRegions fit into a table.
	MaxRegions = (tableSize - 0x80) / 16
	// Room is the size of a port's memory.
	Room = tablesAt + 32*tableSize
)

// Port is the driver of one port.
type Port struct {
	diskiotest.Function
	Number int
	Base   memory.GPA // of its memory
}

// HBA reads a register of the controller.
func (p Port) HBA(reg uint64) uint32 { return uint32(p.Load(p.BAR(5)+reg, 4)) }

// SetHBA writes one.
func (p Port) SetHBA(reg uint64, v uint32) { p.Store(p.BAR(5)+reg, 4, uint64(v)) }

// Reg reads a register of the port.
func (p Port) Reg(reg uint64) uint32 { return p.HBA(0x100 + 0x80*uint64(p.Number) + reg) }

// SetReg writes one.
func (p Port) SetReg(reg uint64, v uint32) { p.SetHBA(0x100+0x80*uint64(p.Number)+reg, v) }

// Stop stops the port. It is idle when CR is clear.
func (p Port) Stop() { p.SetReg(PxCMD, p.Reg(PxCMD)&^ST) }

// Start starts the port with interrupts. It is also the recovery from an error.
func (p Port) Start() {
	p.SetHBA(GHC, AE|IE)
	p.Stop()
	for reg, at := range [...]memory.GPA{p.Base, p.Base + fisAt} {
		p.SetReg(8*uint64(reg), uint32(at))
		p.SetReg(8*uint64(reg)+4, uint32(at>>32))
	}
	p.SetReg(PxCMD, FRE)
	p.Acknowledge()
	p.SetReg(PxIE, DHRS|PSS|SDBS|HBFS|TFES)
	p.SetReg(PxCMD, FRE|ST)
}

// Acknowledge clears and gives the causes of an interrupt.
func (p Port) Acknowledge() uint32 {
	causes := p.Reg(PxIS)
	p.SetReg(PxIS, causes)
	p.SetHBA(IS, 1<<p.Number)
	return causes
}

// Region is an entry of a PRD table.
type Region struct {
	At   memory.GPA
	Size int
}

// Command is a Register FIS with its data.
type Command struct {
	Opcode, Device  byte
	Features, Count uint16
	LBA             uint64
	Control         *byte // if set, the FIS writes the Device Control register and is no command
	Packet          []byte
	Regions         []Region
}

// Queued is READ or WRITE FPDMA QUEUED, for the slot that has the number of its tag.
func Queued(write bool, tag int, lba uint64, sectors int, regions ...Region) Command {
	c := Command{Opcode: 0x60, Device: 0x40, Features: uint16(sectors), Count: uint16(tag << 3), LBA: lba, Regions: regions}
	if write {
		c.Opcode++
	}
	return c
}

// Packet returns an ATAPI PACKET command that transfers by DMA.
func Packet(cdb []byte, regions ...Region) Command {
	return Command{Opcode: 0xA0, Features: 1, Packet: cdb, Regions: regions}
}

// Table is the address of a slot's command table.
func (p Port) Table(slot int) memory.GPA { return p.Base + tablesAt + memory.GPA(slot)*tableSize }

// Build writes a slot's header and table.
func (p Port) Build(slot int, c Command) {
	const fisLength, atapi = 5, 1 << 5
	table := make([]byte, 0x80)
	copy(table, []byte{
		0x27, 0x80, c.Opcode, byte(c.Features), byte(c.LBA), byte(c.LBA >> 8), byte(c.LBA >> 16), c.Device,
		byte(c.LBA >> 24), byte(c.LBA >> 32), byte(c.LBA >> 40), byte(c.Features >> 8), byte(c.Count), byte(c.Count >> 8),
	})
	if c.Control != nil {
		table[1], table[15] = 0, *c.Control
	}
	flags := uint32(fisLength | len(c.Regions)<<16)
	if copy(table[0x40:0x50], c.Packet) != 0 {
		flags |= atapi
	}
	for _, r := range c.Regions {
		table = le.AppendUint64(le.AppendUint64(table, uint64(r.At)), uint64(r.Size-1)<<32)
	}
	p.Put(p.Table(slot), table)
	p.Put(p.Base+32*memory.GPA(slot), le.AppendUint64(le.AppendUint64(nil, uint64(flags)), uint64(p.Table(slot))))
}

// Issue gives the port a command.
func (p Port) Issue(slot int, c Command) {
	p.Build(slot, c)
	if c.Opcode&^1 == 0x60 {
		p.SetReg(PxSACT, 1<<slot)
	}
	p.SetReg(PxCI, 1<<slot)
}

// Outstanding are the slots whose commands have not succeeded.
func (p Port) Outstanding() uint32 { return p.Reg(PxCI) | p.Reg(PxSACT) }

// Transferred is PRDBC of a slot.
func (p Port) Transferred(slot int) int {
	return int(le.Uint32(p.Get(p.Base+32*memory.GPA(slot)+4, 4)))
}

// Received is the last FIS of a type.
func (p Port) Received(where memory.GPA) []byte { return p.Get(p.Base+fisAt+where, 20) }

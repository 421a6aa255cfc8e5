package pci

import "ringo/memory"

// Registers of configuration space that every function has.
const (
	regVendorID      = 0x00
	regDeviceID      = 0x02
	regCommand       = 0x04
	regStatus        = 0x06
	regRevisionID    = 0x08
	regClassCode     = 0x09 // 3 bytes
	regHeaderType    = 0x0E
	regBAR0          = 0x10 // 6 registers
	regSubVendorID   = 0x2C
	regSubsystemID   = 0x2E
	regCapabilities  = 0x34
	regInterruptLine = 0x3C
	regInterruptPin  = 0x3D
	regFree          = 0x40 // capabilities go here
)

// Command register.
const (
	commandIO          = 1 << 0
	commandMemory      = 1 << 1
	commandMaster      = 1 << 2
	commandParity      = 1 << 6
	commandSERR        = 1 << 8
	commandINTxDisable = 1 << 10
	commandMask        = commandMemory | commandMaster | commandParity | commandSERR | commandINTxDisable
)

// headerMultiFunction is the bit of the header type by which function 0 tells of others.
const headerMultiFunction = 1 << 7

// Status register.
const (
	statusInterrupt    = 1 << 3
	statusCapabilities = 1 << 4
)

// Fields of a BAR.
const (
	barIO       = 1 << 0
	barIOFlags  = 3
	barWide     = 2 << 1 // 64-bit
	barPrefetch = 1 << 3
	barFlags    = 0xF
)

const (
	configSize   = 256  // with registers; what follows reads as zeros
	functionSize = 4096 // in ECAM
)

// ID is what a guest finds its driver by.
type ID struct {
	Vendor, Device       uint16
	SubVendor, Subsystem uint16
	Class                uint32 // base class, sub-class and programming interface: 24 bits
	Revision             uint8
}

// BAR is a window into a function's registers or memory.
type BAR struct {
	Size     uint64 // a power of two from 16 bytes on, or 4 to 256 ports; 0: there is none
	IO       bool   // in I/O space
	Wide     bool   // 64-bit: the next BAR must be free
	Prefetch bool   // reads have no side effect; goes above 4 GiB if it is wide
	// One of these serves it; both in a Physical.
	Handler Handler
	Memory  Aperture
}

// Aperture is memory that the guest reaches through a BAR without an exit: a memory.Movable.
type Aperture interface {
	MoveTo(memory.GPA) error
	Hide() error
}

// Register is a device's own register in configuration space, from 40H on. It must not lie
// where the capabilities are, which take the room from 40H on.
type Register struct {
	Offset int
	// Value is the register's content after a reset. Writable has a bit for each bit that the guest may change, and may
	// be shorter.
	Value, Writable []byte
}

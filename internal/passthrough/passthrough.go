package passthrough

import (
	"ringo/api/errcode"
)

// ErrRefused is part of the error for a device that cannot be assigned, or not now.
var ErrRefused = errcode.Conflict.New("it cannot be assigned", "")

// Limits.
const (
	MaxFunctions = 8  // of one VM
	MaxVectors   = 64 // of MSI-X, that a guest sees of one function
)

// Host has the machine's PCI devices. Any goroutine may call it.
type Host interface {
	// Devices lists all functions but bridges, in the order of their addresses.
	Devices() []Device
	// Claim makes an owner's functions its own, with their isolation groups, and resets them.
	Claim(Claim) (Assignment, error)
}

// Device describes a function of the host.
type Device struct {
	Address         string // such as 0000:03:00.1
	Vendor, Product uint16
	Class           uint32 // base class, subclass and interface
	// Group is the function's IOMMU group. The IOMMU cannot isolate the
	// functions of a group from each other, so only one VM can have them.
	Group int
	Reset ResetMethod
	// Driver is Ringo's own driver for it, and Owner who has claimed it or its group; or "".
	Driver, Owner string
	// Refusal says why a VM cannot have the device even if it is free, and what
	// to do. DriverVMRefusal says the same for a driver VM. Each is "" if there
	// is no obstacle.
	Refusal, DriverVMRefusal string
	// MaxVFs is how many virtual functions it offers, and VFs how many the host has created.
	MaxVFs, VFs int
	// PF is the address of a virtual function's physical function, and Remark what the driver of that says of it.
	PF, Remark string
}

// ResetMethod is how a function is reset between owners.
type ResetMethod string

// The methods, in the order of preference.
const (
	ResetFLR  ResetMethod = "flr"
	ResetD3   ResetMethod = "d3hot"
	ResetBus  ResetMethod = "bus" // together with all functions on its bus, which are in its group
	ResetNone ResetMethod = "none"
)

// Claim asks for functions.
type Claim struct {
	Owner    string // for messages, such as "VM web"
	Requests []Request
	// DriverVM keeps the memory that the firmware has reserved for the functions mapped, and may use
	// the interrupt vectors that other VMs must leave.
	DriverVM bool
}

// Request is one function of a Claim.
type Request struct {
	Address string
	// NoReset does without a reset, so the function keeps what its last owner has left in it.
	NoReset bool
	// Trusted lets the guest write the vendor's own registers of configuration space.
	Trusted bool
}

// Range is host-physical memory.
type Range struct{ Start, Size uint64 }

// Extent is contiguous guest RAM.
type Extent struct{ Guest, Host, Size uint64 }

// Assignment is the functions of one owner. Its methods are for one goroutine at a time.
type Assignment interface {
	// Functions are in the order of the requests.
	Functions() []Function
	// Reserved returns the firmware's memory ranges that stay identity-mapped
	// for the functions, in place of the guest's RAM. A guest must not use
	// these addresses for DMA.
	Reserved() []Range
	// Attach lets the functions reach a guest's RAM, and nothing else. release is called when they
	// are known not to reach it any more, also after an error: never, if the IOMMU fails.
	Attach(ram []Extent, release func()) error
	// Reset stops the functions' DMA and interrupts, and resets them. No access to them is under way.
	Reset() error
	// Close is Reset, and detaches and frees the functions. A nil error from an Assignment whose
	// functions all have a reset method means that they have dropped whatever they were doing. It may
	// be called again, and returns the same.
	Close() error
}

// Function is a function of the host, unfiltered. Its BARs may be accessed by any goroutine, except
// during a reset; the other methods are for one at a time.
type Function interface {
	Info() Info
	// ReadConfig and WriteConfig make one aligned access of 1, 2 or 4 bytes.
	ReadConfig(off uint32, p []byte)
	WriteConfig(off uint32, p []byte)
	// ReadBAR and WriteBAR make one aligned access of 1, 2, 4 or 8 bytes inside a BAR.
	ReadBAR(bar int, off uint64, p []byte)
	WriteBAR(bar int, off uint64, p []byte)
	// SetMaster lets it use memory and send interrupts, or not.
	SetMaster(on bool)
	// Recover restores the function if its driver has reset it through the
	// vendor's registers, and reports whether it did. DMA, interrupts and
	// tuning are then in the same state as after Reset.
	Recover() bool
	// Tune applies values of Device Control and Device Control 2, but only the
	// bits that cannot disturb other devices.
	Tune(control, control2 uint16)
	// SetInterrupts disconnects all vectors, waits for their signal functions, and enables a kind.
	SetInterrupts(Interrupts) error
	// Connect has a vector of that kind call signal, which must not block.
	Connect(vector int, signal func()) error
	// Reset is Assignment.Reset for this function. Unless Info.ResetsAlone, it only stops DMA and
	// interrupts.
	Reset() error
}

// Interrupts is a kind of message-signalled interrupts.
type Interrupts uint8

// The kinds. MSI has one vector.
const (
	NoInterrupts Interrupts = iota
	MSI
	MSIX
)

// Info is what configuration space does not tell of a function.
type Info struct {
	Address string
	// Slot is equal for the functions of one device, and Number is the function's in it.
	Slot        uint32
	Number      int
	BARs        [6]BAR
	Trusted     bool
	ResetsAlone bool
}

// BAR is where a function has registers. Size is 0 for none, and for the upper half of a wide one.
type BAR struct {
	Range
	IO, Wide, Prefetch bool
}

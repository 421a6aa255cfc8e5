package pci

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/devices"
)

// Handler serves a BAR.
type Handler = devices.Handler

// Function is a Type 0 function: one device as configuration space shows it. A
// device model fills in the exported fields and gives it to Root.Add; they do
// not change afterwards.
type Function struct {
	Name string
	ID   ID
	BARs [6]BAR
	// Vectors is the number of MSI-X vectors, at most 2048. Table and PBA take
	// the BAR VectorBAR, which must be free.
	Vectors   int
	VectorBAR int
	// MSI adds the capability for one message-signalled interrupt: see SignalMSI.
	MSI bool
	// Conventional leaves the PCI Express capability out, and with it function-level reset.
	Conventional bool
	// LegacyIO says that the device has fixed ports, so that the guest can enable I/O space
	// without an I/O BAR.
	LegacyIO  bool
	Registers []Register
	// Pin is the interrupt pin for INTx: 1 to 4 for INTA# to INTD#, 0 for none.
	Pin          int
	Capabilities []Capability
	// Extended is the start of the extended configuration space, from 100H on. The guest cannot change it.
	Extended []byte
	// ROM is the content of its expansion ROM, if it has one. Only firmware gives that an address.
	ROM []byte
	// OnReset, if set, is called when the guest resets the function (FLR).
	OnReset func()
	// OnMaster, if set, is called when the guest lets the function use memory.
	OnMaster func()
	// Physical is set for a function of the host.
	Physical *Physical

	root           *Root
	devfn          int // its index in Root.functions
	isBridge       bool
	hidden         bool // see Root.Hide
	config         [configSize]byte
	initial        [configSize]byte // config after a reset
	writable       [configSize]byte
	bars           [6]window // where each BAR answers now
	rom            window
	hooks          []hook
	emulated, live uint64 // a bit for each word of a Physical's capabilities, and for the first of a Live one
	master         atomic.Bool
	msi            msi
	msix           msix
	intx           intx
}

// Capability is an entry of a function's capability list.
type Capability struct {
	ID uint8
	// At is its place in a Physical. Live leaves all but its ID and its next pointer to Physical.Config.
	At   int
	Live bool
	// Body is what follows the ID and the next pointer; Writable has a bit for
	// each bit of it that the guest may change, and may be shorter.
	Body     []byte
	Writable []byte
	// Handler, if set, serves the capability from its fifth byte on. Offsets
	// count from the capability's start.
	Handler Handler
}

// hook is where a capability's Handler answers.
type hook struct {
	start, from, end int
	h                Handler
}

// window is where a BAR is mapped; size 0 if it is not.
type window struct{ start, size uint64 }

// Master reports whether the guest lets the function use memory and send
// messages.
func (f *Function) Master() bool { return f.master.Load() }

func (f *Function) get16(reg int) uint16    { return binary.LittleEndian.Uint16(f.config[reg:]) }
func (f *Function) get32(reg int) uint32    { return binary.LittleEndian.Uint32(f.config[reg:]) }
func (f *Function) put16(reg int, v uint16) { binary.LittleEndian.PutUint16(f.config[reg:], v) }
func (f *Function) put32(reg int, v uint32) { binary.LittleEndian.PutUint32(f.config[reg:], v) }

// allow lets the guest write the bits of mask in the 32-bit register.
func (f *Function) allow(reg int, mask uint32) {
	binary.LittleEndian.PutUint32(f.writable[reg:], mask)
}

// build fills configuration space from the exported fields.
func (f *Function) build() error {
	f.put16(regVendorID, f.ID.Vendor)
	f.put16(regDeviceID, f.ID.Device)
	f.put16(regSubVendorID, f.ID.SubVendor)
	f.put16(regSubsystemID, f.ID.Subsystem)
	f.put32(regRevisionID, f.ID.Class<<8|uint32(f.ID.Revision))
	f.config[regInterruptPin] = uint8(f.Pin)
	f.allow(regCommand, commandMask)
	if f.LegacyIO || slices.ContainsFunc(f.BARs[:], func(b BAR) bool { return b.IO }) {
		f.allow(regCommand, commandMask|commandIO)
	}
	f.allow(regInterruptLine, 0xFF)
	f.buildROM()
	if f.isBridge {
		f.buildBridge()
	}
	if err := f.buildMSIX(); err != nil {
		return err
	}
	if err := f.buildBARs(); err != nil {
		return err
	}
	end, err := f.buildCapabilities()
	if err != nil {
		return err
	}
	for _, r := range f.Registers {
		if r.Offset < end || r.Offset+len(r.Value) > configSize || len(r.Writable) > len(r.Value) {
			return fmt.Errorf("%w: a register of %d bytes at %#x does not fit between %#x and the end", ErrFunction, len(r.Value), r.Offset, end)
		}
		copy(f.config[r.Offset:], r.Value)
		copy(f.writable[r.Offset:], r.Writable)
	}
	f.initial = f.config
	return nil
}

// readConfig gives what configuration space holds. Root.mu is held.
func (f *Function) readConfig(reg int, p []byte) {
	copy(p, f.config[reg:])
	if at := regStatus - reg; at >= 0 && at < len(p) && f.intx.raised() {
		p[at] |= statusInterrupt
	}
}

// writeConfig changes what the guest may write, and reports whether that was
// something. Root.mu is held.
func (f *Function) writeConfig(reg int, p []byte) (changed bool) {
	for i, v := range p {
		mask := f.writable[reg+i]
		next := f.config[reg+i]&^mask | v&mask
		changed = changed || next != f.config[reg+i]
		f.config[reg+i] = next
	}
	return changed
}

// hookAt is the Handler that serves the register, with its offset there.
func (f *Function) hookAt(reg int) (Handler, uint64) {
	if f.physicalAt(reg) {
		return f.Physical.Config, uint64(reg)
	}
	for _, k := range f.hooks {
		if reg >= k.from && reg < k.end {
			return k.h, uint64(reg - k.start)
		}
	}
	return nil, 0
}

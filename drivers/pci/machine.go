package pci

import (
	"fmt"
	"runtime"
	"time"

	"ringo/drivers/dma"
)

// Address is where a function is.
type Address struct {
	Segment               uint16
	Bus, Device, Function uint8
}

// String returns the address as Linux writes it, such as 0000:00:1f.2.
func (a Address) String() string {
	return fmt.Sprintf("%04x:%02x:%02x.%x", a.Segment, a.Bus, a.Device, a.Function)
}

// Registers gives access to a device's registers. Each call is one access of its width. An access out of range panics.
type Registers interface {
	Load8(off uint32) uint8
	Load16(off uint32) uint16
	Load32(off uint32) uint32
	Load64(off uint32) uint64
	Store8(off uint32, v uint8)
	Store16(off uint32, v uint16)
	Store32(off uint32, v uint32)
	Store64(off uint32, v uint64)
}

// Interrupt is one interrupt of a device. Wait returns after it has come at least
// once since the last Wait, or with an error after Close. Done follows when the
// device was served; a line that devices share comes again only then. Close needs
// a device that is quiet.
type Interrupt interface {
	Wait() error
	Done()
	Close() error
}

// Attend calls f after each interrupt until it is closed, and again while f says that
// there is more. The nucleus may do so on the thread of a guest, which f holds up: it
// must not wait for guests.
func Attend(i Interrupt, f func() (more bool)) {
	if own, ok := i.(interface{ Attend(f func() bool) bool }); ok && own.Attend(f) {
		return
	}
	for i.Wait() == nil {
		more := f()
		i.Done() // the device is quiet now, and others may share the line
		for more {
			runtime.Gosched()
			more = f()
		}
	}
}

// Message is an Interrupt that a device sends by writing data to an address.
type Message interface {
	Interrupt
	Message() (addr uint64, data uint32)
	// SetAssigned gives the interrupt the rate limit for a device that a VM controls.
	SetAssigned()
	// Limited returns how long the interrupt has been at its rate limit since the last call.
	Limited() time.Duration
}

// Remapper has one device send messages by an IOMMU, which knows whose they are.
type Remapper interface {
	// Remap gives what the device is to send for a message that a CPU takes.
	Remap(addr uint64, data uint32) (uint64, uint32, error)
	// Forget ends all that Remap has given.
	Forget()
}

// Segment is a range of buses.
type Segment struct {
	Number      uint16
	First, Last uint8
}

// Machine is what devices are attached to.
type Machine interface {
	Segments() []Segment
	// Config is the configuration space of a function; if there is none, all ones.
	Config(Address) Registers
	// Memory and Ports give access to a device's registers by their address.
	Memory(addr uint64, n uint32) (Registers, error)
	Ports(base uint16, n uint32) Registers
	// MSI gives a new message-signalled interrupt on some CPU.
	MSI() (Message, error)
	// Line gives the interrupt line that the firmware calls irq.
	Line(irq int) (Interrupt, error)
	DMA() dma.Memory
}

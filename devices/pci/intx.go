package pci

import (
	"sync"

	"ringo/devices"
)

// pins are the four interrupt lines that all functions share.
type pins struct {
	mu    sync.Mutex
	lines [4]devices.Output
	users [4]int // how many functions assert each line
}

// intx is one function's end of its line.
type intx struct {
	pins     *pins
	line     int  // of the four, after swizzling
	asserted bool // it is one of the line's users
	level    bool // what the device says
	disabled bool // by the command register, MSI or MSI-X
}

// Swizzle is which of the four lines a device's pin, 1 to 4, is wired to; an
// ACPI _PRT has to say the same.
func Swizzle(slot, pin int) int { return (slot + pin - 1) % 4 }

// raised returns what the status register shows: the device's wish, even while
// it is disabled.
func (x *intx) raised() bool {
	x.pins.mu.Lock()
	defer x.pins.mu.Unlock()
	return x.level
}

// SetINTx asserts or drops the function's interrupt pin. A function in no slot
// is wired to nothing.
func (f *Function) SetINTx(level bool) {
	x := &f.intx
	if f.Pin == 0 || x.pins == nil {
		return
	}
	x.pins.mu.Lock()
	defer x.pins.mu.Unlock()
	x.level = level
	x.drive()
}

// disable cuts the pin off, or connects it.
func (x *intx) disable(off bool) {
	x.pins.mu.Lock()
	defer x.pins.mu.Unlock()
	x.disabled = off
	x.drive()
}

// drive sets the line for all that share it. pins.mu is held.
func (x *intx) drive() {
	users := &x.pins.users[x.line]
	if x.asserted {
		*users--
	}
	if x.asserted = x.level && !x.disabled; x.asserted {
		*users++
	}
	x.pins.lines[x.line].Set(*users != 0)
}

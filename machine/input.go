package machine

import (
	"slices"
	"sync"

	"ringo/boot/layout"
	"ringo/devices/i8042"
	"ringo/devices/xhci"
)

// usbSlot is the PCI slot of the USB controller.
const usbSlot = 30

// Input is the keyboard and the pointer of a machine. It is safe for concurrent use at any time, and
// never blocks.
type Input struct {
	ps2 *i8042.Controller
	usb *xhci.Controller

	mu            sync.Mutex
	x, y          int  // the pointer's last position
	known         bool // there is one
	width, height int  // of the screen then
	buttons       uint8
	held          []uint16 // keys, in the order in which they were pressed
}

// addInput connects a PS/2 keyboard and mouse, and adds a USB tablet.
func (m *Machine) addInput() error {
	c := &m.cfg
	m.pc.i8042.Connect(c.Clock, m.isa(layout.KeyboardIRQ, layout.KeyboardIRQ), m.isa(layout.MouseIRQ, layout.MouseIRQ))
	m.input = &Input{ps2: m.pc.i8042, usb: xhci.New(c.Memory, c.Clock)}
	m.all = append(m.all, m.input.usb)
	return m.pci.Add(usbSlot, m.input.usb.Function())
}

// Input returns the input devices; nil for a machine version without a Q35.
func (m *Machine) Input() *Input { return m.input }

// Key presses or releases a key. code is a scan code of set 1, with 0xE000 added for an extended
// one; Pause is 0xE11D. Up to ps2.MaxKeys events wait until the guest reads them.
func (in *Input) Key(code uint16, down bool) {
	const maxHeld = 128
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.held = slices.DeleteFunc(in.held, func(c uint16) bool { return c == code }); down && len(in.held) < maxHeld {
		in.held = append(in.held, code)
	}
	in.ps2.Key(code, down)
}

// Release releases all keys and buttons before the state is saved, since no viewer would release
// them after a restore.
func (in *Input) Release() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, code := range slices.Backward(in.held) {
		in.ps2.Key(code, false)
	}
	in.held = nil
	if in.buttons != 0 {
		in.point(in.x, in.y, 0, 0)
	}
}

// Pointer moves the pointer to a position on a screen of the given size. In buttons, 1 is left, 2
// right and 4 middle; a positive wheel value scrolls up. A guest that does not read the tablet gets
// relative motion from its mouse, so its pointer may end up elsewhere.
func (in *Input) Pointer(x, y, width, height int, buttons uint8, wheel int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.known {
		in.x, in.y, in.known = x, y, true
	}
	in.width, in.height = width, height
	in.point(x, y, buttons, wheel)
}

func (in *Input) point(x, y int, buttons uint8, wheel int) {
	if !in.usb.Point(scale(x, in.width), scale(y, in.height), buttons, int8(max(min(wheel, 127), -127))) {
		in.ps2.Move(x-in.x, y-in.y, wheel, buttons)
	}
	in.x, in.y, in.buttons = x, y, buttons
}

// scale returns the tablet's coordinate of a pixel's centre.
func scale(at, size int) uint16 {
	size = max(size, 1)
	return uint16((2*max(min(at, size-1), 0) + 1) * (xhci.Extent + 1) / (2 * size))
}

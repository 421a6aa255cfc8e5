package machine

import (
	"sync"

	"ringo/boot/layout"
	"ringo/devices/i8042"
	"ringo/devices/xhci"
)

// usbSlot has the USB controller.
const usbSlot = 30

// Input is the keyboard and the pointer of a machine. Any goroutine may use it at any time, and
// none waits.
type Input struct {
	ps2 *i8042.Controller
	usb *xhci.Controller

	mu    sync.Mutex
	x, y  int  // the pointer's last position
	known bool // there is one
}

// addInput connects a PS/2 keyboard and mouse, and adds a USB tablet.
func (m *Machine) addInput() error {
	c := &m.cfg
	m.pc.i8042.Connect(c.Clock, m.isa(layout.KeyboardIRQ, layout.KeyboardIRQ), m.isa(layout.MouseIRQ, layout.MouseIRQ))
	m.input = &Input{ps2: m.pc.i8042, usb: xhci.New(c.Memory, c.Clock)}
	m.all = append(m.all, m.input.usb)
	return m.pci.Add(usbSlot, m.input.usb.Function())
}

// Input is nil for a machine version without a Q35.
func (m *Machine) Input() *Input { return m.input }

// Key presses or releases a key. code is a scan code of set 1, with 0xE000 added for an extended
// one; Pause is 0xE11D. Up to ps2.MaxKeys events wait until the guest reads them.
func (in *Input) Key(code uint16, down bool) { in.ps2.Key(code, down) }

// Pointer puts the pointer at a position on a screen of that size. buttons has 1 for the left one,
// 2 for the right and 4 for the middle; the wheel turns upwards. A guest that does not read the
// tablet gets the motion from its mouse, and its pointer may then be elsewhere.
func (in *Input) Pointer(x, y, width, height int, buttons uint8, wheel int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.known {
		in.x, in.y, in.known = x, y, true
	}
	if !in.usb.Point(scale(x, width), scale(y, height), buttons, int8(max(min(wheel, 127), -127))) {
		in.ps2.Move(x-in.x, y-in.y, wheel, buttons)
	}
	in.x, in.y = x, y
}

// scale gives the tablet's coordinate of a pixel's centre.
func scale(at, size int) uint16 {
	size = max(size, 1)
	return uint16((2*max(min(at, size-1), 0) + 1) * (xhci.Extent + 1) / (2 * size))
}

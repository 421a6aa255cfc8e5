package i8042

import (
	"time"

	"ringo/devices"
	"ringo/devices/ps2"
)

// Bits of the command byte, which is the first of the controller's RAM.
const (
	modeKeyboardIRQ = 1 << 0
	modeMouseIRQ    = 1 << 1
	modeSystem      = 1 << 2
	modeNoKeyboard  = 1 << 4
	modeNoMouse     = 1 << 5
	modeTranslate   = 1 << 6
)

// statusMouse says that the byte in port 60H is from the mouse.
const statusMouse = 1 << 5

// Commands for the ports.
const (
	cmdMouseOff     = 0xA7
	cmdMouseOn      = 0xA8
	cmdKeyboardOff  = 0xAD
	cmdKeyboardOn   = 0xAE
	cmdFakeKeyboard = 0xD2 // the next byte is answered as if the keyboard had sent it
	cmdFakeMouse    = 0xD3
	cmdToMouse      = 0xD4
)

// inputInterval is the time between two key events or packets, about as long as on a real cable. A paste that came
// faster would overrun the 15 keys that a BIOS buffers.
const inputInterval = 4 * time.Millisecond

// ports are the keyboard and the mouse of a controller, whose lock guards them.
type ports struct {
	clock                 devices.Clock
	timer                 devices.Timer
	keyboardIRQ, mouseIRQ devices.Output
	keyboard              ps2.Keyboard
	mouse                 ps2.Mouse
	reported              time.Duration // when the last input began
}

// Connect plugs in a keyboard and a mouse, before the controller is used.
func (c *Controller) Connect(clock devices.Clock, keyboard, mouse devices.Line) {
	c.ports = &ports{clock: clock, keyboardIRQ: devices.NewOutput(keyboard), mouseIRQ: devices.NewOutput(mouse)}
	c.ports.timer = clock.NewTimer(func() {
		c.with(func(s *state) bool {
			c.ports.report(s)
			return false
		})
	})
	c.Reset()
}

// Close stops the timer for good.
func (c *Controller) Close() error {
	if c.ports != nil {
		c.ports.timer.Stop()
	}
	return nil
}

// Key is ps2.Keyboard.Key for a connected controller. Any goroutine may call it at any time: input
// reaches the guest by a timer, and so not while it is paused.
func (c *Controller) Key(code uint16, down bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ports.keyboard.Key(code, down)
	c.ports.schedule(&c.state)
}

// Move is the same for ps2.Mouse.Move.
func (c *Controller) Move(dx, dy, wheel int, buttons uint8) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ports.mouse.Move(dx, dy, wheel, buttons)
	c.ports.schedule(&c.state)
}

func (p *ports) reset(s *state) {
	s.ram[0] = modeKeyboardIRQ | modeSystem | modeTranslate
	p.keyboard.Reset()
	p.mouse.Reset()
	p.update(s)
}

// command serves what a controller with devices does otherwise, and reports whether v was that.
func (p *ports) command(s *state, v uint8) bool {
	switch v {
	case cmdMouseOff:
		s.ram[0] |= modeNoMouse
	case cmdMouseOn:
		s.ram[0] &^= modeNoMouse
	case cmdKeyboardOff:
		s.ram[0] |= modeNoKeyboard
	case cmdKeyboardOn:
		s.ram[0] &^= modeNoKeyboard
	case cmdTestKeyboard, cmdTestMouse:
		s.answer(0)
	case cmdFakeKeyboard, cmdFakeMouse, cmdToMouse:
		s.pending = v
	default:
		return false
	}
	return true
}

// data takes the byte that follows a command, 0 for none. A byte for a device enables its port.
func (p *ports) data(s *state, command, v uint8) {
	switch command {
	case 0:
		s.ram[0] &^= modeNoKeyboard
		p.keyboard.Write(v, s.ram[0]&modeTranslate != 0)
	case cmdToMouse:
		s.ram[0] &^= modeNoMouse
		p.mouse.Write(v)
	case cmdFakeKeyboard:
		s.answer(v)
	case cmdFakeMouse:
		s.answer(v)
		s.status |= statusMouse
	}
}

// ready returns which devices have input that can begin now.
func (p *ports) ready(s *state) (keyboard, mouse bool) {
	if s.status&statusOutput != 0 || s.pending != 0 {
		return false, false
	}
	return p.keyboard.Waiting() && p.keyboard.Idle() && s.ram[0]&modeNoKeyboard == 0,
		p.mouse.Waiting() && p.mouse.Idle() && s.ram[0]&modeNoMouse == 0
}

func (p *ports) schedule(s *state) {
	if keyboard, mouse := p.ready(s); keyboard || mouse {
		p.timer.Reset(p.reported + inputInterval - p.clock.Now())
	}
}

func (p *ports) report(s *state) {
	keyboard, mouse := p.ready(s)
	if keyboard {
		p.keyboard.Report(s.ram[0]&modeTranslate != 0)
	}
	if mouse {
		p.mouse.Report()
	}
	p.reported = p.clock.Now()
}

// update moves the devices' next byte to port 60H. The interrupts fall in between, since they
// are edge-triggered.
func (p *ports) update(s *state) {
	p.interrupt(s)
	if s.status&statusOutput == 0 && s.ram[0]&modeNoKeyboard == 0 {
		if v, ok := p.keyboard.Next(); ok {
			s.answer(v)
		}
	}
	if s.status&statusOutput == 0 && s.ram[0]&modeNoMouse == 0 {
		if v, ok := p.mouse.Next(); ok {
			s.answer(v)
			s.status |= statusMouse
		}
	}
	p.interrupt(s)
	p.schedule(s)
}

func (p *ports) interrupt(s *state) {
	from := s.status & (statusOutput | statusMouse)
	p.keyboardIRQ.Set(from == statusOutput && s.ram[0]&modeKeyboardIRQ != 0)
	p.mouseIRQ.Set(from == statusOutput|statusMouse && s.ram[0]&modeMouseIRQ != 0)
}

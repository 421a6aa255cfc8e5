package hpet

import (
	"sync"
	"time"

	"ringo/devices"
)

// Size is the length of the register window in bytes.
const Size = 0x400

const (
	timers = 3
	tick   = 10 * time.Nanosecond
	// minInterval bounds how often the device wakes a host CPU. Matches in between make one
	// interrupt, as they do on a PC that does not take them in time.
	minInterval = 100 * time.Microsecond
)

// ID is the low half of the capabilities register, which the ACPI table repeats: Intel,
// legacy replacement, a counter of 64 bits, the last timer's number, revision 1.
const ID = 0x8086<<16 | 1<<15 | 1<<13 | (timers-1)<<8 | 1

// General configuration register.
const (
	configEnable = 1 << 0
	configLegacy = 1 << 1
)

// Config says what the device is wired to.
type Config struct {
	Clock devices.Clock
	// IRQ0 and IRQ8 are the lines of the PIT and the RTC, which reach them through the HPET.
	IRQ0, IRQ8 devices.Line
	// Routes are the inputs of the I/O APIC from FirstRoute on that a timer may choose.
	Routes     []devices.Line
	FirstRoute int
}

// HPET is the device.
type HPET struct {
	devices.Passive
	cfg  Config
	wake devices.Timer

	mu sync.Mutex
	// outputs are IRQ0, IRQ8 and the routes.
	outputs []devices.Output
	seen    uint64        // the counter's value up to which matches are noted
	woken   time.Duration // when the device last woke by itself
	state
}

type state struct {
	config uint8
	status uint8   // timers with a level-triggered interrupt pending
	legacy [2]bool // the outputs of the PIT and the RTC
	// base is the counter while it is halted, and else its distance from the clock.
	base   uint64
	timers [timers]timer
}

// New makes a halted HPET.
func New(c Config) *HPET {
	h := &HPET{cfg: c}
	for _, l := range append([]devices.Line{c.IRQ0, c.IRQ8}, c.Routes...) {
		h.outputs = append(h.outputs, devices.NewOutput(l))
	}
	h.wake = c.Clock.NewTimer(h.due)
	h.Reset()
	return h
}

// Name is "hpet".
func (h *HPET) Name() string { return "hpet" }

// Reset halts and clears the counter and disables all timers.
func (h *HPET) Reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state, h.seen = state{legacy: h.legacy}, 0
	for i := range h.timers {
		h.timers[i].comparator = ^uint64(0)
	}
	h.update()
}

// Close stops the timer for good.
func (h *HPET) Close() error {
	h.wake.Stop()
	return nil
}

// PIT is the input for the PIT's interrupt, which legacy replacement cuts off.
func (h *HPET) PIT() devices.Line { return h.input(0) }

// RTC is the same for the RTC's.
func (h *HPET) RTC() devices.Line { return h.input(1) }

func (h *HPET) input(i int) devices.Line {
	return devices.LineFunc(func(level bool) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.legacy[i] = level
		if !h.replacesLegacy() {
			h.outputs[i].Set(level)
		}
	})
}

func (h *HPET) running() bool { return h.config&configEnable != 0 }

func (h *HPET) replacesLegacy() bool { return h.running() && h.config&configLegacy != 0 }

// ticks is the clock in the counter's unit.
func (h *HPET) ticks() uint64 { return uint64(h.cfg.Clock.Now() / tick) }

func (h *HPET) counter() uint64 {
	if h.running() {
		return h.base + h.ticks()
	}
	return h.base
}

// output is the index of the line that timer i interrupts on; false if it has none.
func (h *HPET) output(i int) (int, bool) {
	t := &h.timers[i]
	if !h.running() || t.config&timerEnable == 0 {
		return 0, false
	}
	if h.replacesLegacy() && i < len(h.legacy) {
		return i, true
	}
	route := t.route() - h.cfg.FirstRoute
	return len(h.legacy) + route, route >= 0 && route < len(h.cfg.Routes)
}

// advance notes the matches up to now, and sends the edge-triggered interrupts.
func (h *HPET) advance() {
	now := h.counter()
	for i := range h.timers {
		t := &h.timers[i]
		if !t.advance(h.seen, now) {
			continue
		}
		if t.config&timerLevel != 0 {
			h.status |= 1 << i
		} else if line, ok := h.output(i); ok {
			h.outputs[line].Set(true)
			h.outputs[line].Set(false)
		}
	}
	h.seen = now
}

// update drives the levels, and sets the timer for the next match that interrupts.
func (h *HPET) update() {
	var levels uint64
	for i, level := range h.legacy {
		if level && !h.replacesLegacy() {
			levels |= 1 << i
		}
	}
	const never = uint64(time.Hour / tick) // or so far off that it is looked at again
	next, armed := never, false
	for i := range h.timers {
		line, ok := h.output(i)
		switch {
		case !ok:
		case h.status&(1<<i) != 0:
			levels |= 1 << line
		default:
			next, armed = min(next, h.timers[i].ahead(h.seen)), true
		}
	}
	for i := range h.outputs {
		h.outputs[i].Set(levels&(1<<i) != 0)
	}
	if !armed {
		h.wake.Stop()
		return
	}
	h.wake.Reset(max(time.Duration(next)*tick, h.woken+minInterval-h.cfg.Clock.Now()))
}

func (h *HPET) due() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.woken = h.cfg.Clock.Now()
	h.advance()
	h.update()
}

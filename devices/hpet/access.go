package hpet

import "ringo/devices"

// Registers, each of 8 bytes.
const (
	regCapabilities = 0x000
	regConfig       = 0x010
	regStatus       = 0x020
	regCounter      = 0x0F0
	regTimers       = 0x100
	timerStride     = 0x20
	regTimerConfig  = 0x00 // from a timer's start
	regComparator   = 0x08
)

const femtosecondsPerTick = uint64(tick) * 1_000_000

// timerAt is the timer that has the register, and the register's offset in it; nil if none.
func (h *HPET) timerAt(reg uint64) (*timer, uint64) {
	if i := (reg - regTimers) / timerStride; i < timers {
		return &h.timers[i], reg % timerStride
	}
	return nil, 0
}

// Read serves a load. Reserved registers read as zeros.
func (h *HPET) Read(off uint64, p []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	reg := off &^ 7
	if reg != regCounter {
		h.advance()
		h.update()
	}
	devices.PutValue(p, h.load(reg)>>(8*(off&7)))
}

func (h *HPET) load(reg uint64) uint64 {
	switch t, at := h.timerAt(reg); {
	case reg == regCapabilities:
		return femtosecondsPerTick<<32 | ID
	case reg == regConfig:
		return uint64(h.config)
	case reg == regStatus:
		return uint64(h.status)
	case reg == regCounter:
		return h.counter()
	case t != nil && at == regTimerConfig:
		routes := (uint64(1)<<len(h.cfg.Routes) - 1) << h.cfg.FirstRoute
		return routes<<32 | uint64(t.config) | timerCanPeriodic | timerIsWide
	case t != nil && at == regComparator:
		return t.comparator
	}
	return 0
}

// Write serves a store to all or a part of one register.
func (h *HPET) Write(off uint64, p []byte) {
	shift := 8 * (off & 7)
	v, lanes := devices.Value(p)<<shift, (^uint64(0)>>(64-8*len(p)))<<shift
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance()
	h.store(off&^7, v, lanes)
	h.update()
}

func (h *HPET) store(reg, v, lanes uint64) {
	switch t, at := h.timerAt(reg); {
	case reg == regConfig:
		ran := h.running()
		h.config = uint8(merge(uint64(h.config), v, lanes)) & (configEnable | configLegacy)
		if h.running() != ran {
			h.setCounter(h.seen) // only then: setting a running counter would lose the time since it was read
		}
	case reg == regStatus:
		h.status &^= uint8(v)
	case reg == regCounter:
		h.setCounter(merge(h.seen, v, lanes))
	case t != nil && at == regTimerConfig:
		t.config = uint16(merge(uint64(t.config), v, lanes)) & timerWritable
		t.comparator, t.period = t.comparator&t.mask(), t.period&t.mask()
		if t.config&timerLevel == 0 {
			h.status &^= 1 << ((reg - regTimers) / timerStride)
		}
	case t != nil && at == regComparator:
		t.setComparator(v, lanes)
	}
}

// setCounter makes v the counter's value now.
func (h *HPET) setCounter(v uint64) {
	h.base, h.seen = v, v
	if h.running() {
		h.base -= h.ticks()
	}
}

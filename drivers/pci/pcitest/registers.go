package pcitest

import (
	"fmt"
	"math/bits"
	"time"

	"ringo/drivers/pci"
)

// Model is what the registers of a fake device do. Width is in bytes, and v has
// no bits beyond it. Calls come from several goroutines.
type Model interface {
	Load(off uint32, width int) uint64
	Store(off uint32, width int, v uint64)
}

// registers makes pci.Registers of a Model, all ones while nobody answers.
type registers struct {
	Model
	n uint32
}

var _ pci.Registers = registers{}

func (r registers) load(off uint32, width int) uint64 {
	r.check(off, width)
	return r.Load(off, width) & (1<<(8*width) - 1)
}

func (r registers) check(off uint32, width int) {
	if uint64(off)+uint64(width) > uint64(r.n) || bits.TrailingZeros32(off) < bits.TrailingZeros(uint(width)) {
		panic(fmt.Sprintf("access of %d bytes to register %#x of %#x", width, off, r.n))
	}
}

func (r registers) store(off uint32, width int, v uint64) {
	r.check(off, width)
	r.Store(off, width, v)
}

func (r registers) Load8(off uint32) uint8       { return uint8(r.load(off, 1)) }
func (r registers) Load16(off uint32) uint16     { return uint16(r.load(off, 2)) }
func (r registers) Load32(off uint32) uint32     { return uint32(r.load(off, 4)) }
func (r registers) Load64(off uint32) uint64     { return r.load(off, 8) }
func (r registers) Store8(off uint32, v uint8)   { r.store(off, 1, uint64(v)) }
func (r registers) Store16(off uint32, v uint16) { r.store(off, 2, uint64(v)) }
func (r registers) Store32(off uint32, v uint32) { r.store(off, 4, uint64(v)) }
func (r registers) Store64(off uint32, v uint64) { r.store(off, 8, v) }

// window is what a base address register points to.
type window struct {
	f *Function
	Model
}

func (w *window) Load(off uint32, width int) uint64 {
	if w.f.gone.Load() {
		return ^uint64(0)
	}
	return w.Model.Load(off, width)
}

func (w *window) Store(off uint32, width int, v uint64) {
	if !w.f.gone.Load() {
		w.Model.Store(off, width, v)
	}
}

// config is the configuration space at an address.
type config struct {
	m *Machine
	a pci.Address
}

func (c config) Load(off uint32, width int) (v uint64) {
	f := c.function()
	if f == nil {
		return ^uint64(0)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.ready) {
		panic("a function is accessed within 100 ms of VF Enable, or of its link coming up")
	}
	if time.Now().Before(f.retryUntil) {
		if off == 0 {
			return 0xffff0001
		}
		return ^uint64(0)
	}
	for i := range width {
		v |= uint64(f.Config[off+uint32(i)]) << (8 * i)
	}
	return v
}

func (c config) Store(off uint32, width int, v uint64) {
	if f := c.function(); f != nil {
		for i := range width {
			f.write(off+uint32(i), byte(v>>(8*i)))
		}
		if f.written != nil {
			f.written(off, v)
		}
		if f.sriov != nil {
			f.sriov.written(c.m, c.a, off)
		}
		if off == 0x3e && v&0x40 != 0 && c.Load(0x0e, 1)&0x7f == 1 {
			c.m.resetBus(uint8(c.Load(0x19, 1)))
		}
	}
}

func (m *Machine) resetBus(bus uint8) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for a, f := range m.functions {
		if a.Bus == bus {
			f.mu.Lock()
			f.forget()
			f.mu.Unlock()
		}
	}
}

func (c config) function() *Function {
	c.m.mu.Lock()
	defer c.m.mu.Unlock()
	return c.m.functions[c.a]
}

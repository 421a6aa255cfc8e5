package devtest_test

import (
	"time"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/hpet"
	"ringo/devices/hyperv"
	"ringo/vcpu/apic"
	"ringo/vcpu/apic/apictest"
)

func init() { subjects["hpet"], subjects["hyperv"] = newHPET, newHyperV }

// unpaced is the clock of a device that keeps a least interval between its timer's runs, which
// begins anew after a restore. A timer that is due within it fires as soon as time passes.
type unpaced struct {
	devices.Clock
	interval time.Duration
}

func (c unpaced) NewTimer(f func()) devices.Timer {
	return unpacedTimer{c.Clock.NewTimer(f), c.interval}
}

type unpacedTimer struct {
	devices.Timer
	interval time.Duration
}

func (t unpacedTimer) Reset(d time.Duration) {
	if d <= t.interval {
		d = 1
	}
	t.Timer.Reset(d)
}

func newHPET() *subject {
	const config, counter, timers, firstRoute = 0x10, 0xF0, 0x100, 20
	s := newSubject()
	d := hpet.New(hpet.Config{
		Clock: unpaced{s.clock, 100 * time.Microsecond}, IRQ0: s.line(), IRQ8: s.line(),
		Routes: []devices.Line{s.line(), s.line()}, FirstRoute: firstRoute,
	})
	s.device, s.burst = d, 100
	s.refresh = func() { d.Read(config, make([]byte, 8)) }
	store := func(reg, v uint64) {
		var p [8]byte
		devices.PutValue(p[:], v)
		d.Write(reg, p[:])
	}
	s.region(d, timers+3*0x20)
	s.do(func(v uint64) { store(config, field[uint64](v, 0, 1, 3, 1, 3, 0)) })
	s.do(func(v uint64) { store(0x20, v) })
	s.do(func(v uint64) { field(v, 1, d.PIT(), d.RTC()).Set(v&1 != 0) })
	s.do(func(v uint64) { // start a timer: edge or level, once or periodic, 32 or 64 bits
		const enable, setValue, modes = 1 << 2, 1 << 6, 1<<1 | 1<<3 | 1<<8
		var now [8]byte
		d.Read(counter, now[:])
		timer, ticks := timers+v>>16%3*0x20, field[uint64](v, 3, 1, 50, 100_000, 100_000_000, 1<<32-1)
		store(timer, enable|setValue|v&modes|(firstRoute+v>>32&1)<<9)
		store(timer+8, devices.Value(now[:])+ticks)
		if v&(1<<3) != 0 {
			store(timer+8, ticks)
		}
	})
	return s
}

// newHyperV has two vCPUs. The memory is a page of messages and one for any other use.
func newHyperV() *subject {
	const msrs, ram, source = 0x4000_0000, 2 << 12, 2
	s := newSubject()
	s.ram, s.areas, s.burst = devtest.NewMemory(ram), apictest.New(2, tscHz).CPU, 10
	d := hyperv.New(hyperv.Config{
		Clock: s.clock, Memory: s.ram, Areas: s.areas, TSC: func() uint64 { return uint64(s.clock.now) }, TSCHz: tscHz,
		Uptime: func() int64 { return int64(s.clock.now) }, Log: func(string, ...any) {},
		Deliver: func(m apic.Message) bool {
			s.tell(uint64(m.Dest), uint64(m.Vector))
			return true
		},
	})
	s.device = d
	s.act(func(v uint64) uint64 { // any MSR, often with a page of RAM
		cpu := uint32(v >> 63)
		msr := msrs + field[uint32](v, 2, 0, 1, 0x20, 0x21, 0x73, 0x80, 0x82, 0x83, 0x92, 0xB0, 0xB1, 0xB6, 0xB7, 0x100, 0x105)
		before, _ := d.ReadMSR(cpu, msr)
		d.WriteMSR(cpu, msr, field(v, 3, v, 1<<12|v&1))
		return before
	})
	s.do(func(v uint64) { d.WriteMSR(0, msrs+0x21, 1<<12|1) })
	s.do(func(v uint64) { // start a timer: once or periodic, with a message or direct
		const enable, periodic, direct = 1 << 0, 1 << 1, 1 << 12
		cpu, timer := uint32(v&1), msrs+0xB0+uint32(v>>2&3)*2
		d.WriteMSR(cpu, msrs+0x80, 1)
		d.WriteMSR(cpu, msrs+0x83, 1)
		d.WriteMSR(cpu, msrs+0x90+source, 0x40)
		count := field[uint64](v, 2, 10_000, 1, 10_000_000, 1<<40)
		now, _ := d.ReadMSR(cpu, msrs+0x20)
		if v&periodic == 0 {
			count += now
		}
		d.WriteMSR(cpu, timer+1, count)
		d.WriteMSR(cpu, timer, source<<16|0x50<<4|v&(periodic|direct)|enable)
	})
	s.act(func(v uint64) uint64 { // take the message
		sum := checksum(s.ram, 0, ram)
		check(s.ram.WriteAt(make([]byte, 4), source*256))
		d.WriteMSR(uint32(v&1), msrs+0x84, 0)
		return sum
	})
	s.do(func(v uint64) {
		s.areas[v&1].TSCOffset = v >> 1 & 1 << 40
		d.TSCMoved(uint32(v & 1))
	})
	return s
}

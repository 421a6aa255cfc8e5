package devtest_test

import (
	"errors"

	"ringo/devices"
	"ringo/devices/acpipm"
	"ringo/devices/debugcon"
	"ringo/devices/debugexit"
	"ringo/devices/devtest"
	"ringo/devices/i8042"
	"ringo/devices/ioapic"
	"ringo/devices/kvmclock"
	"ringo/devices/lapic"
	"ringo/devices/pci"
	"ringo/devices/pic"
	"ringo/devices/pit"
	"ringo/devices/rtc"
	"ringo/devices/uart"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/apic/apictest"
	"ringo/x86"
)

// subject is a device with all that a guest and the host can do to it, and with
// what it does to them.
type subject struct {
	device  devices.Device
	regions []devtest.Region
	acts    []func(v uint64) uint64 // other accesses, input lines, calls of the host
	signals []*signal
	log     []uint64 // what it gave to the outside
	tells   bool     // it tells its driver that it was restored
	burst   int      // how often a guest does the same that tries to wear it out
	refresh func()   // updates what it computes only when asked, or nil

	// What is in other parts of a snapshot.
	clock *leapClock
	areas []*vcpu.Area // their TSCs
	ram   *devtest.Memory
	card  *card
}

// follow takes from another subject what is in other parts of a snapshot.
func (s *subject) follow(from *subject) error {
	s.clock.now, s.clock.wall = from.clock.now, from.clock.wall
	for i, x := range from.signals {
		*s.signals[i] = *x
	}
	for i, a := range from.areas {
		s.areas[i].TSCOffset = a.TSCOffset
	}
	if s.card != nil {
		return s.card.take(from.card)
	}
	if s.ram == nil {
		return nil
	}
	p := make([]byte, s.ram.Size())
	return errors.Join(from.ram.ReadAt(p, 0), s.ram.WriteAt(p, 0))
}

// signal is an output line. Its level is in the state of what it is wired to.
type signal struct {
	level bool
	rises int
}

func (s *signal) Set(level bool) {
	if level && !s.level {
		s.rises++
	}
	s.level = level
}

func newSubject() *subject {
	return &subject{clock: &leapClock{wall: epoch}, burst: 4000}
}

func (s *subject) line() devices.Line {
	x := new(signal)
	s.signals = append(s.signals, x)
	return x
}

func (s *subject) tell(v ...uint64) { s.log = append(s.log, v...) }

// told is a callback without an argument that is noted as n.
func (s *subject) told(n uint64) func() { return func() { s.tell(n) } }

func (s *subject) region(h devices.Handler, size uint64) {
	s.regions = append(s.regions, devtest.Region{Handler: h, Size: size})
}

func (s *subject) act(f func(v uint64) uint64) { s.acts = append(s.acts, f) }

// do is an act that gives nothing.
func (s *subject) do(f func(v uint64)) {
	s.act(func(v uint64) uint64 {
		f(v)
		return 0
	})
}

// indexed is a write and a read through an index and a data register: bits 15:8
// of v are the index.
func (s *subject) indexed(h devices.Handler, index, data uint64, size int) {
	s.act(func(v uint64) uint64 {
		h.Write(index, []byte{uint8(v >> 8)})
		var p [8]byte
		devices.PutValue(p[:], v&0xFF|v>>16<<8)
		h.Write(data, p[:size])
		h.Read(data, p[:size])
		return devices.Value(p[:size])
	})
}

// subjects has every device model by the name of its package; TestEveryDevice sees to
// that.
var subjects = map[string]func() *subject{
	"acpipm": func() *subject {
		s := newSubject()
		d := acpipm.New(acpipm.Config{Clock: s.clock, SCI: s.line(), S5: 5, OnPowerOff: s.told(1), OnReset: s.told(2)})
		s.device = d
		s.region(d, acpipm.Size)
		s.region(d.ResetPort(), 1)
		s.do(func(uint64) { d.PressPowerButton() })
		return s
	},
	"debugcon": func() *subject {
		s := newSubject()
		d := debugcon.New()
		s.device = d
		d.SetOutput(func(p []byte) { s.tell(devices.Value(p)) })
		s.region(d, 1)
		return s
	},
	"debugexit": func() *subject {
		s := newSubject()
		d := debugexit.New(func(code uint32) { s.tell(uint64(code)) })
		s.device = d
		s.region(d.Port(), debugexit.Ports)
		s.region(d.Window(), debugexit.WindowSize)
		return s
	},
	"i8042": func() *subject {
		s := newSubject()
		d := i8042.New(s.told(1))
		s.device = d
		s.region(d.Data(), 1)
		s.region(d.Command(), 1)
		s.region(d.Port92(), 1)
		return s
	},
	"ioapic":   newIOAPIC,
	"kvmclock": newClock,
	"lapic":    newLAPIC,
	"pci":      newPCI,
	"pic": func() *subject {
		s := newSubject()
		d := pic.New(s.line())
		s.device = d
		s.region(d.Master(), 2)
		s.region(d.Slave(), 2)
		s.region(d.ELCR(), 2)
		s.do(func(v uint64) { d.Pin(int(v >> 1 & 15)).Set(v&1 != 0) })
		s.act(func(uint64) uint64 { return uint64(d.Ack()) })
		return s
	},
	"pit": func() *subject {
		s := newSubject()
		d := pit.New(s.clock, s.line())
		s.device = d
		s.region(d.Handler(), 4)
		s.region(d.Port61(), 1)
		return s
	},
	"rtc": func() *subject {
		s := newSubject()
		d := rtc.New(s.clock, s.line(), rtc.Memory{Low: 1 << 30})
		s.device = d
		s.region(d.Handler(), 2)
		s.indexed(d.Handler(), 0, 1, 1)
		s.do(func(v uint64) { // any register of the clock
			d.WriteReg(0, [...]uint8{0, 2, 4, 7, 8, 9, 0x32, 0xB}[v&7])
			d.WriteReg(1, uint8(v>>3))
		})
		return s
	},
	"uart": func() *subject {
		s := newSubject()
		d := uart.New("com1", s.line())
		s.device = d
		d.SetOutput(func(p []byte) { s.tell(devices.Value(p)) })
		s.region(d.Handler(), 8)
		s.act(func(v uint64) uint64 { return uint64(d.Input(make([]byte, v%(2*uart.QueueSize)))) })
		s.act(func(v uint64) uint64 { return uint64(d.Input([]byte{uint8(v)})) })
		s.do(func(uint64) { d.Break() })
		s.do(func(v uint64) { d.SetCarrier(v&1 != 0) })
		return s
	},
}

func newIOAPIC() *subject {
	s := newSubject()
	d := ioapic.New(0, s.clock, func(m apic.Message) bool {
		s.tell(uint64(m.Dest), uint64(m.Vector), uint64(m.Mode))
		return true
	})
	s.device = d
	s.region(d, 4096)
	s.indexed(d, 0, 0x10, 4)
	s.do(func(v uint64) { d.Pin(int(v>>1) % ioapic.Pins).Set(v&1 != 0) })
	s.do(func(v uint64) { d.EOI(uint8(v)) })
	return s
}

// newPCI has a card with a BAR of its own and one for MSI-X.
func newPCI() *subject {
	const low, slot1 = 0xC000_0000, 1 << 15
	s := newSubject()
	bus, port := devices.NewMMIOBus(), debugcon.New() // which stands for any register
	c := pci.Config{
		MMIO: bus, MSI: func(a uint64, d uint32) { s.tell(a, uint64(d)) },
		Low: pci.Window{Start: low, Size: 1 << 29}, High: pci.Window{Start: 1 << 36, Size: 1 << 36},
	}
	for i := range c.INTx {
		c.INTx[i] = s.line()
	}
	d := pci.New(c)
	card := &pci.Function{
		Name: "card", ID: pci.ID{Vendor: 0x1AF4, Device: 0x1042, Class: 0x018000},
		Pin: 1, Vectors: 3, VectorBAR: 4, OnReset: s.told(1),
	}
	card.BARs[0] = pci.BAR{Size: 4096, Handler: port}
	if err := d.Add(1, card); err != nil {
		panic(err)
	}
	s.device = d
	s.region(d.ECAM(), slot1+4096)
	s.region(d.Ports(port), 8)
	s.region(card.BARs[4].Handler, card.BARs[4].Size)
	s.act(func(v uint64) uint64 { // any register of the card's header and capabilities
		var p [4]byte
		devices.PutValue(p[:], v)
		d.ECAM().Write(slot1+v>>32&0xFC, p[:])
		d.ECAM().Read(slot1+v>>32&0xFC, p[:])
		return devices.Value(p[:])
	})
	s.do(func(v uint64) { card.Signal(int(v % 3)) })
	s.do(func(v uint64) { card.SetINTx(v&1 != 0) })
	s.act(func(v uint64) uint64 { // where the card's BARs are
		for _, r := range bus.Regions() {
			v = v*31 + r.Start
		}
		return v
	})
	return s
}

// tscHz is the host's and the guest's.
const tscHz = 1_000_000_000

// newLAPIC has the second of two vCPUs; the first one's APIC is there to be sent
// to.
func newLAPIC() *subject {
	s := newSubject()
	vm := apictest.New(2, tscHz)
	a := vm.CPU[1]
	tsc := func() uint64 { return uint64(s.clock.now) }
	d := lapic.New(vm.Shared, a, lapic.Host{
		TSC: tsc, Wake: func(a *vcpu.Area) { s.tell(uint64(a.ID)) }, EOI: func(v uint8) { s.tell(uint64(v)) },
	})
	s.device = d
	s.region(d, 4096)
	s.act(func(v uint64) uint64 { // registers by MMIO and by MSR
		d.Store(v>>32&0x3F<<4, 4, v)
		return d.Load(v >> 32 & 0x3F << 4)
	})
	for _, n := range []uint32{x86.MSRAPICBase, x86.MSRTSCDeadline} {
		s.do(func(v uint64) { d.WriteMSR(n, v) })
	}
	s.act(func(v uint64) uint64 { // changes of the mode
		d.WriteMSR(x86.MSRAPICBase, x86.APICBaseDefault|v&3<<10)
		base, _ := d.ReadMSR(x86.MSRAPICBase)
		return base
	})
	s.act(func(v uint64) uint64 {
		n := x86.MSRx2APICBase + uint32(v>>32&0x3F)
		d.WriteMSR(n, v&0xFFFF_FFFF)
		got, _ := d.ReadMSR(n)
		return got
	})
	s.do(func(v uint64) { d.LINT(uint32(v >> 1 & 1)).Set(v&1 != 0) })
	s.do(func(v uint64) { apic.SetIRR(a, uint8(v)|0x10, v&0x100 != 0) })
	s.act(func(uint64) uint64 { // what the vCPU does before it enters the guest
		apic.TimerDue(a, tsc())
		v, ok := apic.Pending(a)
		if ok {
			apic.Accept(a, v)
		}
		return uint64(v)
	})
	return s
}

// newClock has two vCPUs with TSCs of their own, which are in their own states,
// as the guest's memory is.
func newClock() *subject {
	const ram = 1 << 13
	s := newSubject()
	vm := apictest.New(2, tscHz)
	mem := devtest.NewMemory(ram)
	d := kvmclock.New(kvmclock.Config{
		Clock: s.clock, Memory: mem, TSC: func() uint64 { return uint64(s.clock.now) }, Hz: tscHz, Areas: vm.CPU,
	})
	s.device = d
	s.act(func(v uint64) uint64 {
		n := []uint32{x86.MSRKVMWallClock, x86.MSRKVMSystemTime, x86.MSRKVMWallClockNew, x86.MSRKVMSystemTimeNew}[v>>60&3]
		d.WriteMSR(uint32(v>>62&1), n, v&(1<<60-1))
		got, _ := d.ReadMSR(uint32(v>>62&1), n)
		return got
	})
	s.do(func(v uint64) { d.WriteMSR(uint32(v>>1&1), x86.MSRKVMSystemTimeNew, v&(ram-1)) })
	s.do(func(v uint64) {
		vm.CPU[v&1].TSCOffset += v
		_ = d.Update(uint32(v & 1)) // the address was RAM when it was set
	})
	s.act(func(v uint64) uint64 {
		var p [8]byte
		_ = mem.ReadAt(p[:], memory.GPA(v%(ram-8))) // it is RAM
		return devices.Value(p[:])
	})
	s.areas, s.ram = vm.CPU, mem
	return s
}

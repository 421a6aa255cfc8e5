package machine

import (
	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/acpipm"
	"ringo/devices/debugcon"
	"ringo/devices/debugexit"
	"ringo/devices/i8042"
	"ringo/devices/ioapic"
	"ringo/devices/kvmclock"
	"ringo/devices/pic"
	"ringo/devices/pit"
	"ringo/devices/rtc"
	"ringo/devices/uart"
)

// pc are the devices that every machine version has, besides the local APICs.
type pc struct {
	ioapic *ioapic.IOAPIC
	pic    *pic.PIC
	pit    *pit.PIT
	rtc    *rtc.RTC
	com1   *uart.UART
	com2   *uart.UART // nil unless the definition asks for it
	pm     *acpipm.PM
	i8042  *i8042.Controller
	clock  *kvmclock.Clock
	exit   *debugexit.Device // the same
	con    *debugcon.Console // the same
}

// Legacy PC ports that no ACPI table describes.
const (
	systemControlBPort = 0x61 // the PIT's gate and the speaker
	systemControlAPort = 0x92
)

// addPC makes the devices of a PC and puts them on the buses.
func (m *Machine) addPC() error {
	p, c := &m.pc, &m.cfg
	p.ioapic = ioapic.New(layout.IOAPICID, c.Clock, c.Deliver)
	p.pic = pic.New(c.LINT0)
	m.all = append(m.all, p.ioapic, p.pic)
	lines := legacyLines{m.isa(layout.PITIRQ, layout.PITGSI), m.isa(layout.RTCIRQ, layout.RTCIRQ), m.isa(layout.SCIIRQ, layout.SCIIRQ)}
	if c.Version.Has(Q35) {
		lines = m.addTimersAndEvents(lines)
	}
	p.pit = pit.New(c.Clock, lines.pit)
	p.rtc = rtc.New(c.Clock, lines.rtc, m.cmos())
	p.com1 = uart.New("com1", m.isa(layout.COM1IRQ, layout.COM1IRQ))
	p.com1.SetOutput(c.Print)
	m.serial = p.com1
	p.pm = acpipm.New(acpipm.Config{
		Clock: c.Clock, SCI: lines.sci, S5: layout.S5SleepType,
		OnPowerOff: c.PowerOff, OnReset: c.Reset,
	})
	p.i8042 = i8042.New(c.Reset)
	p.clock = kvmclock.New(kvmclock.Config{
		Clock: c.Clock, Memory: c.Memory, TSC: c.TSC, Hz: c.TSCHz, Areas: c.Areas,
	})
	m.all = append(m.all, p.pit, p.rtc, p.com1, p.pm, p.i8042, p.clock)
	if c.COM2 {
		p.com2 = uart.New("com2", m.isa(layout.COM2IRQ, layout.COM2IRQ))
		p.com2.SetOutput(c.PrintCOM2)
		m.all = append(m.all, p.com2)
	}
	if c.DebugExit {
		p.exit = debugexit.New(c.Exit)
		p.con = debugcon.New()
		p.con.SetOutput(c.Print)
		m.all = append(m.all, p.exit, p.con)
	}
	return m.mapPC()
}

// isa returns the line of an ISA interrupt, which is wired to the PIC and to the I/O APIC.
func (m *Machine) isa(irq, gsi int) devices.Line {
	return devices.Lines{m.pc.pic.Pin(irq), m.pc.ioapic.Pin(gsi)}
}

// cmos returns the memory sizes for the RTC's CMOS RAM.
func (m *Machine) cmos() rtc.Memory {
	ram := m.cfg.Layout.RAM
	size := rtc.Memory{Low: ram[0].Size}
	for _, r := range ram[1:] {
		size.High += r.Size
	}
	return size
}

// place is the address range of a handler on a bus.
type place struct {
	bus         *devices.Bus
	name        string
	start, size uint64
	h           devices.Handler
}

// mapPC puts the devices at the addresses of boot/layout.
func (m *Machine) mapPC() error {
	p, pio, mmio := &m.pc, m.cfg.PIO, m.cfg.MMIO
	places := []place{
		{pio, "pic-master", layout.PIC1Port, 2, p.pic.Master()},
		{pio, "pit", layout.PITPort, 4, p.pit.Handler()},
		{pio, "i8042-data", layout.KeyboardDataPort, 1, p.i8042.Data()},
		{pio, "pit-gate", systemControlBPort, 1, p.pit.Port61()},
		{pio, "i8042-command", layout.KeyboardCommandPort, 1, p.i8042.Command()},
		{pio, "rtc", layout.RTCPort, 2, p.rtc.Handler()},
		{pio, "port-92", systemControlAPort, 1, p.i8042.Port92()},
		{pio, "pic-slave", layout.PIC2Port, 2, p.pic.Slave()},
		{pio, "com1", layout.COM1Port, 8, p.com1.Handler()},
		{pio, "elcr", layout.ELCRPort, 2, p.pic.ELCR()},
		{pio, "acpi-pm", layout.PMBase, layout.PMSize, p.pm},
		{mmio, "ioapic", uint64(layout.IOAPICBase), layout.IOAPICSize, p.ioapic},
	}
	if !m.cfg.Version.Has(PCI) { // else the root complex has the port
		places = append(places, place{pio, "reset", layout.ResetPort, 1, p.pm.ResetPort()})
	}
	if p.com2 != nil {
		places = append(places, place{pio, "com2", layout.COM2Port, 8, p.com2.Handler()})
	}
	if p.exit != nil {
		places = append(places,
			place{pio, "debug-console", layout.DebugConPort, 1, p.con},
			place{pio, "debug-exit", layout.DebugExitPort, debugexit.Ports, p.exit.Port()},
			place{mmio, "debug-window", uint64(layout.DebugWindowBase), layout.DebugWindowSize, p.exit.Window()})
	}
	return mapAll(places)
}

// mapAll puts handlers on their buses.
func mapAll(places []place) error {
	for _, r := range places {
		if err := r.bus.Add(r.name, r.start, r.size, r.h); err != nil {
			return err
		}
	}
	return nil
}

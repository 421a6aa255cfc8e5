package machine

import (
	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/acpigpe"
	"ringo/devices/hpet"
	"ringo/devices/pci"
	"ringo/vcpu/apic"
)

// q35 holds the devices that the Q35 chipset and its ICH9 add to a PC.
type q35 struct {
	hpet    *hpet.HPET
	gpe     *acpigpe.Block
	hotplug *pci.Hotplug
}

// legacyLines are the interrupts that the chipset shares or can replace.
type legacyLines struct{ pit, rtc, sci devices.Line }

// addTimersAndEvents adds the HPET and the general-purpose events, and returns the interrupt lines
// for the legacy devices.
func (m *Machine) addTimersAndEvents(direct legacyLines) legacyLines {
	const routes = 4
	q, c := &m.q35, hpet.Config{Clock: m.cfg.Clock, IRQ0: direct.pit, IRQ8: direct.rtc, FirstRoute: layout.HPETGSI}
	for i := range routes {
		c.Routes = append(c.Routes, m.pc.ioapic.Pin(layout.HPETGSI+i))
	}
	sci := devices.Share(direct.sci, 2)
	q.hpet, q.gpe = hpet.New(c), acpigpe.New(sci[1])
	m.all = append(m.all, q.hpet, q.gpe) // the HPET is restored before the devices behind it
	return legacyLines{q.hpet.PIT(), q.hpet.RTC(), sci[0]}
}

// addQ35 adds the root complex with the chipset's functions.
func (m *Machine) addQ35() error {
	q, c := &m.q35, &m.cfg
	m.pci = pci.New(pci.Config{
		MMIO: c.MMIO, PIO: c.PIO, MSI: func(addr uint64, data uint32) { c.Deliver(apic.MSI(addr, data)) },
		INTx: m.q35Lines(), IRQ: layout.Q35PCIIRQ,
		Low:   pci.Window{Start: uint64(layout.Q35HoleStart), Size: uint64(layout.Q35PCIEnd - layout.Q35HoleStart)},
		High:  m.highWindow(),
		Ports: pci.Window{Start: layout.Q35PortsBase, Size: 1<<16 - layout.Q35PortsBase},
		Q35:   &pci.Q35{ECAM: uint64(layout.Q35ECAMBase)}, Unconfigured: c.Firmware.Kind != NoFirmware,
	})
	q.hotplug = pci.NewHotplug(func() { q.gpe.Raise(layout.HotplugGPE) }, m.ejected)
	m.all = append(m.all, m.pci, q.hotplug)
	if err := m.pci.Add(layout.LPCSlot, lpcBridge()); err != nil {
		return err
	}
	return mapAll([]place{
		{c.PIO, "pci", layout.PCIPort, pci.PortsSize, m.pci.Ports(m.pc.pm.ResetPort())},
		{c.PIO, "gpe", layout.GPEPort, acpigpe.Size, devices.Bytes(q.gpe)},
		{c.PIO, "pci-hotplug", layout.HotplugPort, layout.HotplugSize, q.hotplug},
		{c.MMIO, "hpet", uint64(layout.HPETBase), hpet.Size, q.hpet},
	})
}

// highWindow returns the address range for 64-bit BARs. Firmware chooses its own part of the range
// above RAM.
func (m *Machine) highWindow() pci.Window {
	c := &m.cfg
	if c.Firmware.Kind == NoFirmware {
		high := c.Layout.PCIHigh(c.AddressBits)
		return pci.Window{Start: uint64(high.Start), Size: high.Size}
	}
	start := uint64(c.Layout.Top())
	return pci.Window{Start: start, Size: max(1<<c.AddressBits, start) - start}
}

// q35Lines wires each interrupt line to an input of the I/O APIC, and each pair to one of the PIC.
func (m *Machine) q35Lines() (lines [4]devices.Line) {
	for i := 0; i < len(lines); i += 2 {
		for j, shared := range devices.Share(m.pc.pic.Pin(int(layout.Q35PCIIRQ[i])), 2) {
			lines[i+j] = devices.Lines{shared, m.pc.ioapic.Pin(layout.PCIGSI + i + j)}
		}
	}
	return lines
}

// lpcBridge returns the ICH9's LPC bridge. Its power management registers and its interrupt routing
// are fixed at the values that firmware writes (Intel ICH9 datasheet, section 13.1 "PCI
// Configuration Registers (LPC I/F)").
func lpcBridge() *pci.Function {
	const pmBase, acpiControl, pirqAToD, pirqEToH = 0x40, 0x44, 0x60, 0x68
	const ioSpace, acpiEnable = 1, 0x80
	return &pci.Function{
		Name: "lpc", Conventional: true, LegacyIO: true,
		ID: pci.ID{Vendor: 0x8086, Device: 0x2918, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x06_01_00, Revision: 2},
		Registers: []pci.Register{
			{Offset: pmBase, Value: []byte{ioSpace, layout.PMBase >> 8}},
			{Offset: acpiControl, Value: []byte{acpiEnable}},
			{Offset: pirqAToD, Value: layout.Q35PCIIRQ[:]},
			{Offset: pirqEToH, Value: layout.Q35PCIIRQ[:]},
		},
	}
}

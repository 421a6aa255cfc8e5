package machine

import (
	"ringo/boot/acpi"
	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/pci"
	"ringo/vcpu/apic"
)

// addPCI adds the root complex, on which each Function takes the next slot.
func (m *Machine) addPCI() error {
	c := &m.cfg
	high := c.Layout.PCIHigh(c.AddressBits)
	r := pci.New(pci.Config{
		MMIO: c.MMIO, MSI: func(addr uint64, data uint32) { c.Deliver(apic.MSI(addr, data)) },
		INTx: m.pciLines(), IRQ: layout.PCIIRQ,
		Low:  pci.Window{Start: uint64(layout.PCILowBase), Size: layout.PCILowSize},
		High: pci.Window{Start: uint64(high.Start), Size: high.Size},
	})
	m.pci = r
	m.all = append(m.all, r)
	if err := c.PIO.Add("pci", layout.PCIPort, pci.PortsSize, r.Ports(m.pc.pm.ResetPort())); err != nil {
		return err
	}
	return c.MMIO.Add("pci-config", uint64(layout.PCIConfigBase), pci.ECAMSize, r.ECAM())
}

// pciLines wires each interrupt line to an input of the I/O APIC, and to one of
// the PIC.
func (m *Machine) pciLines() (lines [4]devices.Line) {
	for i := range lines {
		lines[i] = devices.Lines{m.pc.pic.Pin(int(layout.PCIIRQ[i])), m.pc.ioapic.Pin(layout.PCIGSI + i)}
	}
	return lines
}

// routePCI makes the PIC's inputs for PCI level-triggered, as firmware does.
func (m *Machine) routePCI(irqs [4]uint8) {
	var edge [2]byte
	for _, irq := range irqs {
		edge[irq/8] |= 1 << (irq % 8)
	}
	elcr := m.pc.pic.ELCR()
	elcr.Write(0, edge[:1])
	elcr.Write(1, edge[1:])
}

// tables returns the PCI description for the ACPI tables; nil without PCI.
func (m *Machine) tables() *acpi.PCI {
	if m.pci == nil {
		return nil
	}
	return &acpi.PCI{High: m.cfg.Layout.PCIHigh(m.cfg.AddressBits), Line: pci.Swizzle}
}

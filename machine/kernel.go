package machine

import (
	"cmp"
	"fmt"

	"ringo/boot"
	"ringo/boot/acpi"
	"ringo/boot/layout"
	"ringo/boot/smbios"
)

// Kernel is a kernel that the host loads, with its boot files.
type Kernel struct {
	Image, Initrd boot.File // Initrd may be nil
	Cmdline       string
	Protocol      string // a boot.Protocol; empty means auto
	Name          string // of the kernel's file
	Modules       []boot.Module
}

// Boot stands in for firmware: it writes the tables and loads the kernel. It returns the initial
// state of the bootstrap processor.
func (m *Machine) Boot(k *Kernel) (*boot.Entry, error) {
	c := &m.cfg
	if err := m.installTables(); err != nil {
		return nil, fmt.Errorf("ACPI tables: %w", err)
	}
	if err := smbios.Install(c.Memory, c.Layout, m.identity()); err != nil {
		return nil, fmt.Errorf("SMBIOS structures: %w", err)
	}
	r := &boot.Request{
		Memory: c.Memory, Layout: c.Layout, Kernel: k.Image, Initrd: k.Initrd,
		Cmdline: k.Cmdline, Name: k.Name, Modules: k.Modules,
	}
	e, err := boot.Protocol(k.Protocol).Load(r)
	if err == nil && e.Remark != "" {
		c.Log("%s", e.Remark)
	}
	return e, err
}

// installTables writes the ACPI tables, and routes the interrupts that they describe.
func (m *Machine) installTables() error {
	c := &m.cfg
	if c.Version.Has(Q35) {
		m.routePCI(layout.Q35PCIIRQ)
		tables, err := m.q35Tables()
		if err != nil {
			return err
		}
		return tables.Install(c.Memory, c.Layout)
	}
	if m.pci != nil {
		m.routePCI(layout.PCIIRQ)
	}
	_, err := acpi.Install(c.Memory, c.Layout, acpi.Config{VCPUs: len(c.Areas), Cores: c.Cores, COM2: c.COM2, PCI: m.tables()})
	return err
}

// identity returns the machine's SMBIOS data.
func (m *Machine) identity() smbios.Config {
	c := &m.cfg
	id := smbios.Config{Name: cmp.Or(c.SMBIOSSerial, c.Name), UUID: c.UUID, VCPUs: len(c.Areas), Cores: c.Cores, Version: c.Version.Name, Full: c.Version.FullSMBIOS}
	if c.Version.Has(Q35) {
		id.Machine, id.UEFI = c.Version.Name, c.Firmware.Kind == UEFI
	}
	return id
}

package machine

import (
	"fmt"

	"ringo/boot"
	"ringo/boot/acpi"
	"ringo/boot/smbios"
)

// Kernel is what a machine boots.
type Kernel struct {
	Image, Initrd boot.File // Initrd may be nil
	Cmdline       string
	Protocol      string // a boot.Protocol; empty means auto
	Name          string // of the kernel's file
	Modules       []boot.Module
}

// Boot does firmware's part: it writes the tables and loads the kernel. It gives
// the first state of the bootstrap processor.
func (m *Machine) Boot(k *Kernel) (*boot.Entry, error) {
	c := &m.cfg
	vcpus := len(c.Areas)
	if _, err := acpi.Install(c.Memory, c.Layout, acpi.Config{VCPUs: vcpus, PCI: m.tables()}); err != nil {
		return nil, fmt.Errorf("ACPI tables: %w", err)
	}
	if m.pci != nil {
		m.routePCI()
	}
	id := smbios.Config{Name: c.Name, UUID: c.UUID, VCPUs: vcpus, Version: c.Version.Name}
	if err := smbios.Install(c.Memory, c.Layout, id); err != nil {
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

package machine

import (
	"encoding/binary"
	"maps"

	"ringo/boot/acpi"
	"ringo/boot/firmware"
	"ringo/boot/layout"
	"ringo/boot/smbios"
	"ringo/devices/fwcfg"
	"ringo/devices/hpet"
	"ringo/memory"
)

// tableFiles are the files of fw_cfg that depend on how firmware has configured PCI.
var tableFiles = []string{acpi.FileLoader, acpi.FileRSDP, acpi.FileTables}

// firmwareFiles returns the files that firmware reads from fw_cfg.
func (m *Machine) firmwareFiles() (fwcfg.Files, error) {
	c := &m.cfg
	anchor, structures, err := smbios.Files(c.Layout, m.identity())
	if err != nil {
		return nil, err
	}
	tables, err := m.q35Tables()
	if err != nil {
		return nil, err
	}
	files := fwcfg.Files{
		"etc/e820":                 ramMap(c.Layout),
		"etc/smbios/smbios-anchor": anchor,
		"etc/smbios/smbios-tables": structures,
		"etc/show-boot-menu":       {0, 0}, // SeaBIOS would wait 2.5 s for a key
		"etc/usb-time-sigatt":      {0, 0}, // and 100 ms for devices on empty USB ports
		"bootorder":                m.bootDevices().order(c.BootOnce.before(c.Firmware.BootOrder)),
	}
	if c.Firmware.Kind == BIOS {
		if files[vgaBIOSFile], err = m.readFirmware(firmware.VGABIOS); err != nil {
			return nil, err
		}
	}
	if c.HotAdd != 0 { // firmware puts 64-bit BARs above this
		files["etc/reserved-memory-end"] = binary.LittleEndian.AppendUint64(nil, uint64(c.Layout.Top()))
	}
	if m.tpm != nil {
		files[tpmConfigFile] = tpmConfig()
	}
	maps.Copy(files, tables.Files())
	const growth = 256 // room for more windows of the root complex in finalTables
	files[acpi.FileTables] = append(files[acpi.FileTables], make([]byte, growth)...)
	return files, nil
}

// ramMap lists the RAM as E820 entries. Firmware leaves out the legacy area by itself.
func ramMap(l *layout.Layout) (b []byte) {
	le := binary.LittleEndian
	for _, r := range l.RAM {
		b = le.AppendUint32(le.AppendUint64(le.AppendUint64(b, uint64(r.Start)), r.Size), uint32(layout.TypeMemory))
	}
	return b
}

// finalTables returns the ACPI tables once firmware has configured PCI.
func (m *Machine) finalTables() fwcfg.Files {
	tables, err := m.q35Tables()
	if err != nil {
		m.cfg.Log("%v", err)
		return nil
	}
	return tables.Files()
}

// q35Tables describe the root complex as it is configured now.
func (m *Machine) q35Tables() (*acpi.Tables, error) {
	c := &m.cfg
	q := acpi.Q35{
		VCPUs: m.VCPUs(), ECAM: layout.Q35ECAMBase, HPET: hpet.ID, Layout: c.Layout, TPM: m.describeTPM(), Watchdog: m.describeWatchdog(),
		Cores: c.Cores, COM2: c.COM2,
		PCI: acpi.PCI{High: c.Layout.PCIHigh(c.AddressBits), Line: m.pci.Line, LastBus: m.lastBus, Bridges: uint8(m.pci.Bridges())},
	}
	m.describeNICs(&q)
	if c.Present != 0 {
		q.MaxVCPUs = len(c.Areas)
	}
	if base, ok := m.pci.ECAMBase(); ok {
		q.ECAM = memory.GPA(base)
	}
	// The window covers the BARs that are assigned, and has room for hot-plugged devices.
	const step = 1 << 30
	if used := m.pci.Span(m.highWindow()); used.Size != 0 && c.Firmware.Kind != NoFirmware {
		all := m.highWindow()
		start := max(used.Start&^(step-1), all.Start)
		end := min((used.Start+used.Size+2*step-1)&^(step-1), all.Start+all.Size)
		q.PCI.High = layout.Range{Start: memory.GPA(start), Size: end - start}
	}
	return q.Tables()
}

package machine

import (
	"context"
	"fmt"
	"io"
	"slices"

	"ringo/boot"
	"ringo/boot/firmware"
	"ringo/boot/firmware/varstore"
	"ringo/boot/layout"
	"ringo/devices/flash"
	"ringo/devices/fwcfg"
	"ringo/machine/nvram"
	"ringo/memory"
	"ringo/x86"
)

// FirmwareKind selects the firmware that a machine runs first.
type FirmwareKind string

// The kinds of firmware.
const (
	NoFirmware FirmwareKind = "" // the host loads a kernel
	UEFI       FirmwareKind = "uefi"
	BIOS       FirmwareKind = "bios"
)

// Firmware is the firmware of a machine with a Q35.
type Firmware struct {
	Kind FirmwareKind
	// SecureBoot initializes UEFI's variables with Microsoft's keys enrolled.
	SecureBoot bool
	// BootOrder names the devices that firmware tries: disk0, cdrom1, nic0, or all of one kind as
	// disk, cdrom or nic. Empty means the disks and then the CD drives.
	BootOrder []string
}

// biosSize is the size of the BIOS ROM, and of its copy below 1 MiB.
const biosSize = 256 << 10

// romSize returns the size of the firmware's ROM, which ends at 4 GiB.
func (k FirmwareKind) romSize() uint64 {
	switch k {
	case UEFI:
		return layout.FlashSize
	case BIOS:
		return biosSize
	}
	return 0
}

// rom is the firmware's memory and the devices through which it works.
type rom struct {
	base  memory.GPA
	fwcfg *fwcfg.Device
	flash *flash.Flash // nil unless it is UEFI
}

// addFirmware adds an empty ROM: a restored machine keeps the firmware that it ran with.
func (m *Machine) addFirmware() error {
	c, r := &m.cfg, &m.rom
	size := c.Firmware.Kind.romSize()
	r.base = layout.HoleEnd - memory.GPA(size)
	if err := c.Memory.AddSlot(memory.Slot{Name: "firmware", GPA: r.base, Size: size, ReadOnly: true}); err != nil {
		return err
	}
	r.fwcfg = fwcfg.New(fwcfg.Config{Memory: c.Memory, VCPUs: m.apicIDLimit(), Present: m.VCPUs, Late: m.finalTables, LateNames: tableFiles})
	m.all = append(m.all, r.fwcfg)
	places := []place{{c.PIO, "fw-cfg", layout.FWConfigPort, layout.FWConfigSize, r.fwcfg}}
	if c.Firmware.Kind == UEFI {
		r.flash = flash.New(c.Memory, r.base, nvram.VariablesSize, c.NVRAMChanged)
		r.flash.Commit = c.CommitVariables
		m.all = append(m.all, r.flash)
		places = append(places, place{c.MMIO, "flash", uint64(r.base), nvram.VariablesSize, r.flash})
	}
	if m.pc.con != nil {
		const seaBIOSLogPort = 0x402
		places = append(places, place{c.PIO, "firmware-log", seaBIOSLogPort, 1, m.pc.con})
	}
	return mapAll(places)
}

// BootFirmware prepares the firmware, and returns the bootstrap processor's state at its reset vector. ctx ends its reads
// of disks.
func (m *Machine) BootFirmware(ctx context.Context) (*boot.Entry, error) {
	if err := m.loadROM(ctx); err != nil {
		return nil, fmt.Errorf("firmware: %w", err)
	}
	files, err := m.firmwareFiles()
	if err != nil {
		return nil, fmt.Errorf("firmware: %w", err)
	}
	m.rom.fwcfg.Load(files)
	m.cfg.BootOnce = ""
	if m.cfg.Firmware.Kind == BIOS {
		if err := m.shadowBIOS(); err != nil {
			return nil, fmt.Errorf("firmware: %w", err)
		}
	}
	s := new(x86.State)
	s.Reset()
	return &boot.Entry{State: s}, nil
}

// loadROM fills the ROM at power-on. A reset leaves it unchanged.
func (m *Machine) loadROM(ctx context.Context) error {
	c, r := &m.cfg, &m.rom
	if _, held := c.Memory.Stretch(layout.HoleEnd-memory.GPA(memory.Page4K), uint64(memory.Page4K)); held {
		return nil
	}
	if c.Firmware.Kind == BIOS {
		return m.copyToROM(firmware.BIOS, r.base)
	}
	if err := m.copyToROM(firmware.UEFICode, r.base+nvram.VariablesSize); err != nil {
		return err
	}
	variables, err := m.firstVariables()
	if err != nil {
		return err
	}
	variables = m.withBootEntries(ctx, variables)
	if c.BootOnce == BootSetup {
		variables = slices.Clone(variables)
		if err := varstore.RequestSetup(variables); err != nil {
			return err
		}
	}
	return r.flash.Load(variables)
}

// firstVariables returns the UEFI variables of the NVRAM, or else of the template that the
// definition selects.
func (m *Machine) firstVariables() ([]byte, error) {
	c := &m.cfg
	if stored := &c.NVRAM; stored.Variables != nil {
		if stored.SecureBoot == c.Firmware.SecureBoot {
			return stored.Variables, nil
		}
		c.Log("secure-boot was changed, so its UEFI variables begin anew, without their boot entries")
	}
	if c.Firmware.SecureBoot {
		return m.readFirmware(firmware.SecureBootVariables)
	}
	return m.readFirmware(firmware.UEFIVariables)
}

func (m *Machine) readFirmware(name string) ([]byte, error) {
	f, err := m.cfg.OpenFirmware(name)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(f)
}

// copyToROM copies a file that fills the ROM from an address to its end.
func (m *Machine) copyToROM(name string, at memory.GPA) error {
	f, err := m.cfg.OpenFirmware(name)
	if err != nil {
		return err
	}
	buf := make([]byte, 64<<10)
	for ; at < layout.HoleEnd; at += memory.GPA(len(buf)) {
		buf = buf[:min(len(buf), int(layout.HoleEnd-at))]
		if _, err := io.ReadFull(f, buf); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := m.cfg.Memory.WriteROM(buf, at); err != nil {
			return err
		}
	}
	return nil
}

// shadowBIOS copies the BIOS to the RAM below 1 MiB, where it runs and keeps its variables.
func (m *Machine) shadowBIOS() error {
	bios := make([]byte, biosSize)
	if err := m.cfg.Memory.ReadAt(bios, m.rom.base); err != nil {
		return err
	}
	return m.cfg.Memory.WriteAt(bios, layout.HighBase-biosSize)
}

package pci

import "ringo/nucleus"

// tcgConfig is configuration space under QEMU's emulator. There the other CPUs must wait while a device's memory
// decoding is switched on or off.
type tcgConfig struct{ remapper }

func (c tcgConfig) Store16(off uint32, v uint16) {
	if off == regCommand && (c.Load16(off)^v)&commandMemory != 0 {
		c.remap(v)
	} else {
		c.remapper.Store16(off, v)
	}
}

// remapper is configuration space that can write the command register while the other CPUs wait.
type remapper interface {
	Registers
	remap(command uint16)
}

func guardRemaps(config remapper) Registers {
	if !nucleus.RemapIsRacy() {
		return config
	}
	return tcgConfig{config}
}

func (m *mmio) remap(command uint16) { nucleus.RemapByMMIO(m.at(regCommand, 2), command) }

func (c configPorts) remap(command uint16) {
	c.store(regCommand, func(port uint16) { nucleus.RemapByPort(port, command) })
}

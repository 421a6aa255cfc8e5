package pci

import "ringo/nucleus"

// remapsRacily reports whether a write of the command register switches memory decoding on or off under QEMU's emulator.
// There the other CPUs must wait meanwhile.
func remapsRacily(config Registers, command uint16) bool {
	return nucleus.RemapIsRacy() && (config.Load16(regCommand)^command)&commandMemory != 0
}

func (m *mmio) remap(command uint16) { nucleus.RemapByMMIO(m.at(regCommand, 2), command) }

func (c configPorts) remap(command uint16) {
	c.store(regCommand, func(port uint16) { nucleus.RemapByPort(port, command) })
}

package pci

import "ringo/nucleus"

// masterConfig is configuration space that tells the nucleus of each function that is allowed DMA, so that a warm restart
// can stop it without its driver. Bridges go on forwarding, since the firmware's own devices may be behind them.
type masterConfig struct {
	Registers
	space configSpace
}

// configSpace is the configuration space of one of the machine's own functions.
type configSpace interface {
	remapper
	noteBusMaster()
}

func hostConfig(space configSpace) Registers { return masterConfig{guardRemaps(space), space} }

func (c masterConfig) Store16(off uint32, v uint16) {
	if off == regCommand && v&commandMaster != 0 && c.Load8(regHeader)&^headerMulti != headerBridge {
		c.space.noteBusMaster()
	}
	c.Registers.Store16(off, v)
}

func (m *mmio) noteBusMaster() { nucleus.NoteBusMaster(m.at(regCommand, 2)) }

func (c configPorts) noteBusMaster() { nucleus.NoteBusMasterAtPort(uint32(c) | regCommand) }

package pci

import "ringo/nucleus"

// A warm restart stops the DMA of each function without its driver, so the nucleus is told of those that are allowed DMA.

func (m *mmio) noteBusMaster() { nucleus.NoteBusMaster(m.at(regCommand, 2)) }

func (c configPorts) noteBusMaster() { nucleus.NoteBusMasterAtPort(uint32(c) | regCommand) }

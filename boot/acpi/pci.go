package acpi

import (
	"ringo/boot/acpi/aml"
	"ringo/boot/layout"
	"ringo/memory"
)

// PCI describes the root complex. boot/layout has its addresses and interrupts.
type PCI struct {
	// High is the window for BARs above all RAM; empty if there is none.
	High layout.Range
	// Line is which of the four interrupt lines a slot's pin, 1 to 4, is wired to.
	Line func(slot, pin int) int
	// LastBus is the last bus number that it claims.
	LastBus uint8
	// Bridges counts the PCI-to-PCI bridges, which are functions of slot 0. Bridge N has bus N.
	Bridges uint8
}

const (
	mcfgRevision = 1
	pciSlots     = 32
	pciPins      = 4
)

// mcfg is the PCI Express memory-mapped configuration space description table
// with one entry (PCI Firmware Specification 3.3, section 4.1.2 "MCFG Table
// Description").
type mcfg struct {
	_        uint64
	Base     uint64
	Segment  uint16
	First    uint8
	Last     uint8
	Reserved uint32
}

// newMCFG returns where the configuration space of the buses is.
func newMCFG(base memory.GPA, lastBus uint8) ([]byte, error) {
	return table("MCFG", mcfgRevision, mcfg{Base: uint64(base), Last: lastBus})
}

// root is the root complex with the windows that it passes on.
func (p *PCI) root() aml.Term {
	windows := []aml.Resource{
		aml.BusNumbers(0, p.LastBus),
		aml.IO(layout.PCIPort, 8),
		aml.Window32(uint32(layout.PCILowBase), layout.PCILowSize),
	}
	if p.High.Size != 0 {
		windows = append(windows, aml.Window64(uint64(p.High.Start), p.High.Size))
	}
	return aml.Device("PCI0", append(rootNames(windows), aml.Name("_PRT", p.routes(apicInput)))...)
}

// rootNames identify the root complex.
func rootNames(windows []aml.Resource) []aml.Term {
	return []aml.Term{
		aml.Name("_HID", aml.EISAID("PNP0A08")),
		aml.Name("_CID", aml.EISAID("PNP0A03")),
		aml.Name("_UID", aml.Integer(0)),
		aml.Name("_SEG", aml.Integer(0)),
		aml.Name("_BBN", aml.Integer(0)),
		aml.Name("_CRS", aml.Resources(windows...)),
	}
}

// apicInput is where an interrupt line reaches the I/O APIC.
func apicInput(line int) int { return layout.PCIGSI + line }

// routes returns which input of a controller each pin of each slot reaches (ACPI
// Specification, section 6.2.13 "_PRT (PCI Routing Table)").
func (p *PCI) routes(input func(line int) int) aml.Term {
	const anyFunction = 0xFFFF
	var list []aml.Term
	first := 1
	if p.Bridges > 0 {
		first = 0
	}
	for slot := first; slot < pciSlots; slot++ {
		for pin := range pciPins {
			list = append(list, aml.Package(
				aml.Integer(uint64(slot)<<16|anyFunction),
				aml.Integer(uint64(pin)),
				aml.Integer(0), // no link device: what follows is a GSI
				aml.Integer(uint64(input(p.Line(slot, pin+1)))),
			))
		}
	}
	return aml.Package(list...)
}

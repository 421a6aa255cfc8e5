package acpi

import (
	"encoding/binary"

	"ringo/boot/layout"
	"ringo/memory"
)

// The MP tables say to systems without ACPI what the MADT says to others.

const mpRevision = 4 // of the specification: 1.4

// Entry types of the configuration table.
const (
	mpProcessor = iota
	mpBus
	mpIOAPIC
	mpIOInterrupt
	mpLocalInterrupt
)

// Types of interrupt. What an INT is follows from the I/O APIC's entry; an ExtINT's
// vector comes from the PIC.
const (
	mpINT    = 0
	mpNMI    = 1
	mpExtINT = 3
)

const (
	mpEnabled     = 1 << 0
	mpBootstrap   = 1 << 1
	mpAPICVersion = 0x14
	mpIOVersion   = 0x20
	mpMaxID       = 254
	mpAllAPICs    = 0xFF
	isaInterrupts = 16
)

// mpPointer is the MP Floating Pointer Structure.
type mpPointer struct {
	Signature [4]byte
	Table     uint32
	Length    uint8 // in units of 16 bytes
	Revision  uint8
	Checksum  uint8
	Features  [5]uint8 // 0: there is a table, and LINT0 has the PIC's interrupts
}

// Offsets of what is filled in last.
const (
	mpPointerSize = 16
	mpPointerSum  = 10
	mpLength      = 4
	mpSum         = 7
)

// mpHeader is the MP Configuration Table Header.
type mpHeader struct {
	Signature   [4]byte
	Length      uint16
	Revision    uint8
	Checksum    uint8
	OEMID       [8]byte
	ProductID   [12]byte
	OEMTable    uint32
	OEMSize     uint16
	Entries     uint16
	LocalAPIC   uint32
	ExtendedLen uint16
	ExtendedSum uint8
	_           uint8
}

type mpProcessorEntry struct {
	Type, APIC, Version, Flags uint8
	// Signature and Features repeat what the guest can also read from CPUID.
	Signature, Features uint32
	_                   [8]uint8
}

type mpBusEntry struct {
	Type, ID uint8
	Name     [6]byte
}

type mpIOAPICEntry struct {
	Type, ID, Version, Flags uint8
	Address                  uint32
}

// mpInterruptEntry connects a bus's interrupt with an input of an I/O APIC, or of
// local APICs.
type mpInterruptEntry struct {
	Type, Kind   uint8
	Flags        uint16 // as in the MADT
	Bus, Source  uint8
	APIC, Target uint8
}

// mpEntries describe the machine in the order that the specification asks for.
func mpEntries(c *Config) []any {
	var list []any
	for i := range uint32(c.VCPUs) {
		id := c.Cores.APICID(i)
		if id > mpMaxID {
			break
		}
		flags := uint8(mpEnabled)
		if id == 0 {
			flags |= mpBootstrap
		}
		list = append(list, mpProcessorEntry{Type: mpProcessor, APIC: uint8(id), Version: mpAPICVersion, Flags: flags})
	}
	isa := uint8(0)
	if c.PCI != nil { // whose bus has its own number
		list = append(list, mpBusEntry{mpBus, 0, [6]byte([]byte("PCI   "))})
		isa = 1
	}
	list = append(list, mpBusEntry{mpBus, isa, [6]byte([]byte("ISA   "))},
		mpIOAPICEntry{mpIOAPIC, layout.IOAPICID, mpIOVersion, mpEnabled, uint32(layout.IOAPICBase)})
	list = append(list, mpISA(isa)...)
	if c.PCI != nil {
		list = append(list, c.PCI.mpInterrupts()...)
	}
	return append(list,
		mpInterruptEntry{mpLocalInterrupt, mpExtINT, intiConforms, isa, 0, 0, 0},
		mpInterruptEntry{mpLocalInterrupt, mpNMI, intiConforms, isa, 0, mpAllAPICs, nmiLINT})
}

// mpISA returns the interrupts of the ISA bus, except the line that cascades the PICs.
func mpISA(bus uint8) (list []any) {
	const cascade = 2
	for irq := range uint8(isaInterrupts) {
		e := mpInterruptEntry{mpIOInterrupt, mpINT, intiConforms, bus, irq, layout.IOAPICID, irq}
		switch irq {
		case cascade:
			continue
		case layout.PITIRQ:
			e.Target = layout.PITGSI
		case layout.SCIIRQ:
			e.Flags = intiActiveHighLevel
		}
		list = append(list, e)
	}
	return list
}

// mpInterrupts returns the interrupts of PCI bus 0, with the same wiring as routes.
func (p *PCI) mpInterrupts() (list []any) {
	for slot := 1; slot < pciSlots; slot++ {
		for pin := range pciPins {
			list = append(list, mpInterruptEntry{
				mpIOInterrupt, mpINT, intiActiveHighLevel, 0, uint8(slot<<2 | pin),
				layout.IOAPICID, uint8(layout.PCIGSI + p.Line(slot, pin+1)),
			})
		}
	}
	return list
}

// newMP makes the MP tables for address at: the pointer by which systems find them,
// then the configuration table.
func newMP(at memory.GPA, c *Config) ([]byte, error) {
	entries := mpEntries(c)
	t, err := encode(append([]any{mpHeader{
		Signature: [4]byte([]byte("PCMP")), Revision: mpRevision,
		OEMID: [8]byte([]byte("RINGO   ")), ProductID: [12]byte([]byte("VM          ")),
		Entries: uint16(len(entries)), LocalAPIC: uint32(layout.LAPICBase),
	}}, entries...)...)
	if err != nil {
		return nil, err
	}
	binary.LittleEndian.PutUint16(t[mpLength:], uint16(len(t)))
	t[mpSum] = checksum(t)
	p, err := encode(mpPointer{
		Signature: [4]byte([]byte("_MP_")), Table: uint32(at) + mpPointerSize, Length: 1, Revision: mpRevision,
	})
	if err != nil {
		return nil, err
	}
	p[mpPointerSum] = checksum(p)
	return append(p, t...), nil
}

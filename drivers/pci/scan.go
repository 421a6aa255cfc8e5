package pci

import "slices"

// Enumeration. The firmware has numbered the buses and given the devices their
// addresses; this only reads.

// Header registers.
const (
	regVendor     = 0x00 // Linux: PCI_VENDOR_ID
	regCommand    = 0x04 // Linux: PCI_COMMAND
	regStatus     = 0x06 // Linux: PCI_STATUS
	regClass      = 0x08 // with the revision in the low byte; Linux: PCI_CLASS_REVISION
	regHeader     = 0x0e // Linux: PCI_HEADER_TYPE
	regBAR0       = 0x10 // Linux: PCI_BASE_ADDRESS_0
	regSecondary  = 0x19 // of a bridge: the bus behind it; Linux: PCI_SECONDARY_BUS
	regSubsystem  = 0x2c // Linux: PCI_SUBSYSTEM_VENDOR_ID
	regCapability = 0x34 // Linux: PCI_CAPABILITY_LIST
	regLine       = 0x3c // Linux: PCI_INTERRUPT_LINE
	regPin        = 0x3d // Linux: PCI_INTERRUPT_PIN

	headerMulti  = 1 << 7 // Linux: PCI_HEADER_TYPE_MFD
	headerBridge = 1      // Linux: PCI_HEADER_TYPE_BRIDGE

	nobody = 0xffff // vendor ID where there is no function
)

// scanner remembers which buses it has seen, so that bridges that lead back end.
type scanner struct {
	m    Machine
	seen map[uint32]bool // segment and bus
	list []*Device
	ways [][]Bridge // to each bridge, which is the last of its way
}

func newScanner(m Machine) *scanner { return &scanner{m: m, seen: map[uint32]bool{}} }

func busKey(segment uint16, bus uint8) uint32 { return uint32(segment)<<8 | uint32(bus) }

// Scan finds all functions that are no bridges.
func Scan(m Machine) []*Device { return scan(m).list }

func scan(m Machine) *scanner {
	s := newScanner(m)
	for _, seg := range m.Segments() {
		// A bus that no bridge has led to may be the root bus of another host bridge.
		// It need not have a device 0.
		for bus := int(seg.First); bus <= int(seg.Last); bus++ {
			s.bus(seg.Number, uint8(bus), nil)
		}
	}
	return s
}

// bus looks at a bus and those behind it; way are the bridges in front of it.
func (s *scanner) bus(segment uint16, bus uint8, way []Bridge) {
	if s.seen[busKey(segment, bus)] {
		return
	}
	s.seen[busKey(segment, bus)] = true
	for dev := range uint8(32) {
		s.device(Address{Segment: segment, Bus: bus, Device: dev}, way)
	}
}

// device looks at the functions of a device. a is its function 0.
func (s *scanner) device(a Address, way []Bridge) {
	if s.function(a, way)&headerMulti == 0 {
		return
	}
	for a.Function = 1; a.Function < 8; a.Function++ {
		s.function(a, way)
	}
}

// function notes what is at a and gives its header type, 0 if there is nothing.
func (s *scanner) function(a Address, way []Bridge) (header uint8) {
	c := s.m.Config(a)
	id := c.Load32(regVendor)
	if uint16(id) == nobody {
		return 0
	}
	header = c.Load8(regHeader)
	if header&^headerMulti == headerBridge {
		behind := c.Load8(regSecondary)
		way = append(slices.Clip(way), Bridge{a, behind, kindOf(bridgeAt(s.m, a), way)})
		s.ways = append(s.ways, way)
		if behind != 0 {
			s.bus(a.Segment, behind, way)
		}
		return header
	}
	class := c.Load32(regClass)
	d := &Device{
		Address: a, Vendor: uint16(id), Product: uint16(id >> 16), Class: class >> 8, Revision: uint8(class),
		Config: c, Bridges: way, m: s.m, mem: s.m.DMA(),
	}
	if header&^headerMulti == 0 {
		sub := c.Load32(regSubsystem)
		d.SubVendor, d.SubProduct = uint16(sub), uint16(sub>>16)
	}
	s.list = append(s.list, d)
	return header
}

package aml

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Resource is one resource descriptor.
type Resource []byte

// Tags, small items with their length included (ACPI Specification, section
// 6.4 "Resource Data Types for ACPI").
const (
	tagIRQNoFlags    = 0x22
	tagIO            = 0x47
	tagEnd           = 0x79
	tagMemory32Fixed = 0x86 // large: two bytes of length follow
	tagDWordSpace    = 0x87
	tagWordSpace     = 0x88
	tagQWordSpace    = 0x8A
	memory32Length   = 9
)

// IO is n ports from port on, decoded with all 16 address bits.
func IO(port uint16, n uint8) Resource {
	const decode16, align = 1, 1
	b := Resource{tagIO, decode16}
	b = binary.LittleEndian.AppendUint16(b, port) // minimum
	b = binary.LittleEndian.AppendUint16(b, port) // maximum
	return append(b, align, n)
}

// IRQ is an edge-triggered, active-high ISA interrupt.
func IRQ(n uint8) Resource {
	if n > 15 {
		panic(fmt.Sprintf("aml: ISA interrupt %d", n))
	}
	return binary.LittleEndian.AppendUint16(Resource{tagIRQNoFlags}, 1<<n)
}

// Memory32 is n bytes of writable memory space at a.
func Memory32(a, n uint32) Resource {
	b := binary.LittleEndian.AppendUint16(Resource{tagMemory32Fixed}, memory32Length)
	b = append(b, readWrite)
	b = binary.LittleEndian.AppendUint32(b, a)
	return binary.LittleEndian.AppendUint32(b, n)
}

// What an address space descriptor is about.
const (
	spaceMemory = 0
	spaceIO     = 1
	spaceBus    = 2
)

// window begins an address space descriptor: a range that a bridge passes on,
// with both ends fixed.
func window(tag byte, length uint16, space, specific byte) Resource {
	const fixedEnds = 0x0C
	b := binary.LittleEndian.AppendUint16(Resource{tag}, length)
	return append(b, space, fixedEnds, specific)
}

// BusNumbers is what a root bridge has below it.
func BusNumbers(first, last uint8) Resource {
	b := window(tagWordSpace, 13, spaceBus, 0)
	for _, v := range [...]uint16{0, uint16(first), uint16(last), 0, uint16(last) - uint16(first) + 1} {
		b = binary.LittleEndian.AppendUint16(b, v)
	}
	return b
}

// WindowIO is the ports from first to last that a bridge passes on.
func WindowIO(first, last uint16) Resource {
	const entireRange = 3
	b := window(tagWordSpace, 13, spaceIO, entireRange)
	for _, v := range [...]uint16{0, first, last, 0, last - first + 1} {
		b = binary.LittleEndian.AppendUint16(b, v)
	}
	return b
}

const readWrite = 1

// Window32 is n bytes of memory space from a on, below 4 GiB, that a bridge
// passes on.
func Window32(a, n uint32) Resource {
	b := window(tagDWordSpace, 23, spaceMemory, readWrite)
	for _, v := range [...]uint32{0, a, a + (n - 1), 0, n} {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return b
}

// Window64 describes n bytes of memory space from a on that a bridge passes on, at any address.
func Window64(a, n uint64) Resource {
	b := window(tagQWordSpace, 43, spaceMemory, readWrite)
	for _, v := range [...]uint64{0, a, a + (n - 1), 0, n} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return b
}

// Resources encodes a resource template: the descriptors in a buffer, closed
// by an end tag. Its checksum of 0 stands for "not computed".
func Resources(r ...Resource) Term {
	return Buffer(append(slices.Concat(r...), tagEnd, 0))
}

package acpi

import (
	"ringo/boot/layout"
	"ringo/x86"
)

// The System Resource Affinity Table (ACPI Specification 6.5, section 5.2.16) tells a guest where
// memory may be hot-added. All processors and memory are in proximity domain 0.
const (
	sratRevision = 3

	typeAPICAffinity   = 0
	typeMemoryAffinity = 1
	typeX2APICAffinity = 2

	affinityEnabled      = 1 << 0
	affinityHotPluggable = 1 << 1
)

type srat struct {
	One uint32 // reserved, and 1 for backward compatibility
	_   uint64
}

type apicAffinity struct {
	Type, Length uint8
	_            uint8
	APIC         uint8
	Flags        uint32
	_            [8]uint8
}

type x2APICAffinity struct {
	Type, Length uint8
	_            [6]uint8
	X2APIC       uint32
	Flags        uint32
	_            [8]uint8
}

type memoryAffinity struct {
	Type, Length uint8
	_            [6]uint8
	Base, Size   uint64
	_            uint32
	Flags        uint32
	_            uint64
}

// newSRAT describes a machine with n processors and a region for hot-add.
func newSRAT(n int, cores x86.CoresPerSocket, l *layout.Layout) ([]byte, error) {
	parts := []any{srat{One: 1}}
	for i := range uint32(n) {
		if id := cores.APICID(i); id <= maxXAPICID {
			parts = append(parts, apicAffinity{Type: typeAPICAffinity, Length: 16, APIC: uint8(id), Flags: affinityEnabled})
		} else {
			parts = append(parts, x2APICAffinity{Type: typeX2APICAffinity, Length: 24, X2APIC: id, Flags: affinityEnabled})
		}
	}
	add := func(r layout.Range, flags uint32) {
		parts = append(parts, memoryAffinity{Type: typeMemoryAffinity, Length: 40, Base: uint64(r.Start), Size: r.Size, Flags: flags})
	}
	for _, r := range l.RAM {
		add(r, affinityEnabled)
	}
	add(l.Hotplug, affinityEnabled|affinityHotPluggable)
	return table("SRAT", sratRevision, parts...)
}

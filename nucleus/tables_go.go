package nucleus

import (
	"unsafe"

	"ringo/memory"
)

// ACPITables returns the firmware's tables, in its order, and at the end the DSDT. Their
// checksums may be wrong, and of one that lies where no memory is named only the header
// is there: whoever wants a table says what is amiss with it.
func ACPITables() (all [][]byte) {
	const header = 36
	add := func(v uintptr) {
		if !mapped(v, header) {
			return
		}
		n := uintptr(load32(v + 4))
		if n < header || n > 1<<24 || !mapped(v, n) {
			n = header
		}
		all = append(all, unsafe.Slice((*byte)(unsafe.Pointer(v)), n))
	}
	for _, p := range tables.at[:tables.n] {
		add(physPtr(p))
	}
	if acpi.dsdt != 0 {
		add(acpi.dsdt)
	}
	return all
}

// ACPITable returns the first of the tables with a signature such as DMAR, or nil.
func ACPITable(signature string) []byte {
	for _, t := range ACPITables() {
		if string(t[:4]) == signature {
			return t
		}
	}
	return nil
}

// mapped reports whether the pages of n bytes at v are mapped. A table's pages are, if it lies within the firmware's
// memory map.
func mapped(v, n uintptr) bool {
	for page := v &^ (pageSize - 1); page < v+n; page += pageSize {
		if pageAt(page) == 0 {
			return false
		}
	}
	return true
}

// NamedCPUs returns how many processors the firmware says are ready. CPUs has those that run.
func NamedCPUs() int { return int(acpi.nCPU) + 1 }

// Range is host-physical memory from From to the byte before To.
type Range struct{ From, To memory.HPA }

// RAM returns where the machine has memory that programs may use.
func RAM() (list []Range) {
	eachRAM(func(from, to phys) { list = append(list, Range{from, to}) })
	return list
}

// FirmwareRange is an entry of the firmware's memory map.
type FirmwareRange struct {
	Range
	Kind uint32 // ACPI 6.5, table "Address Range Types"
}

// FirmwareMap returns the firmware's memory map in the firmware's order, as far as Ringo reaches.
func FirmwareMap() (all []FirmwareRange) {
	for _, r := range bootInfo.ranges[:bootInfo.nRanges] {
		all = append(all, FirmwareRange{Range{r.from, r.to}, r.kind})
	}
	return all
}

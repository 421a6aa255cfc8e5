package nucleus

// maxTables bounds the ACPI tables that Go code can ask for.
const maxTables = 128

// tables is where the firmware's root table says that there is one.
var tables struct {
	at [maxTables]phys
	n  uint32
}

// noteTable remembers a table.
func noteTable(p phys) {
	if tables.n < maxTables {
		tables.at[tables.n] = p
		tables.n++
	}
}

// refusesX2APIC reports whether the firmware wants the local APICs left in xAPIC mode: its code for
// system management mode may know no other. The table of VT-d tells, by the flag X2APIC_OPT_OUT (VT-d
// specification, section "DMA Remapping Reporting Structure").
func refusesX2APIC() bool {
	const flags, optOut = 37, 1 << 1
	for i := uint32(0); i < tables.n; i++ {
		p := tables.at[i%maxTables]
		if reach(p, flags+1) && load32(physPtr(p)) == sig4('D', 'M', 'A', 'R') {
			return load8(physPtr(p)+flags)&optOut != 0
		}
	}
	return false
}

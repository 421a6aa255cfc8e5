package nucleus

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	bootacpi "ringo/boot/acpi"
	"ringo/boot/boottest"
	"ringo/boot/layout"
)

// resetACPI forgets the firmware's tables; RAM below 2 GiB is in the direct
// map, and the calling CPU has APIC ID 0.
func resetACPI(t testing.TB) {
	resetTables()
	resetBoot()
	clearACPI()
	for p := phys(0); p < 2<<30; p += 2 << 20 {
		require.True(t, mapPage(directOff+uintptr(p), p, 1, pteRW|pteNX))
	}
}

func clearACPI() {
	acpi.nCPU = 0
	acpi.nIOAPIC = 0
	acpi.nOverride = 0
	acpi.fadt = 0
	acpi.dsdt = 0
	acpi.nSegment = 0
	cpus[0].apicID, tables.n = 0, 0
}

// readFirmware reads the tables as a start does.
func readFirmware() {
	listTables()
	readACPI()
}

// withSum makes the bytes of a table add up to zero.
func withSum(b []byte) []byte {
	var sum byte
	b[9] = 0
	for _, c := range b {
		sum += c
	}
	b[9] = -sum
	return b
}

// table makes a table of a body.
func table(signature string, body ...byte) []byte {
	b := make([]byte, 36, 36+len(body))
	copy(b, signature)
	b = append(b, body...)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)))
	return withSum(b)
}

// install puts the tables of a real machine into RAM, as its firmware does.
func install(t testing.TB, vcpus int) {
	l, err := layout.New(64 << 20)
	require.NoError(t, err)
	mem := boottest.NewMemory(l)
	_, err = bootacpi.Install(mem, l, bootacpi.Config{VCPUs: vcpus})
	require.NoError(t, err)
	for _, r := range mem.Runs() {
		copy(atRAM(phys(r.GPA)), r.Data)
	}
}

func TestReadACPI(t *testing.T) {
	for _, vcpus := range []int{1, 2, 255, 300, MaxCPUs, 1000} {
		resetACPI(t)
		install(t, vcpus)
		require.EqualValues(t, layout.RSDPBase, findRSDP(), "the scan finds it")
		readFirmware()
		want := min(vcpus-1, MaxCPUs) // without this one
		require.EqualValues(t, want, acpi.nCPU)
		for i := range want {
			require.EqualValues(t, i+1, acpi.apicIDs[i])
		}
		require.EqualValues(t, 1, acpi.nIOAPIC)
		require.Equal(t, ioapicInfo{addr: phys(layout.IOAPICBase)}, acpi.ioapics[0])
		gsi, bits := routeISA(layout.PITIRQ)
		require.EqualValues(t, layout.PITGSI, gsi)
		require.Zero(t, bits)
		gsi, bits = routeISA(layout.SCIIRQ)
		require.EqualValues(t, layout.SCIIRQ, gsi)
		require.EqualValues(t, redirectLevel, bits, "active high, level")
		gsi, bits = routeISA(layout.COM1IRQ)
		require.EqualValues(t, layout.COM1IRQ, gsi, "no entry: as it is")
		require.Zero(t, bits)

		require.EqualValues(t, layout.PM1CntPort, load32(acpi.fadt+fadtPM1a))
		require.Zero(t, load32(acpi.fadt+fadtPM1b))
		require.NotZero(t, load32(acpi.fadt+fadtFlags)&resetSup)
		require.EqualValues(t, layout.ResetPort, load64(acpi.fadt+fadtReset+4))
		require.EqualValues(t, layout.ResetValue, load8(acpi.fadt+fadtResetTo))
		a, b, ok := sleepTypes()
		require.True(t, ok)
		require.EqualValues(t, layout.S5SleepType, a)
		require.Zero(t, b)
	}
}

func TestFindRSDPFromLoaderOrEBDA(t *testing.T) {
	resetACPI(t)
	install(t, 1)
	bootInfo.rsdp = 0x12340
	require.EqualValues(t, 0x12340, findRSDP(), "the loader's word comes first")
	bootInfo.rsdp = 0
	copy(atRAM(0x9fc10), atRAM(phys(layout.RSDPBase))[:36])
	put(t, 0x40e, uint16(0x9fc0))
	require.EqualValues(t, 0x9fc10, findRSDP())
	machine.ram[0x9fc12]++
	require.EqualValues(t, layout.RSDPBase, findRSDP(), "a wrong sum is passed over")
	mustClear(machine.ram[:1<<20])
	require.Zero(t, findRSDP())
	readFirmware()
	require.Zero(t, acpi.nCPU)
}

// TestReadACPIFromRSDT is a machine of ACPI 1.0, without an XSDT.
func TestReadACPIFromRSDT(t *testing.T) {
	resetACPI(t)
	madt := table("APIC", append(make([]byte, 8), 0, 8, 0, 3, 1, 0, 0, 0)...)
	copy(atRAM(0x20_0000), madt)
	copy(atRAM(0x20_1000), table("RSDT", 0, 0, 0x20, 0, 0xff, 0xff, 0xff, 0x7f))
	rsdp := append([]byte("RSD PTR \x00RINGO \x00"), 0, 0x10, 0x20, 0)
	copy(atRAM(0xe0000), rsdp)
	bootInfo.rsdp = 0xe0000
	readFirmware()
	require.Equal(t, []uint32{3}, acpi.apicIDs[:acpi.nCPU])
}

func TestTableAtRefuses(t *testing.T) {
	resetACPI(t)
	good := table("TEST", 1, 2, 3)
	at := func(p phys, b []byte) uintptr {
		copy(atRAM(p), b)
		v, _ := tableAt(p)
		return v
	}
	require.Equal(t, physPtr(0x1000), at(0x1000, good))
	length := func(n uint32) []byte {
		b := append([]byte(nil), good...)
		binary.LittleEndian.PutUint32(b[4:], n)
		return withSum(b)
	}
	for name, v := range map[string]uintptr{
		"address 0":    at(0, good),
		"length 0":     at(0x4000, length(0)),
		"short length": at(0x5000, length(35)),
		"long length":  at(0x6000, length(1<<24+1)),
	} {
		require.Zero(t, v, name)
	}
	require.Equal(t, physPtr(0x3000), at(0x3000, append(good[:len(good)-1:len(good)-1], 9)), "a wrong sum costs no processors")
	for _, p := range []phys{1 << 46, ^phys(0), ^phys(0) - 35, 1<<46 - 35} {
		require.False(t, reach(p, 36), "%#x", p)
	}
}

// TestTableOutsideOfRAM: a table that the firmware keeps in reserved memory is
// read through pages of its own, which come with it.
func TestTableOutsideOfRAM(t *testing.T) {
	resetACPI(t)
	const at = phys(3<<30 - 40)
	copy(atRAM(at), table("TEST", make([]byte, 100)...))
	none, _ := tableAt(at)
	require.Zero(t, none, "the memory map does not know it: no table")
	bootInfo.ranges[0], bootInfo.nRanges = memRange{at, at + 1<<20, 2}, 1
	v, n := tableAt(at)
	require.Equal(t, physPtr(at), v)
	require.EqualValues(t, 136, n)
	for _, p := range []phys{at, at + 135} {
		_, flags, ok := translate(physPtr(p))
		require.True(t, ok)
		require.EqualValues(t, uint64(pteP|pteNX|pteG), flags, "for reading only")
	}
	require.Zero(t, pageAt(physPtr(3<<30+pageSize)), "and nothing beside it")
}

// madtOf is what readMADT makes of entries.
func madtOf(t testing.TB, entries ...byte) {
	clearACPI()
	b := table("APIC", append(make([]byte, 8), entries...)...)
	readMADT(guarded(t, b), uintptr(len(b)))
}

func TestReadMADT(t *testing.T) {
	madtOf(t,
		0, 8, 9, 0, 1, 0, 0, 0, // this processor
		0, 8, 1, 4, 1, 0, 0, 0,
		0, 8, 2, 5, 0, 0, 0, 0, // disabled
		0, 8, 3, 4, 1, 0, 0, 0, // again
		77, 3, 0, // unknown
		9, 16, 0, 0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0,
		2, 10, 0, 9, 20, 0, 0, 0, 0xf, 0,
		0, 4, 6, 6, // too short for its kind
		0, 8, 4, 7, 1, 0, 0, 0)
	require.Equal(t, []uint32{4, 0x100, 7}, acpi.apicIDs[:acpi.nCPU])
	gsi, bits := routeISA(9)
	require.EqualValues(t, 20, gsi)
	require.EqualValues(t, redirectLow|redirectLevel, bits)
}

// TestAPICIDs: a start-up IPI goes to no processor but the one that is meant.
func TestAPICIDs(t *testing.T) {
	entries := []byte{
		0, 8, 1, 254, 1, 0, 0, 0,
		0, 8, 1, 255, 1, 0, 0, 0, // all
		9, 16, 0, 0, 255, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0,
		9, 16, 0, 0, 4, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, // 104H: its low byte is another's
	}
	madtOf(t, entries...)
	require.Equal(t, []uint32{254, 255, 0x104}, acpi.apicIDs[:acpi.nCPU])
	apicPage = 1
	t.Cleanup(func() { apicPage = 0 })
	madtOf(t, entries...)
	require.Equal(t, []uint32{254}, acpi.apicIDs[:acpi.nCPU], "without x2APIC")
}

// TestWideAddresses: newer firmware leaves the addresses of 32 bits empty.
func TestWideAddresses(t *testing.T) {
	resetACPI(t)
	copy(atRAM(0x30_0000), table("DSDT", 1, 2, 3))
	fadt := table("FACP", make([]byte, 244-36)...)
	fadt[91] = 4 // PM_TMR_LEN
	binary.LittleEndian.PutUint64(fadt[140:], 0x30_0000)
	fadt[208] = 1 // X_PM_TMR_BLK: a port
	binary.LittleEndian.PutUint64(fadt[212:], 0x1808)
	copy(atRAM(0x20_0000), withSum(fadt))
	readTable(0x20_0000)
	require.Equal(t, physPtr(0x30_0000), acpi.dsdt)
	require.EqualValues(t, 0x1808, acpiTimer().port)
}

func TestReadMADTTruncated(t *testing.T) {
	cpu := []byte{0, 8, 1, 4, 1, 0, 0, 0}
	for n := range len(cpu) {
		madtOf(t, cpu[:n]...)
		require.Zero(t, acpi.nCPU, "%d bytes", n)
	}
	madtOf(t, append([]byte{0, 0}, cpu...)...)
	require.Zero(t, acpi.nCPU, "an entry without length ends the list")
	madtOf(t, append(append([]byte(nil), cpu...), 0, 200)...)
	require.EqualValues(t, 1, acpi.nCPU)
}

func TestReadMADTOverflow(t *testing.T) {
	var entries []byte
	for i := range 2 * MaxCPUs {
		entries = append(entries, 9, 16, 0, 0, byte(i), byte(i>>8), 1, 0, 1, 0, 0, 0, 0, 0, 0, 0)
	}
	for i := range 100 {
		entries = append(entries, 1, 12, 0, 0, 0, 0, 0xc0, 0xfe, byte(i), 0, 0, 0)
		entries = append(entries, 2, 10, 0, byte(i), 0, 0, 0, 0, 0, 0)
	}
	madtOf(t, entries...)
	require.EqualValues(t, MaxCPUs, acpi.nCPU)
	require.EqualValues(t, maxIOAPICs, acpi.nIOAPIC)
	require.EqualValues(t, len(acpi.overrides), acpi.nOverride)
}

// FuzzACPI gives hostile bytes to each reader of tables. They end where memory
// ends, so that one byte too far is a fault.
func FuzzACPI(f *testing.F) {
	resetACPI(f)
	install(f, 3)
	readFirmware()
	f.Add(peek(acpi.dsdt+36, uintptr(load32(acpi.dsdt+4))-36))
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 8, 1, 4, 1, 0, 0, 0, 1, 12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add([]byte("_S5_\x12\xff\xff\xff\xff\x04\x0a"))
	f.Add([]byte("_S5_\x12"))
	f.Fuzz(func(t *testing.T, body []byte) {
		if len(body) > 512 {
			return
		}
		clearACPI()
		b := table("APIC", body...)
		at := guarded(t, b)
		readMADT(at, uintptr(len(b)))
		require.LessOrEqual(t, acpi.nCPU, uint32(MaxCPUs))
		acpi.fadt, acpi.dsdt = at, at
		sleepTypes()

		// The same bytes as a list of tables, after which lie more of them.
		resetACPI(t)
		const root, rsdp = 0x20_0000, 0x1000
		copy(atRAM(root), table("XSDT", body...))
		copy(atRAM(0x30_0000), body)
		put(t, rsdp+15, uint8(2))
		put(t, rsdp+24, uint64(root))
		bootInfo.rsdp = rsdp
		readFirmware()
	})
}

func TestReadMCFG(t *testing.T) {
	clearACPI()
	entry := func(base uint64, segment uint16, first, last byte) []byte {
		b := binary.LittleEndian.AppendUint64(nil, base)
		return append(binary.LittleEndian.AppendUint16(b, segment), first, last, 0, 0, 0, 0)
	}
	b := slices.Concat(make([]byte, 8), entry(0xb000_0000, 0, 0, 255), entry(0, 1, 0, 255),
		entry(0x4_0000_0000, 2, 16, 31), entry(0x5_0000_0000, 3, 9, 8), entry(0x5_0000_0001, 3, 0, 8), entry(1<<32, 4, 0, 1)[:15])
	b = table("MCFG", b...)
	readMCFG(guarded(t, b), uintptr(len(b)))
	require.Equal(t, []PCISegment{{0xb000_0000, 0, 0, 255}, {0x4_0000_0000, 2, 16, 31}}, PCISegments())
	for range maxSegments {
		readMCFG(guarded(t, b), uintptr(len(b)))
	}
	require.Len(t, PCISegments(), maxSegments)
}

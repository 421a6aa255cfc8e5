package inventory

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// written is what f writes.
func written(f func(*Text)) string {
	var s strings.Builder
	f(NewText(&s))
	return s.String()
}

func TestText(t *testing.T) {
	out := written(func(t *Text) {
		t.Title("Report %d", 1)
		t.Section("disks")
		t.Line("sda", "%s", "K\u00fche\x1b[2J")
		t.Line("sdb", "one\ntwo\n")
	})
	require.Equal(t, "Report 1\n\ndisks\n  sda                K?he?[2J\n  sdb                one\n                     two\n", out)
}

type leafKey struct{ leaf, sub uint32 }

// model is a processor that has the leaves and registers named.
func model(leaves map[leafKey][4]uint32, msrs map[uint32]uint64) *Processor {
	return &Processor{
		CPUID: func(leaf, sub uint32) (a, b, c, d uint32) {
			r := leaves[leafKey{leaf, sub}]
			return r[0], r[1], r[2], r[3]
		},
		MSR: func(n uint32) (uint64, bool) {
			v, ok := msrs[n]
			return v, ok
		},
	}
}

func TestIntel(t *testing.T) {
	const invalid = 0x000000ff
	p := model(map[leafKey][4]uint32{
		{0, 0}: {0xB, 0x756e6547, 0x6c65746e, 0x49656e69}, {1, 0}: {0x000306a9, 0, 1 << 5, 0},
		{3, 0}: {0, 0, 0x5E71A1, 0x5E71A1}, {7, 0}: {2, 1, 0, 0}, {7, 2}: {0, 0, 0, 0x3f},
		{0xB, 0}: {1, 2, 0x100, 5}, {0xB, 1}: {4, 8, 0x201, 5}, {0xB, 2}: {0, 0, 2, 5},
		{0x80000000, 0}: {0x80000000, 0, 0, 0},
	}, map[uint32]uint64{
		0x3A: 5, 0x480: 1 << 55, 0x481: 1, 0x482: 1<<63 | 1, 0x48B: 1 << 33, 0x48C: invalid,
	})
	out := written(func(t *Text) {
		p.Identity(t)
		p.Virtualization(t)
		p.Leaves(t)
	})
	require.Regexp(t, `(?m)^  vendor +GenuineIntel\n  family +6, model 58, stepping 9$`, out)
	require.Regexp(t, `(?m)^  VMX_EPT_VPID +00000000000000ff$`, out)
	require.NotContains(t, out, "VMX_TRUE", "bit 55 of VMX_BASIC promises what a hypervisor below may lack")
	require.Regexp(t, `(?m)^  00000007.02 +00000000 00000000 00000000 0000003f$`, out)
	require.Contains(t, out, "0000000b.01")
	require.NotContains(t, out, "0000000b.02", "there is no such level")
	require.NotContains(t, strings.ToLower(out), "5e71a1", "the serial number")
	require.NotContains(t, out, "40000000", "no hypervisor is there")
}

func TestNoVirtualization(t *testing.T) {
	out := written(model(map[leafKey][4]uint32{{0, 0}: {1, 0, 0, 0}}, nil).Virtualization)
	require.Contains(t, out, "neither VT-x nor AMD-V")
}

func TestAMD(t *testing.T) {
	p := model(map[leafKey][4]uint32{
		{0, 0}: {7, 0, 0, 0}, {7, 0}: {0, 0, 0, 1 << 29}, {0x80000000, 0}: {0x80000001, 0, 0, 0}, {0x80000001, 0}: {0, 0, 4, 0},
	}, map[uint32]uint64{0xC0010114: 0x10, 0x10A: 2})
	require.Regexp(t, `^  VM_CR +0000000000000010\n  ARCH_CAPABILITIES +0000000000000002\n$`, written(p.Virtualization))
}

func TestMemoryMap(t *testing.T) {
	out := written(func(t *Text) { MemoryMap(t, []Memory{{0, 0x9fc00, 1}, {1 << 32, 1 << 40, 77}}) })
	require.Equal(t, "  range 0            0000000000000-000000009fbff RAM\n  range 1            0000100000000-000ffffffffff kind 77\n", out)
}

// acpi makes a table of a body.
func acpi(signature, oem string, body string) []byte {
	b := make([]byte, 36)
	copy(b, signature)
	copy(b[10:16], oem)
	b = append(b, body...)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)))
	b[9] = -sum(b)
	return b
}

func TestACPITables(t *testing.T) {
	broken := acpi("DMAR", "ACME", "x")
	broken[9]++
	out := written(func(t *Text) {
		ACPITables(t, [][]byte{acpi("MSDM", "ACME", "XXXXX-KEY"), broken, acpi("SSDT", "ACME", "xyz")[:36], nil})
	})
	require.Regexp(t, `(?m)^  MSDM +revision 0, OEM "ACME" "" 00000000, 45 bytes$`, out)
	require.NotContains(t, out, "KEY")
	require.Regexp(t, `(?m)^  DMAR .*, checksum wrong$`, out)
	require.Regexp(t, `(?m)^  SSDT .*, which is not all there$`, out)
	require.Contains(t, written(func(t *Text) { ACPITables(t, nil) }), "none")
}

func TestDevices(t *testing.T) {
	m := pcitest.New()
	defer m.Close()
	bridge := pcitest.NewFunction(0x8086, 0x2448, 0x060400)
	bridge.Config[0x0e], bridge.Config[0x19] = 1, 5
	m.Plug(pci.Address{Device: 3}, bridge)
	card := pcitest.NewFunction(0x8086, 0x100E, 0x020000)
	card.SetBAR(0, 1<<16, false, nil)
	card.SetBAR(2, 64, true, nil)
	m.Plug(pci.Address{Bus: 5}, card)
	before := card.Config
	devices := pci.Scan(m)
	out := written(func(t *Text) { Devices(t, devices) })
	require.Regexp(t, `(?m)^  0000:05:00\.0 +8086:100e class 020000 revision 00 of 0000:0000, driver none, 0: [0-9a-f]+, 2: ports 3000\n +Intel Corporation 82540EM Gigabit Ethernet Controller$`, out)
	require.Regexp(t, `(?m)^  0000:00:03\.0 +bridge$`, out)
	require.Equal(t, before, card.Config, "it may be at work")
	m.Unplug(pci.Address{Bus: 5})
	require.Contains(t, written(func(t *Text) { Devices(t, devices) }), "does not answer any more")
}

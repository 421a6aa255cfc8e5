package nucleus

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWantsX2APIC(t *testing.T) {
	defer func() { options.x2apic = x2apicAuto }()
	for name, c := range map[string]struct {
		f      apicFacts
		option uint8
		want   bool
	}{
		"a PC without an IOMMU":        {apicFacts{}, x2apicAuto, false},
		"enabled, but not remapped":    {apicFacts{enabled: true}, x2apicAuto, false},
		"remapped":                     {apicFacts{remapped: true}, x2apicAuto, true},
		"the firmware opts out":        {apicFacts{remapped: true, optOut: true}, x2apicAuto, false},
		"but has enabled it":           {apicFacts{remapped: true, optOut: true, enabled: true}, x2apicAuto, true},
		"CPUs that need it":            {apicFacts{largeIDs: true}, x2apicAuto, true},
		"under a hypervisor":           {apicFacts{virtual: true}, x2apicAuto, true},
		"the administrator wants it":   {apicFacts{optOut: true}, x2apicOn, true},
		"the administrator refuses it": {apicFacts{virtual: true, remapped: true}, x2apicOff, false},
	} {
		options.x2apic = c.option
		require.False(t, c.f.wantsX2APIC(), "%s, on a processor without it", name)
		c.f.supported = true
		require.Equal(t, c.want, c.f.wantsX2APIC(), name)
	}
}

func TestAPICFactsOfTables(t *testing.T) {
	read := func(enabled bool, t0 []byte) apicFacts {
		resetACPI(t)
		copy(atRAM(0x20_0000), t0)
		noteTable(1 << 45) // where no memory is
		noteTable(0x20_0000)
		f := apicFacts{enabled: enabled}
		f.readTables()
		f.enabled = false
		return f
	}
	dmar := func(flags byte) []byte { return table("DMAR", 45, flags, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0) }
	require.Equal(t, apicFacts{optOut: true}, read(false, dmar(3)))
	require.Zero(t, read(false, dmar(1)), "there is no unit")

	ivrs := func(features byte) []byte {
		old, newer := make([]byte, 24), make([]byte, 40)
		old[0] = 0x10
		old[2] = 24
		newer[0] = 0x11
		newer[2] = 40
		newer[24] = features
		return table("IVRS", slices.Concat(make([]byte, 12), old, newer)...)
	}
	require.True(t, read(true, ivrs(0xde)).remapped)
	require.False(t, read(true, ivrs(0xda)).remapped, "no XTSup")
	require.False(t, read(false, ivrs(0xde)).remapped, "the firmware has chosen xAPIC mode")

	madt := func(id, flags uint32) []byte {
		cpu := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32([]byte{9, 16, 0, 0}, id), flags)
		return table("APIC", slices.Concat(make([]byte, 8), []byte{0, 8, 1, 4, 1, 0, 0, 0}, cpu, make([]byte, 4))...)
	}
	require.True(t, read(false, madt(256, 1)).largeIDs)
	require.False(t, read(false, madt(254, 1)).largeIDs)
	require.False(t, read(false, madt(1<<32-1, 0)).largeIDs, "an empty socket")
}

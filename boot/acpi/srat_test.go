package acpi_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/acpi"
	"ringo/boot/boottest"
	"ringo/boot/layout"
)

// The offsets come from the specification's section 5.2.16.
func TestSRAT(t *testing.T) {
	const gib = 1 << 30
	l, err := layout.NewQ35(5 * gib)
	require.NoError(t, err)
	l.ReserveHotplug(57 * gib)
	require.Equal(t, layout.Range{Start: 128 * gib, Size: 64 * gib}, l.PCIHigh(40))
	pci := acpi.PCI{Line: func(int, int) int { return 0 }}
	for _, install := range []func(guest) error{
		func(g guest) error {
			_, err := acpi.Install(g.m, l, acpi.Config{VCPUs: 256, PCI: &pci})
			return err
		},
		func(g guest) error {
			tables, err := (&acpi.Q35{VCPUs: 256, PCI: pci, ECAM: layout.Q35ECAMBase, Layout: l}).Tables()
			require.NoError(t, err)
			return tables.Install(g.m, l)
		},
	} {
		g := guest{t, l, boottest.NewMemory(l)}
		require.NoError(t, install(g))
		roots := g.tables()["XSDT"].TableData()
		var processors, ranges []uint64
		for b := g.table(le.Uint64(roots[len(roots)-8:]), "SRAT").Data()[48:]; len(b) > 0; b = b[b[1]:] {
			switch [2]byte(b) {
			case [2]byte{0, 16}:
				processors = append(processors, uint64(b[3])*uint64(le.Uint32(b[4:])))
			case [2]byte{2, 24}:
				processors = append(processors, uint64(le.Uint32(b[8:])*le.Uint32(b[12:])))
			case [2]byte{1, 40}:
				ranges = append(ranges, le.Uint64(b[8:]), le.Uint64(b[16:]), uint64(le.Uint32(b[28:])))
			}
		}
		require.Len(t, processors, 256)
		require.IsIncreasing(t, processors)
		require.Equal(t, []uint64{0, 2 * gib, 1, 4 * gib, 3 * gib, 1, 8 * gib, 58 * gib, 3}, ranges)
	}
}

package acpi_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/acpi"
	"ringo/boot/boottest"
	"ringo/boot/layout"
)

func installBoth(t *testing.T, c acpi.Config, q acpi.Q35) (pc, q35 guest) {
	l, err := layout.NewQ35(1 << 30)
	require.NoError(t, err)
	l.ReserveHotplug(1 << 30)
	pc, q35 = guest{t, l, boottest.NewMemory(l)}, guest{t, l, boottest.NewMemory(l)}
	_, err = acpi.Install(pc.m, l, c)
	require.NoError(t, err)
	q.PCI = acpi.PCI{Line: func(int, int) int { return 0 }}
	q.ECAM, q.Layout = layout.Q35ECAMBase, l
	tables, err := q.Tables()
	require.NoError(t, err)
	require.NoError(t, tables.Install(q35.m, l))
	return pc, q35
}

// root returns the data of a table that the XSDT names.
func (g guest) root(signature string) []byte {
	for roots := g.tables()["XSDT"].TableData(); len(roots) > 0; roots = roots[8:] {
		if at := le.Uint64(roots); string(g.bytes(at, 4)) == signature {
			return g.table(at, signature).Data()
		}
	}
	return nil
}

// column returns one byte of each structure of type 0.
func column(structures []byte, at int) (all []byte) {
	for b := structures; len(b) > 0; b = b[b[1]:] {
		if b[0] == 0 {
			all = append(all, b[at])
		}
	}
	return all
}

func TestAllTablesHaveTheAPICIDsOfSockets(t *testing.T) {
	ids := []byte{0, 1, 2, 4, 5, 6}
	pc, q35 := installBoth(t, acpi.Config{VCPUs: 6, Cores: 3}, acpi.Q35{VCPUs: 4, MaxVCPUs: 6, Cores: 3})
	for _, g := range []guest{pc, q35} {
		require.Equal(t, []byte{0, 1, 2, 3, 4, 5}, column(g.root("APIC")[44:], 2), "UIDs")
		require.Equal(t, ids, column(g.root("APIC")[44:], 3))
		require.Equal(t, ids, column(g.root("SRAT")[48:], 3))
	}
	for uid, id := range ids {
		require.Equal(t, id, pc.mp()[0][uid][1])
		require.True(t, bytes.Contains(q35.tables()["DSDT"].Data(), []byte{0, 8, byte(uid), id, 1, 0, 0, 0}), "_MAT of %d", uid)
	}
}

func TestCOM2IsDescribedOnlyIfPresent(t *testing.T) {
	resources := []byte{0x47, 1, 0xF8, 2, 0xF8, 2, 1, 8, 0x22, 1 << 3, 0}
	for _, com2 := range []bool{false, true} {
		pc, q35 := installBoth(t, acpi.Config{VCPUs: 1, COM2: com2}, acpi.Q35{VCPUs: 1, COM2: com2})
		for _, g := range []guest{pc, q35} {
			require.Equal(t, com2, bytes.Contains(g.tables()["DSDT"].Data(), resources))
		}
	}
}

package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMachine(t *testing.T) {
	table := []byte("\x20\x05\x00\x00\x00\x00\x00" +
		"\x00\x09\x00\x00\x01\x02\x00\xf0\x03Dell Inc.\x002.19.1\x0006/04/2023\x00\x00" +
		"\x01\x08\x01\x00\x01\x02\x00\x03Dell Inc.\x00PowerEdge\nR740  \x00SERIAL7\x00\x00")
	require.Equal(t, "  model              Dell Inc., PowerEdge R740\n  board              not named by SMBIOS\n  firmware           Dell Inc., 2.19.1, 06/04/2023\n",
		written(func(t *Text) { Machine(t, table) }))
	model, serial := System(table)
	require.Equal(t, []string{"Dell Inc. PowerEdge R740", "SERIAL7"}, []string{model, serial})
	for n := range table {
		require.NotContains(t, written(func(t *Text) { Machine(t, table[:n]) }), "SERIAL")
	}
}

func TestACPIContents(t *testing.T) {
	tables := [][]byte{acpi("MSDM", "OEM", "a licence key"), acpi("DMAR", "OEM", "\x2d\x03"), nil}
	require.Equal(t, "  DMAR+0024          2d03\n", written(func(t *Text) { ACPIContents(t, tables) }))
}

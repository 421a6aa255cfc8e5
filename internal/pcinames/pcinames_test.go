package pcinames

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLookup(t *testing.T) {
	i350 := ID{0x8086, 0x1521}
	raid := ID{0x1000, 0x005d}
	unknownProduct := ID{0x8086, 0xfffe}
	unknownVendor := ID{0xfff0, 0x1521}
	require.Equal(t, map[ID]string{
		i350:           "Intel Corporation I350 Gigabit Network Connection",
		raid:           "Broadcom / LSI MegaRAID SAS-3 3108 [Invader]",
		unknownProduct: "Intel Corporation",
	}, Lookup(i350, raid, i350, unknownProduct, unknownVendor))
}

func TestTableStaysSmall(t *testing.T) { require.Less(t, len(table), 150<<10) }

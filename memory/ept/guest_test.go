package ept

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

func TestGuestEntries(t *testing.T) {
	for _, c := range []struct {
		name    string
		entry   uint64
		level   int
		rights  memory.Prot
		isPage  bool
		outcome memory.Outcome
	}{
		{"absent, whatever else it has", ^uint64(7), 1, 0, false, memory.NotPresent},
		{"table", 0x1005, 4, memory.Read | memory.Exec, false, memory.Translated},
		{"page with ignored bits", 0xFFF<<52 | 0x1FF3, 1, memory.Read | memory.Write, true, memory.Translated},
		{"page of 1 GiB", 1<<30 | 0xB7, 3, memory.RWX, true, memory.Translated},
		{"write without read", 0x1036, 1, 0, false, memory.Reserved},
		{"execute only", 0x1034, 1, 0, false, memory.Reserved},
		{"memory type 2", 0x1017, 1, 0, false, memory.Reserved},
		{"table with a type", 0x1037, 2, 0, false, memory.Reserved},
		{"misaligned large page", 0x10B7, 2, 0, false, memory.Reserved},
		{"page of level 4", 0x87, 4, 0, false, memory.Reserved},
		{"address too wide", 1<<36 | 7, 3, 0, false, memory.Reserved},
	} {
		rights, isPage, outcome := (&Guest{PhysAddrBits: 36}).Entry(0, c.entry, c.level)
		require.Equal(t, []any{c.rights, c.isPage, c.outcome}, []any{rights, isPage, outcome}, c.name)
	}
}

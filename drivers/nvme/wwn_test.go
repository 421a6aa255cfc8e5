package nvme

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestWWN(t *testing.T) {
	table := make([]byte, 4096)
	table[0], table[130] = 8, 9 // 8 sectors of 512 bytes
	wwn := func() string {
		var info block.Info
		require.NoError(t, readNamespace(table, 1, &info))
		return info.WWN
	}
	require.Empty(t, wwn())
	table[121], table[127] = 0x25, 1
	require.Equal(t, "0025000000000001", wwn(), "EUI64")
	table[104], table[119] = 0xab, 2
	require.Equal(t, "ab000000000000000000000000000002", wwn(), "NGUID")
}

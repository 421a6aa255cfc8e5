package ahci

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
)

func TestFalseClaimOf64BitAddresses(t *testing.T) {
	for id, limit := range map[uint32]uint64{0x2922_8086: 0, 0x0585_197b: 1 << 32, 0x0612_1b21: 1 << 43} {
		f := newFake(true, true)
		binary.LittleEndian.PutUint32(f.f.Config[:], id)
		f.m.Plug(pci.Address{Device: 5}, f.f)
		a, err := Open(pci.Scan(f.m)[0])
		require.NoError(t, err)
		require.NoError(t, a.Close())
		require.Equal(t, limit, f.m.Mem.Limit, "%#x", id)
	}
}

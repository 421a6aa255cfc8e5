package e1000

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The values are those that Linux's e1000e and igb leave at a shutdown with "wol g".
func TestArmWake(t *testing.T) {
	for _, product := range []uint16{product82574L, productI350} {
		f := newFake(product)
		defer f.machine.Close()
		control := f.function.AddCapability(1, []byte{0x03, 0xc8, 0, 0}) + 4
		f.function.SetWritable(control, 3, 1)
		c, err := Open(f.device, 1)
		require.NoError(t, err)
		c.ArmWake()
		require.EqualValues(t, 2, f.regs[0x5808], "only a magic packet wakes")
		require.NotZero(t, f.regs[0x5800]&2, "WUC.PME_En")
		require.EqualValues(t, 0x8002, f.regs[0x100]&0x8002, "it receives broadcasts")
		require.EqualValues(t, 0x103, f.device.Config.Load16(control), "D3hot with PME")
		require.Zero(t, f.device.Config.Load16(4)&4, "no bus master")
	}
}
